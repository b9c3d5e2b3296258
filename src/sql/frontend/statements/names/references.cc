// Finds names by their place among the tokens, because DLog's own statements and stored
// expressions have no common parse tree. `read_head` reads the objects that a statement's leading
// keywords name. `step` then visits the other tokens, with one frame for each open bracket.

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/sql_literal.h"
#include "base/sql_reader.h"
#include "schema/sql_parts.h"
#include "statements/names/binding.h"

namespace dlog::names {
namespace {

using Form = Reference::Form;
using Words = std::initializer_list<std::string_view>;

bool is_any(const SqlToken& token, Words words) {
    return token.kind == SqlToken::Kind::kWord &&
           std::ranges::any_of(words, [&](std::string_view word) { return token.is(word); });
}

bool take_any(SqlReader& reader, Words words) {
    if (!is_any(reader.peek(), words)) return false;
    reader.skip();
    return true;
}

bool is_identifier(const SqlToken& token) {
    return token.kind == SqlToken::Kind::kName ||
           (token.kind == SqlToken::Kind::kWord && (token.text[0] < '0' || token.text[0] > '9'));
}

SqlToken second_token(SqlReader reader) {
    reader.skip();
    return reader.peek();
}

bool ends_from_list(const SqlToken& token) {
    return is_any(token, {"where", "group", "having", "order", "limit", "offset", "window",
                          "qualify", "union", "except", "intersect", "fetch", "returning"});
}

/// Whether the token after a table name starts its alias.
bool starts_alias(const SqlReader& reader) {
    const SqlToken& token = reader.peek();
    if (token.is("at")) return !second_token(reader).is_sign('(');
    if (token.is("emit")) return !is_any(second_token(reader), {"changes", "final"});
    return is_identifier(token) && !ends_from_list(token) &&
           !is_any(token,
                   {"on",    "using",   "join",        "inner",   "left",    "right",  "full",
                    "cross", "anti",    "semi",        "natural", "asof",    "for",    "positional",
                    "pivot", "unpivot", "tablesample", "with",    "set",     "select", "when",
                    "into",  "values",  "overriding",  "by",      "default", "from",   "table"});
}

/// Skips a parenthesized list that has no nested parentheses.
void skip_flat_list(SqlReader& reader) {
    if (!reader.take_sign('(')) return;
    while (!reader.is_at_end() && !reader.peek().is_sign('(') && !reader.take_sign(')'))
        reader.skip();
}

bool has_other_language(SqlReader reader) {
    for (; !reader.is_at_end(); reader.skip())
        if (reader.peek().is("language") && second_token(reader).value().starts_with("pl"))
            return true;
    return false;
}

class Scanner {
  public:
    explicit Scanner(std::string_view sql) : sql_(sql), reader_(sql) {}

    std::vector<Reference> scan() && {
        if (!read_head()) return std::move(found_);
        while (!reader_.is_at_end()) step();
        while (frames_.size() > 1) close();
        return std::move(found_);
    }

  private:
    enum class Clause : std::uint8_t { kNone, kWith, kSelect, kFrom, kColumns, kParameters };

    struct Frame {
        Clause clause = Clause::kNone;
        /// The word before the bracket, such as `cast`.
        SqlToken opener = {};
        bool is_query = false;
        /// The next token starts an item of the clause's list.
        bool expects_item = false;
        bool is_recursive = false;
        /// The next USING belongs to a DELETE or MERGE, and not to a join.
        bool expects_using = false;
        /// The common table expression that becomes visible when its body ends.
        std::optional<std::string> pending_cte = {};
        /// The name of the INSERT's target, until its RETURNING and then within it.
        std::string inserted = {};
        std::string returned = {};
        std::size_t outer_cte_count = 0;
        /// A computed name ends at the frame's next comma.
        bool has_open_argument = false;
    };

    Frame& frame() { return frames_.back(); }
    std::size_t begin_of(const SqlToken& token) const {
        return token.text.empty() ? sql_.size()
                                  : static_cast<std::size_t>(token.text.data() - sql_.data());
    }
    void skip() {
        before_previous_ = std::exchange(previous_, reader_.peek());
        reader_.skip();
    }

