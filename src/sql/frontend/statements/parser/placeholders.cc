#include "statements/parser/placeholders.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/sql_lexer.h"
#include "base/sql_reader.h"
#include "base/trim.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {
namespace {

// PostgreSQL 15 §4.1.3
constexpr std::string_view kOperatorSigns = "+-*/<>=~!@#%^&|`?";
constexpr std::string_view kRareSigns = "~!@#%^&|`?";
constexpr std::size_t kOperatorBytesMax = 63;

/// Whether a `?` after this token is an operator rather than a parameter.
bool ends_operand(const SqlToken& token) {
    if (token.kind == SqlToken::Kind::kSign) return token.is_sign(')') || token.is_sign(']');
    return token.kind != SqlToken::Kind::kEnd &&
           !is_any(token, {"select", "where",    "and",  "or",    "not",    "when",     "then",
                           "else",   "case",     "like", "ilike", "limit",  "offset",   "between",
                           "by",     "having",   "on",   "from",  "escape", "distinct", "zone",
                           "in",     "interval", "for",  "to",    "first",  "returning"});
}

/// Returns the zero-based position of the lambda argument of a DuckDB function.
std::optional<int> place_of_lambda(const SqlToken& function) {
    if (function.is("columns")) return 0;
    const bool takes_one =
        is_any(function, {"apply", "filter", "reduce", "list_apply", "list_filter", "list_reduce",
                          "list_transform", "array_apply", "array_filter", "array_reduce",
                          "array_transform"});
    return takes_one ? std::optional(1) : std::nullopt;
}

/// A quick check that lets most statements skip the lexer.
bool may_need_stand_ins(std::string_view text) {
    for (std::size_t at = 0; at < text.size(); ++at) {
        const auto is_here = [&](std::string_view word) {
            return equal_ignoring_case(text.substr(at, word.size()), word);
        };
        const char c = lower_ascii(text[at]);
        if (c == '#' || c == '?' || c == '~' || (c == '-' && is_here("->")) ||
            (c == 'l' && is_here("like")) || (c == '_' && is_here("_to_record")) ||
            (c == 'i' && is_here("interval")) || (c == 'v' && is_here("variadic")) ||
            (c == 'o' && is_here("overriding")) || (c == 'u' && is_here("using")) ||
            (c == 't' && is_here("ties")) || (c == 'e' && is_here("exists")) ||
            (c == 'w' && is_here("within")) ||
            (c == '.' && trim(text.substr(at + 1, 8)).starts_with('*')) ||
            (c == 'c' && (is_here("constraint") || is_here("cypher"))) ||
            (c == 's' && (is_here("similar") || is_here("symmetric") || is_here("sparql"))))
            return true;
    }
    return false;
}

/// Consumes a list item up to the comma or parenthesis that ends it, and returns the item.
std::string_view take_part(SqlReader& reader) {
    const char* const begin = reader.peek().text.data();
    const char* end = begin;
    for (int depth = 0; !reader.is_at_end(); reader.skip()) {
        const SqlToken& token = reader.peek();
        if (depth == 0 && (token.is_sign(',') || token.is_sign(')'))) break;
        if (token.is_sign('(') || token.is_sign('[')) ++depth;
        if (token.is_sign(')') || token.is_sign(']')) --depth;
        end = token.text.end();
    }
    return {begin, end};
}

class Speller {
  public:
    explicit Speller(std::string_view text) : text_(text), reader_(text) {}

    std::optional<std::string> spell() {
        while (!reader_.is_at_end()) {
            const SqlToken token = reader_.peek();
            reader_.skip();
            const bool was_match = std::exchange(is_after_match_, false);
            if (token.kind == SqlToken::Kind::kWord && !read_clause(token))
                read_word(token, was_match);
            if (token.kind == SqlToken::Kind::kSign) read_sign(token);
            if (token.kind == SqlToken::Kind::kSign && !token.is_sign('.')) dot_count_ = 0;
            if (token.kind != SqlToken::Kind::kSign && !previous_.is_sign('.')) dot_count_ = 0;
            previous_ = token;
        }
        return std::move(result_);
    }

  private:
    /// The contents of a pair of parentheses or brackets.
    struct List {
        std::optional<int> lambda_place;
        int place = 0;
        bool awaits_escape = false;
        /// The token before it.
        SqlToken head = {};
    };