    /// Reads `a.b.c`. In `a.b.*`, the star becomes the last part.
    Reference read_chain(Kind kind, std::vector<std::size_t>* ends = nullptr) {
        Reference name{.begin = begin_of(reader_.peek()), .kind = kind};
        while (true) {
            name.parts.push_back(reader_.peek().value());
            name.end = begin_of(reader_.peek()) + reader_.peek().text.size();
            if (ends != nullptr) ends->push_back(name.end);
            skip();
            if (!reader_.peek().is_sign('.')) return name;
            const SqlToken next = second_token(reader_);
            if (!is_identifier(next) && !next.is_sign('*')) return name;
            skip();
        }
    }

    /// Returns null if no name follows.
    Reference* add_name(Kind kind, Role role = Role::kTarget) {
        if (!is_identifier(reader_.peek())) return nullptr;
        Reference& name = found_.emplace_back(read_chain(kind));
        name.role = role;
        return &name;
    }

    /// Reads `[schema.]table.column`, and adds the table.
    void add_table_of_column() {
        if (!is_identifier(reader_.peek())) return;
        std::vector<std::size_t> ends;
        Reference name = read_chain(Kind::kRelation, &ends);
        if (ends.size() < 2) return;
        name.parts.pop_back();
        name.end = ends[ends.size() - 2];
        name.role = Role::kTarget;
        found_.push_back(std::move(name));
    }

    // ---- The leading keywords

    std::optional<Kind> take_object_kind() {
        while (take_any(reader_, {"materialized", "continuous", "external", "foreign"})) {
        }
        is_table_ = is_any(reader_.peek(), {"table", "stream"});
        if (take_any(reader_, {"table", "stream", "view", "sequence", "query", "location",
                               "documents", "facts", "graph"}))
            return Kind::kRelation;
        if (reader_.take({"index"})) return Kind::kIndex;
        if (take_any(reader_, {"type", "domain"})) return Kind::kType;
        if (take_any(reader_, {"function", "routine"})) return Kind::kFunction;
        return std::nullopt;
    }

    /// Reads one object of a statement's list.
    void read_listed() {
        reader_.take({"only"});
        if (add_name(*listed_, is_optional_ ? Role::kOptional : Role::kTarget) &&
            listed_ == Kind::kFunction)
            open_list(Clause::kParameters);
    }

    bool read_list(Kind kind) {
        reader_.take({"concurrently"});
        is_optional_ = reader_.take({"if", "exists"});
        listed_ = kind;
        read_listed();
        return true;
    }

    bool read_create() {
        reader_.take({"or", "replace"});
        take_any(reader_, {"local", "global"});
        const bool is_temporary = take_any(reader_, {"temp", "temporary"});
        take_any(reader_, {"unlogged", "unique", "recursive"});
        if (reader_.take({"property", "graph"})) {
            found_.push_back({.parts = {"a property graph"}, .form = Form::kUnbindable});
            return false;
        }
        const bool is_plain_table = is_any(reader_.peek(), {"table", "stream"});
        const auto kind = take_object_kind();
        if (!kind) return reader_.peek().is("macro");
        reader_.take({"concurrently"});
        reader_.take({"if", "not", "exists"});
        if (kind == Kind::kIndex) {
            if (!reader_.peek().is("on")) reader_.skip();
            reader_.take({"on"});
            reader_.take({"only"});
            add_name(Kind::kRelation);
            return true;
        }
        if (kind == Kind::kFunction && has_other_language(reader_)) return false;
        if (const Reference* const name = add_name(*kind, Role::kNew);
            name && (is_temporary || (is_plain_table && has_temporary_schema(name->parts))))
            found_.pop_back();
        is_definition_ = true;
        is_function_ = kind == Kind::kFunction;
        if (is_function_ || is_table_)
            open_list(is_table_ ? Clause::kColumns : Clause::kParameters);
        if (kind != Kind::kType) return true;
        reader_.take({"as"});
        if (!reader_.take({"enum"})) add_name(Kind::kType, Role::kUse);
        return true;
    }

    bool read_comment() {
        if (reader_.take({"column"})) {
            add_table_of_column();
            return false;
        }
        if (reader_.take({"constraint"})) {
            reader_.skip();
            reader_.take({"on"});
            return read_list(reader_.take({"domain"}) ? Kind::kType : Kind::kRelation);
        }
        const auto kind = take_object_kind();
        return kind && read_list(*kind);
    }

    bool read_subscribe() {
        while (take_any(reader_, {"subscribe", "to"}) ||
               (reader_.peek().is("with") && second_token(reader_).is_sign('(')))
            if (reader_.take({"with"})) skip_flat_list(reader_);
        return read_table_or_query(Role::kUse);
    }

    bool read_table_or_query(Role role) {
        if (!is_any(reader_.peek(), {"select", "with", "from", "values", "table"}))
            add_name(Kind::kRelation, role);
        return true;
    }

    /// Returns false if the rest of the statement has no names.
    bool read_head() {
        if (reader_.take({"explain"})) {
            while (take_any(reader_, {"analyze", "verbose"})) {
            }
            if (!is_any(second_token(reader_), {"select", "with", "from"})) skip_flat_list(reader_);
        }
        if (reader_.take({"create"})) return read_create();
        if (const bool alters = reader_.take({"alter"}); alters || reader_.take({"drop"})) {
            const auto kind = take_object_kind();
            if (!kind) return false;
            read_list(*kind);
            is_definition_ = alters;
            is_altering_ = alters && kind != Kind::kIndex;
            if (alters) listed_.reset();
            return true;
        }
        if (reader_.take({"comment", "on"})) return read_comment();
        if (reader_.peek().is("subscribe")) return read_subscribe();
        if (take_any(reader_, {"describe", "desc", "summarize"}))
            return read_table_or_query(Role::kUse);
        if (reader_.take({"show"}))
            return !reader_.peek().is("tables") && read_table_or_query(Role::kTentative);
        if (take_any(reader_, {"analyze", "vacuum"})) {
            skip_flat_list(reader_);
            while (take_any(reader_, {"full", "freeze", "verbose", "analyze"})) {
            }
            return read_list(Kind::kRelation);
        }
        if (take_any(reader_, {"truncate", "lock", "refresh", "undrop"})) {
            if (!reader_.take({"materialized", "view"}) && !reader_.take({"continuous", "query"}))
                reader_.take({"table"});
            read_list(Kind::kRelation);
            if (reader_.take({"as"})) add_name(Kind::kRelation, Role::kNew);
            return true;
        }
        is_copy_ = reader_.take({"copy"});
        if (is_copy_) return !add_name(Kind::kRelation, Role::kUse);
        return !is_any(reader_.peek(), {"reindex", "grant", "revoke"});
    }

    // ---- Brackets

    void open() {
        const bool is_join =
            reader_.peek().is_sign('(') && frame().expects_item && frame().clause == Clause::kFrom;
        frame().expects_item = false;
        frames_.push_back({.clause = is_join ? Clause::kFrom : Clause::kNone,
                           .opener = previous_,
                           .expects_item = is_join,
                           .returned = frame().returned,
                           .outer_cte_count = cte_order_.size()});
        skip();
    }

    void open_list(Clause clause) {
        if (!reader_.peek().is_sign('(')) return;
        open();
        frame().clause = clause;
        frame().expects_item = true;
    }

    void end_argument() {
        if (std::exchange(frame().has_open_argument, false))
            found_.push_back({.begin = begin_of(reader_.peek()),
                              .end = begin_of(reader_.peek()),
                              .form = Form::kComputedEnd});
    }

    void close() {
        end_argument();
        for (; cte_order_.size() > frame().outer_cte_count; cte_order_.pop_back())
            ctes_.erase(cte_order_.back());
        frames_.pop_back();
        if (auto name = std::exchange(frame().pending_cte, std::nullopt))
            cte_order_.push_back(ctes_.insert(*std::move(name)));
    }