    [[nodiscard]] std::size_t offset_of(std::string_view part) const {
        return static_cast<std::size_t>(part.data() - text_.data());
    }

    void replace(std::string_view part, std::string_view stand_in) {
        if (!result_) result_ = text_;
        std::string padded(stand_in);
        padded.resize(part.size(), ' ');
        result_->replace(offset_of(part), part.size(), padded);
    }

    /// Returns false unless the word begins a clause that DuckDB's parser rejects or drops.
    bool read_clause(const SqlToken& word) {
        const SqlToken next = reader_.peek();
        if (word.is("overriding") && is_any(next, {"system", "user"})) {
            reader_.skip();
            if (reader_.peek().is("value")) read_overriding(word, next);
        } else if (word.is("using") && (next.is_sign('<') || next.is_sign('>')) &&
                   operator_at(text_, offset_of(next.text)).size() == 1) {
            replace(word.text, next.is_sign('<') ? "ASC" : "DESC");
            replace(next.text, "");
        } else if (word.is("fetch") && is_any(next, {"first", "next"})) {
            fetch_ = {word.text.begin(), next.text.end()};
        } else if (is_any(word, {"row", "rows"}) && !fetch_.empty() && next.is("with")) {
            reader_.skip();
            if (!reader_.peek().is("ties")) return true;
            replace({word.text.begin(), reader_.peek().text.end()},
                    previous_.text.end() == fetch_.end() ? "1)" : ")");
            replace(std::exchange(fetch_, {}), "LIMIT " + std::string(kTiesPlaceholder) + '(');
        } else if (word.is("select") && is_any(next, {"from", "where"}) && !lists_.empty() &&
                   previous_.is_sign('(') && lists_.back().head.is("exists") &&
                   is_space(*word.text.end())) {
            replace({word.text.end(), 1}, "*");
        } else {
            return false;
        }
        return true;
    }

    /// The reader is at the word VALUE.
    void read_overriding(const SqlToken& word, const SqlToken& kind) {
        const bool has_list = previous_.is_sign(')');
        if (has_list) replace(previous_.text, ",");
        const auto name = kind.is("user") ? kUserValuePlaceholder : kSystemValuePlaceholder;
        replace({word.text.begin(), reader_.peek().text.end()},
                (has_list ? "" : "(") + std::string(name) + ')');
    }

    /// Joins the arguments of a hypothetical-set aggregate, which end at `close`, with its ORDER
    /// BY.
    bool read_within_group(const SqlToken& close) {
        if (!is_hypothetical_set(lists_.back().head.text) || !reader_.take({"within", "group"}) ||
            !reader_.peek().is_sign('('))
            return false;
        replace({close.text.begin(), reader_.peek().text.end()}, "");
        reader_.skip();
        return true;
    }

    void read_word(const SqlToken& word, bool is_behind_match) {
        const SqlToken next = reader_.peek();
        if (word.is("similar") && next.is("to")) {
            replace(word.text, "LIKE");
            replace(next.text, "");
        } else if (word.is("similar") && !lists_.empty() && lists_.back().head.is("substring") &&
                   ends_operand(previous_)) {
            replace(word.text, "FROM");
            lists_.back().awaits_escape = true;
        } else if (word.is("escape") && !lists_.empty() && lists_.back().awaits_escape) {
            replace(word.text, "FOR");
            lists_.back().awaits_escape = false;
        } else if (word.is("interval")) {
            read_interval(offset_of(word.text));
        } else if (word.is("symmetric") && previous_.is("between")) {
            replace(word.text, "");
        } else if (word.is("variadic") && (previous_.is_sign('(') || previous_.is_sign(','))) {
            replace(word.text, kOperatorPlaceholder);
        } else if (word.is("on") && previous_.is("conflict") && reader_.take({"constraint"})) {
            const std::string_view name = reader_.peek().text;
            if (reader_.take_name())
                replace({word.text.begin(), name.end()},
                        '(' + std::string(name) + ',' + std::string(kConstraintPlaceholder) + ')');
        } else if (is_any(word, {"like", "ilike"})) {
            is_after_match_ = true;
        } else if (is_behind_match && next.is_sign('(') && is_any(word, {"any", "some", "all"})) {
            replace(word.text, kQuantifierPlaceholder);
        } else if (next.is_sign('(') && offset_of(word.text) >= declared_until_ &&
                   (makes_records(word.text) ||
                    (queries_graph(word.text) && opens_with_string()))) {
            const ColumnDefinitions columns = column_definitions_at(text_, offset_of(word.text));
            for (const std::string_view type : columns.types) replace(type, "");
            if (!columns.lone_as.empty()) replace(columns.lone_as, "_t");
            // Ensures that each byte is scanned once, even for nested calls.
            declared_until_ = columns.end;
        }
    }