    void read_sign() {
        const char sign = reader_.peek().text[0];
        if (sign == '(' || sign == '[' || sign == '{') return open();
        if ((sign == ')' || sign == ']' || sign == '}') && frames_.size() > 1) close();
        if (sign == ',') end_argument();
        skip();
        if (sign == ':' && before_previous_.is_sign(':')) add_name(Kind::kType, Role::kUse);
        if (sign != ',') return;
        if (listed_ && frames_.size() == 1) return read_listed();
        if (frame().clause == Clause::kWith) return (void)read_cte();
        frame().expects_item = frame().clause >= Clause::kFrom;
    }

    // ---- Queries

    /// Reads `name [(columns)] AS [MATERIALIZED]`, up to the bracket of the body.
    bool read_cte() {
        SqlReader ahead = reader_;
        const std::string name = ahead.peek().value();
        if (!ahead.take_name()) return false;
        skip_flat_list(ahead);
        if (ahead.take({"using", "key"})) skip_flat_list(ahead);
        if (!ahead.take({"as"})) return false;
        ahead.take({"not"});
        ahead.take({"materialized"});
        if (!ahead.peek().is_sign('(')) return false;
        reader_ = ahead;
        previous_ = {};
        if (frame().is_recursive)
            cte_order_.push_back(ctes_.insert(name));
        else
            frame().pending_cte = name;
        return true;
    }

    void enter(Clause clause) {
        frame().clause = clause;
        frame().expects_item = clause == Clause::kFrom;
        frame().is_query = true;
        frame().returned.clear();
    }

    void add_table(Reference name, bool may_have_alias) {
        if (name.parts.size() == 1 && ctes_.contains(name.parts[0])) return;
        if (may_have_alias && !starts_alias(reader_)) name.form = Form::kUnaliased;
        found_.push_back(std::move(name));
    }

    /// Reads the table that a statement writes, which is never a common table expression.
    void read_written(Form form, Clause next) {
        if (is_identifier(second_token(reader_))) reader_.take({"only"});
        if (Reference* const name = add_name(Kind::kRelation, Role::kUse))
            if (form == Form::kInserted ? !reader_.peek().is("as") : !starts_alias(reader_))
                name->form = form;
        // Each bracket copies the name, and a topic's is short.
        constexpr std::size_t kNameBytesMax = 256;
        if (!found_.empty() && found_.back().form == Form::kInserted && form == Form::kInserted)
            frame().inserted = found_.back().parts.back().substr(0, kNameBytesMax);
        enter(next);
        frame().expects_item = false;
    }

    void read_from_item() {
        const SqlToken token = reader_.peek();
        const SqlToken next = second_token(reader_);
        if (is_any(token, {"lateral", "only"}) || (token.is("rows") && next.is("from")))
            return skip();
        if (token.is("values") && next.is_sign('(')) {
            enter(Clause::kNone);
            return skip();
        }
        // DuckDB also accepts `alias: table`, and a table name in single quotes.
        const bool has_alias = previous_.is_sign(':');
        if (next.is_sign(':')) {
            skip();
            return skip();
        }
        frame().expects_item = false;
        Reference name = read_chain(Kind::kRelation);
        if (reader_.peek().is_sign('(')) return add_call(std::move(name));
        add_table(std::move(name), !has_alias);
    }

    /// Whether the reader is after the UPDATE of `UPDATE [ONLY] table [AS alias] SET`.
    bool starts_update() const {
        SqlReader ahead = reader_;
        constexpr int kTokensMax = 9;
        for (int i = 0;
             i < kTokensMax && (is_identifier(ahead.peek()) || ahead.peek().is_sign('.')); ++i) {
            ahead.skip();
            if (ahead.peek().is("set")) return true;
        }
        return false;
    }

    void read_into() {
        if (is_any(before_previous_, {"insert", "replace", "ignore"}))
            return read_written(Form::kInserted, Clause::kNone);
        if (before_previous_.is("merge")) {
            frame().expects_using = true;
            return read_written(Form::kUnaliased, Clause::kNone);
        }
        // The INTO of UNPIVOT names columns.
        if (reader_.peek().is("name") && !is_definition_) return;
        const bool is_temporary = take_any(reader_, {"temp", "temporary"});
        reader_.take({"table"});
        if (add_name(Kind::kRelation, is_definition_ ? Role::kTarget : Role::kNew) && is_temporary)
            found_.pop_back();
    }

    bool is_table_from() const {
        if (previous_.is("distinct") && is_any(before_previous_, {"is", "not"})) return false;
        return frames_.back().is_query ||
               !is_any(frames_.back().opener, {"extract", "substring", "trim", "overlay"});
    }

    /// Returns false unless it has consumed a keyword of a query.
    bool read_query_word() {
        const SqlToken word = reader_.peek();
        if (!is_any(word, {"select", "from", "join", "using", "with", "update", "delete", "into",
                           "table", "pivot", "unpivot", "as", "for"}) &&
            !ends_from_list(word))
            return false;
        const bool is_label = previous_.is("as") && frame().clause == Clause::kSelect;
        const bool is_from = word.is("from") && is_table_from();
        if (!word.is("from") && frame().expects_item && is_any(word, {"update", "delete"}))
            return false;
        skip();
        if (is_label) return true;
        if (word.is("select") || word.is("returning")) {
            enter(Clause::kSelect);
            if (word.is("returning")) frame().returned = frame().inserted;
        } else if (ends_from_list(word)) {
            if (frame().clause == Clause::kFrom) enter(Clause::kNone);
            frame().expects_using = false;
        } else if (is_from || word.is("join") ||
                   (word.is("using") && std::exchange(frame().expects_using, false))) {
            enter(Clause::kFrom);
        } else {
            read_after(word);
        }
        return true;
    }

    void read_after(const SqlToken& word) {
        if (word.is("with")) {
            frame().is_recursive = reader_.take({"recursive"});
            if (read_cte()) enter(Clause::kWith);
        } else if (word.is("for")) {
            if (take_any(reader_, {"update", "share", "no", "key"})) enter(Clause::kNone);
        } else if (is_any(word, {"update", "delete"}) &&
                   (frame().clause == Clause::kSelect || before_previous_.is("on"))) {
            // This is a column, or the action of a foreign key.
        } else if (word.is("update")) {
            if (reader_.peek().is("set"))
                enter(Clause::kNone);
            else if (starts_update())
                read_written(Form::kUnaliased, Clause::kNone);
        } else if (word.is("delete")) {
            if (!reader_.take({"from"})) return;
            read_written(Form::kUnaliased, Clause::kNone);
            frame().expects_using = true;
        } else if (word.is("into")) {
            read_into();
        } else if (word.is("table") && is_function_) {
            open_list(Clause::kColumns);
        } else if (is_any(word, {"table", "pivot", "unpivot"})) {
            if (!is_identifier(reader_.peek()) ||
                is_any(reader_.peek(), {"select", "from", "with", "include", "exclude"}))
                return;
            enter(Clause::kNone);
            add_table(read_chain(Kind::kRelation), false);
        } else if (word.is("as") && is_any(frame().opener, {"cast", "try_cast"})) {
            if (!frame().is_query) add_name(Kind::kType, Role::kUse);
        } else if (word.is("as") && is_function_) {
            add_literal(Form::kQuery);
        }
    }

    // ---- Expressions

    /// Adds the string at the reader, if there is one. `parts` gets its value.
    bool add_literal(Form form) {
        const SqlToken token = reader_.peek();
        if (token.kind != SqlToken::Kind::kString) return false;
        skip();
        found_.push_back({.begin = begin_of(token),
                          .end = begin_of(token) + token.text.size(),
                          .parts = {decode_literal(token.text).value_or(token.value())},
                          .form = form});
        return true;
    }

    /// Whether the next argument is one string, possibly with casts. Returns the end of these.
    std::optional<SqlReader> after_literal_argument() const {
        SqlReader ahead = reader_;
        if (ahead.peek().kind != SqlToken::Kind::kString) return std::nullopt;
        ahead.skip();
        while (ahead.take_sign(':') || take_any(ahead, {"regclass", "text", "varchar"})) {
        }
        if (!ahead.peek().is_sign(',') && !ahead.peek().is_sign(')')) return std::nullopt;
        return ahead;
    }