    void read_interval(std::size_t at) {
        const auto literal = interval_literal_at(text_, at);
        if (!literal) return;
        replace(text_.substr(at, literal->end - at),
                std::string(kIntervalPlaceholder) + '(' + std::string(literal->string) + ')');
    }

    /// Tells `cypher('g', ...)` from a table of that name with a column list.
    [[nodiscard]] bool opens_with_string() const {
        SqlReader ahead = reader_;
        return ahead.take_sign('(') && ahead.peek().kind == SqlToken::Kind::kString;
    }

    void read_sign(const SqlToken& token) {
        dot_count_ += token.is_sign('.');
        if (token.is_sign('*') && previous_.is_sign('.') && dot_count_ > 1)
            return replace(token.text, "_");
        if (token.is_sign('(') || token.is_sign('['))
            return lists_.push_back(
                {.lambda_place = place_of_lambda(previous_), .head = previous_});
        if (!lists_.empty() && token.is_sign(',')) ++lists_.back().place;
        if (!lists_.empty() && (token.is_sign(')') || token.is_sign(']')) &&
            !read_within_group(token))
            lists_.pop_back();
        const std::string_view sign = operator_at(text_, offset_of(token.text));
        for (std::size_t i = 1; i < sign.size(); ++i) reader_.skip();
        is_after_match_ = sign.contains('~');
        if (needs_stand_in(sign)) replace(sign, kOperatorPlaceholder);
    }

    bool needs_stand_in(std::string_view sign) {
        if (sign == "->" && !lists_.empty() && lists_.back().lambda_place == lists_.back().place) {
            lists_.back().lambda_place.reset();
            return false;
        }
        if (sign == "?" || sign == "#") return ends_operand(previous_);
        constexpr std::array kAlways = {"->", "->>", "#>", "#>>", "#-", "?|", "?&", "@?", "<#>"};
        return std::ranges::find(kAlways, sign) != kAlways.end();
    }

    std::string_view text_;
    SqlReader reader_;
    SqlToken previous_;
    /// The words FETCH FIRST of the last such clause.
    std::string_view fetch_;
    bool is_after_match_ = false;
    std::size_t declared_until_ = 0;
    /// The dots of the qualified name that is being read.
    int dot_count_ = 0;
    std::vector<List> lists_;
    std::optional<std::string> result_;
};

SqlReader reader_at(std::string_view text, std::size_t at) {
    return SqlReader(text.substr(std::min(at, text.size())));
}

std::optional<int> take_interval_field(SqlReader& reader) {
    constexpr std::array kFields = {"year", "month", "day", "hour", "minute", "second"};
    for (int i = 0; i < std::ssize(kFields); ++i)
        if (reader.take({kFields.at(i)})) return i;
    return std::nullopt;
}

/// Consumes "(2)" if it is next.
std::optional<int> take_precision(SqlReader& reader) {
    SqlReader ahead = reader;
    if (!ahead.take_sign('(')) return std::nullopt;
    const auto digits = parse_as<std::uint16_t>(ahead.peek().text);
    ahead.skip();
    if (!digits || !ahead.take_sign(')')) return std::nullopt;
    reader = ahead;
    return digits;
}

bool take_qualifier(SqlReader& reader, std::string_view name) {
    SqlReader ahead = reader;
    const SqlToken token = ahead.peek();
    ahead.skip();
    const bool is_it =
        token.is(name) || (token.kind == SqlToken::Kind::kName && token.value() == name);
    if (!is_it || !ahead.take_sign('.')) return false;
    reader = ahead;
    return true;
}

bool take_catalog_schema(SqlReader& reader) {
    SqlReader ahead = reader;
    take_qualifier(ahead, "dlog");
    if (!take_qualifier(ahead, "pg_catalog")) return false;
    reader = ahead;
    return true;
}

/// DuckDB sorts strings in byte order.
bool take_default_collation(SqlReader& reader) {
    take_catalog_schema(reader);
    const std::string name = reader.peek().value();
    reader.skip();
    return name == "default" || name == "C" || name == "c";
}

/// Consumes `(=)`, and returns the operator. It is empty for other text.
std::string_view take_wrapped_operator(SqlReader& reader) {
    if (!reader.take_sign('(')) return {};
    take_catalog_schema(reader);
    const char* const begin = reader.peek().text.data();
    const char* end = begin;
    for (; reader.peek().kind == SqlToken::Kind::kSign && !reader.peek().is_sign(')');
         reader.skip())
        end = reader.peek().text.end();
    // Without its wrapper, an arithmetic operator would get another precedence.
    const bool is_arithmetic = end - begin == 1 && std::string_view("+-*/%^").contains(*begin);
    return !is_arithmetic && reader.take_sign(')') ? std::string_view(begin, end)
                                                   : std::string_view();
}

/// A quick check for a word in any case. It also looks into strings and comments.
bool may_have_word(std::string_view text, std::string_view word) {
    const auto is_in_word = [&](std::size_t at) {
        return at < text.size() && (is_alphanumeric(text[at]) || text[at] == '_');
    };
    for (std::size_t at = 0; at < text.size(); ++at)
        if (lower_ascii(text[at]) == word[0] && !is_in_word(at - 1) &&
            !is_in_word(at + word.size()) &&
            equal_ignoring_case(text.substr(at, word.size()), word))
            return true;
    return false;
}

std::size_t next_offset(const SqlReader& reader, std::string_view text) {
    return reader.is_at_end() ? text.size()
                              : static_cast<std::size_t>(reader.peek().text.data() - text.data());
}

}  // namespace