    /// Some built-in functions take a name, or a whole query, as their first argument.
    void read_name_argument(const SqlToken& function) {
        // The engine also accepts these names in quotes.
        const auto is_one_of = [name = lower_ascii(function.value())](Words words) {
            return std::ranges::contains(words, name);
        };
        const bool is_sequence =
            is_one_of({"nextval", "currval", "setval", "pg_sequence_last_value"});
        const bool is_graph =
            is_one_of({"cypher", "sparql", "facts_transact", "facts_entity", "facts_history"});
        const bool is_in_from = frame().clause == Clause::kFrom;
        const bool is_table = is_one_of({"query_table", "pragma_table_info", "pragma_show"}) ||
                              (is_in_from && is_one_of({"histogram", "histogram_values"}));
        if (!is_sequence && !is_graph && !is_table && !(is_in_from && function.is("query"))) return;
        open();
        if (const auto after = after_literal_argument()) {
            add_literal(is_graph               ? Form::kRawLiteral
                        : function.is("query") ? Form::kQuery
                                               : Form::kLiteral);
            reader_ = *after;
            found_.back().end = begin_of(reader_.peek());
        } else if (is_sequence) {
            const std::size_t at = begin_of(reader_.peek());
            frame().has_open_argument = true;
            found_.push_back({.begin = at, .end = at, .form = Form::kComputedBegin});
        } else if (!is_table || second_token(reader_).is_sign('(') ||
                   !add_name(Kind::kRelation, Role::kUse)) {
            found_.push_back({.parts = {"a computed argument of " + function.value() + "()"},
                              .form = Form::kUnbindable});
        }
    }

    void add_call(Reference name) {
        const SqlToken function = previous_;
        name.kind = Kind::kFunction;
        const bool is_built_in = name.parts.size() == 1 || name.parts.end()[-2] == "main" ||
                                 is_system_schema(name.parts[0]);
        found_.push_back(std::move(name));
        if (is_built_in) read_name_argument(function);
    }

    void read_expression_name() {
        const bool is_alias =
            previous_.is("as") || (frame().clause == Clause::kFrom && previous_.is_sign(')'));
        if (const SqlToken next = second_token(reader_);
            !next.is_sign('.') && (!next.is_sign('(') || is_alias))
            return skip();
        std::vector<std::size_t> ends;
        Reference name = read_chain(Kind::kType, &ends);
        if (reader_.peek().is_sign('(')) return add_call(std::move(name));
        if (reader_.peek().kind == SqlToken::Kind::kString)
            return found_.push_back(std::move(name));
        // The engine ignores the alias of an INSERT's target in RETURNING, so the qualifier must
        // go.
        if (ends.size() > 1 && name.parts[ends.size() - 2] == frame().returned)
            return found_.push_back({.begin = name.begin,
                                     .end = begin_of(previous_),
                                     .form = Form::kColumn,
                                     .role = Role::kTarget});
        if (ends.size() < 3) return;
        name.parts.pop_back();
        found_.push_back({.begin = name.begin,
                          .end = ends[ends.size() - 2],
                          .parts = std::move(name.parts),
                          .form = Form::kColumn});
    }

    // ---- Definitions

    void read_column() {
        frame().expects_item = false;
        if (is_any(reader_.peek(), {"constraint", "primary", "unique", "check", "foreign"})) return;
        const bool is_like = reader_.peek().is("like");
        skip();
        add_name(is_like ? Kind::kRelation : Kind::kType, Role::kUse);
    }

    /// Reads the type of `[mode] [name] type [DEFAULT value]`.
    void read_parameter() {
        frame().expects_item = false;
        take_any(reader_, {"in", "out", "inout", "variadic"});
        const SqlToken next = second_token(reader_);
        if (is_identifier(reader_.peek()) && is_identifier(next) && !next.is("default")) skip();
        add_name(Kind::kType, Role::kUse);
    }

    /// Returns false unless it has consumed a clause of CREATE or ALTER.
    bool read_definition_word() {
        const bool is_action = is_altering_ && frames_.size() == 1;
        if (reader_.take({"references"})) {
            add_name(Kind::kRelation);
        } else if (reader_.take({"owned", "by"})) {
            add_table_of_column();
        } else if (reader_.take({"sequence", "name"})) {
            add_name(Kind::kRelation, Role::kSibling);
        } else if (is_function_ && reader_.take({"returns"})) {
            if (reader_.take({"setof"}))
                add_name(Kind::kRelation, Role::kTentative);
            else if (!reader_.peek().is("table"))
                add_name(Kind::kType, Role::kUse);
        } else if (is_action && reader_.take({"rename", "to"})) {
            add_name(Kind::kRelation, Role::kSibling);
        } else if (const std::size_t at = begin_of(reader_.peek());
                   is_action && reader_.take({"set", "schema"})) {
            if (Reference* const schema = add_name(Kind::kRelation)) {
                schema->begin = at;
                schema->form = Form::kSetSchema;
            }
        } else if (is_action && is_table_ && reader_.take({"add"})) {
            reader_.take({"column"});
            reader_.take({"if", "not", "exists"});
            read_column();
        } else if (is_action && reader_.peek().is("type") &&
                   !is_any(previous_, {"column", "alter"}) &&
                   (previous_.is("data") || is_any(before_previous_, {"column", "alter"}))) {
            skip();
            add_name(Kind::kType, Role::kUse);
        } else {
            return false;
        }
        return true;
    }

    void step() {
        const SqlToken token = reader_.peek();
        if (token.kind == SqlToken::Kind::kSign) return read_sign();
        const bool is_item = frame().expects_item;
        if (is_item && frame().clause == Clause::kColumns) return read_column();
        if (is_item && frame().clause == Clause::kParameters) return read_parameter();
        if (is_item && token.kind == SqlToken::Kind::kString) return read_from_item();
        const bool is_field =
            previous_.is_sign('.') &&
            (is_identifier(before_previous_) || before_previous_.kind != SqlToken::Kind::kWord);
        // After the query of COPY, only options follow.
        if (!is_identifier(token) || is_field || (is_copy_ && frames_.size() == 1)) return skip();
        if (token.kind == SqlToken::Kind::kWord && !second_token(reader_).is_sign('.') &&
            ((is_definition_ && !is_item && read_definition_word()) || read_query_word()))
            return;
        is_item ? read_from_item() : read_expression_name();
    }

    const std::string_view sql_;
    SqlReader reader_;
    SqlToken previous_;
    SqlToken before_previous_;
    std::vector<Frame> frames_ = {Frame()};
    /// The names of the visible common table expressions, and their order of definition.
    std::multiset<std::string> ctes_;
    std::vector<std::multiset<std::string>::iterator> cte_order_;
    /// The kind of the objects that the statement lists with commas.
    std::optional<Kind> listed_;
    bool is_optional_ = false;
    bool is_definition_ = false;
    bool is_altering_ = false;
    bool is_table_ = false;
    bool is_function_ = false;
    bool is_copy_ = false;
    std::vector<Reference> found_;
};

}  // namespace

std::vector<Reference> find_references(std::string_view sql) {
    return Scanner(sql).scan();
}

std::vector<Reference> find_regclass_literals(std::string_view sql) {
    std::vector<Reference> literals;
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip()) {
        const SqlToken& token = reader.peek();
        if (token.kind != SqlToken::Kind::kString) continue;
        SqlReader ahead = reader;
        const auto text = schema::take_string(ahead);
        if (!text || (!ahead.take({"as"}) && !(ahead.take_sign(':') && ahead.take_sign(':'))))
            continue;
        if (ahead.take({"pg_catalog"})) ahead.take_sign('.');
        if (!ahead.peek().is("regclass")) continue;
        const auto begin = static_cast<std::size_t>(token.text.data() - sql.data());
        literals.push_back({begin, begin + token.text.size(), parse_name(*text)});
    }
    std::ranges::reverse(literals);
    return literals;
}

}  // namespace dlog::names