std::optional<std::string> with_placeholders(std::string_view text) {
    if (!may_need_stand_ins(text)) return std::nullopt;
    return Speller(text).spell();
}

std::string with_defaults_blanked(std::string text) {
    if (!may_have_word(text, "pg_catalog") && !may_have_word(text, "collate") &&
        !may_have_word(text, "operator"))
        return text;
    const std::string written = text;
    for (SqlReader reader(written); !reader.is_at_end();) {
        const std::size_t begin = next_offset(reader, written);
        SqlReader ahead = reader;
        std::string_view kept;
        const bool is_default = ahead.take({"collate"}) ? take_default_collation(ahead)
                                : ahead.take({"operator"})
                                    ? !(kept = take_wrapped_operator(ahead)).empty()
                                    : take_catalog_schema(ahead);
        if (!is_default) {
            reader.skip();
            continue;
        }
        reader = ahead;
        const std::size_t size = next_offset(reader, written) - begin;
        text.replace(begin, size, size, ' ');
        if (!kept.empty()) text.replace(begin + 1, kept.size(), kept);
    }
    return text;
}

std::optional<std::string> with_at_quoted(std::string_view text) {
    if (!may_have_word(text, "at")) return std::nullopt;
    std::string quoted;
    std::size_t copied = 0;
    for (SqlReader reader(text); !reader.is_at_end();) {
        const std::size_t at = next_offset(reader, text);
        const bool is_at = reader.peek().is("at");
        reader.skip();
        SqlReader ahead = reader;
        if (!is_at || ahead.take({"time", "zone"}) || ahead.take({"local"}) ||
            (ahead.take_sign('(') && ahead.take_name() && ahead.take_sign('=')))
            continue;
        quoted.append(text.substr(copied, at - copied)).append("\"at\"");
        copied = at + 2;
    }
    return copied == 0 ? std::nullopt : std::optional(quoted.append(text.substr(copied)));
}

std::string_view operator_at(std::string_view text, std::size_t at) {
    if (at >= text.size()) return {};
    if (is_letter(text[at])) {
        SqlReader reader = reader_at(text, at);
        if (!reader.take({"operator"}) || !reader.take_sign('(')) return {};
        if (reader.take_name() && !reader.take_sign('.')) return {};
        at = static_cast<std::size_t>(reader.peek().text.data() - text.data());
    }
    std::string_view sign = text.substr(at, kOperatorBytesMax);
    sign = sign.substr(0, sign.find_first_not_of(kOperatorSigns));
    sign = sign.substr(0, std::min(sign.find("--"), sign.find("/*")));
    if (sign.find_first_of(kRareSigns) == sign.npos)
        while (sign.size() > 1 && (sign.ends_with('+') || sign.ends_with('-')))
            sign.remove_suffix(1);
    return sign;
}

bool is_word_at(std::string_view text, std::size_t at, std::string_view word) {
    SqlReader reader = reader_at(text, at);
    reader.take({"not"});
    return reader.peek().is(word);
}

bool is_star_at(std::string_view text, std::size_t at) {
    SqlReader reader = reader_at(text, at);
    return reader.take_sign('.') && reader.take_sign('*');
}

bool is_symmetric_at(std::string_view text, std::size_t at) {
    SqlReader reader = reader_at(text, at);
    reader.take({"not"});
    return reader.take({"between", "symmetric"});
}

std::optional<IntervalLiteral> interval_literal_at(std::string_view text, std::size_t at) {
    constexpr IntervalLiteral kPlain;
    SqlReader reader = reader_at(text, at);
    if (!reader.take({"interval"})) return std::nullopt;
    std::optional<int> precision = take_precision(reader);
    if (reader.peek().kind != SqlToken::Kind::kString) return std::nullopt;
    IntervalLiteral literal{.string = reader.peek().text};
    reader.skip();
    if (!precision) {
        const auto first = take_interval_field(reader);
        const auto last = first && reader.take({"to"}) ? take_interval_field(reader) : first;
        // Only YEAR TO MONTH has a month.
        if (!last || *last < *first || (*first < 2 && *last > 1)) return std::nullopt;
        if (last == kPlain.last) precision = take_precision(reader);
        const bool is_number = literal.string.find_first_not_of("'+-.0123456789") == text.npos;
        if (first == last && !precision && is_number) return std::nullopt;
        literal.first = *first;
        literal.last = *last;
    }
    literal.precision = precision.value_or(kPlain.precision);
    literal.end = next_offset(reader, text);
    return literal;
}

bool inserts_into_part(std::string_view text) {
    const bool has_several = !is_word_at(text, 0, "insert");
    for (SqlReader reader(text); !reader.is_at_end(); reader.skip()) {
        if (!reader.take({"insert", "into"})) continue;
        while (reader.take_name() && reader.take_sign('.')) {
        }
        if (reader.take({"as"})) reader.skip();
        if (!reader.take_sign('(')) continue;
        while (reader.take_name() && reader.take_sign(',')) {
        }
        if (reader.peek().is_sign('[') || reader.peek().is_sign('.')) return true;
        if (!has_several) break;
    }
    return false;
}

std::optional<std::string> starred_table_at(std::string_view text, std::size_t at) {
    SqlReader reader = reader_at(text, at);
    if (!reader.take_name() || !reader.take_sign('(')) return std::nullopt;
    const auto table = reader.take_name();
    return reader.take_sign('.') && reader.take_sign('*') ? table : std::nullopt;
}

bool is_hypothetical_set(std::string_view function) {
    return is_any({SqlToken::Kind::kWord, function},
                  {"rank", "dense_rank", "percent_rank", "cume_dist"});
}

bool makes_records(std::string_view function) {
    constexpr std::array kNames = {"json_to_record", "json_to_recordset", "jsonb_to_record",
                                   "jsonb_to_recordset"};
    return std::ranges::any_of(
        kNames, [&](const char* name) { return equal_ignoring_case(function, name); });
}

bool queries_graph(std::string_view function) {
    return equal_ignoring_case(function, "cypher") || equal_ignoring_case(function, "sparql");
}

ColumnDefinitions column_definitions_at(std::string_view text, std::size_t at) {
    SqlReader reader = reader_at(text, at);
    ColumnDefinitions found;
    const auto read = [&] {
        while (reader.take_name() && reader.take_sign('.')) {
        }
        if (!reader.take_sign('(')) return;
        do {
            take_part(reader);
        } while (reader.take_sign(','));
        if (!reader.take_sign(')')) return;
        const SqlToken word = reader.peek();
        const bool has_as = reader.take({"as"});
        // Without AS, a keyword may follow, as in `f(x) WHERE (a)`.
        if (!has_as && is_any(word, {"where", "on", "using", "join", "having", "limit", "offset",
                                     "union", "intersect", "except", "qualify", "returning"}))
            return;
        if (has_as && reader.peek().is_sign('('))
            found.lone_as = word.text;
        else if (!reader.take_name())
            return;
        if (!reader.take_sign('(')) return;
        while (reader.take_name()) {
            found.types.push_back(take_part(reader));
            if (!reader.take_sign(',')) break;
        }
    };
    read();
    found.end = next_offset(reader, text);
    return found;
}

}  // namespace dlog::parser
