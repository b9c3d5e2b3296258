// Which statements the engine is asked, and how the others are answered: those about the
// connection, its parameters, its prepared statements and its cursors.
#include <array>
#include <charconv>
#include <utility>

#include "answers/backend.h"
#include "answers/dialect.h"
#include "answers/local_statement.h"
#include "answers/values.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/utf8.h"

namespace dlog::answers {

using Token = SqlToken;
using Kind = Token::Kind;
using Table = LocalStatement::Table;

namespace {

using Values = std::span<const std::optional<std::string>>;

constexpr std::string_view kReadOnly = "transaction_read_only";
constexpr std::string_view kReadOnlyDefault = "default_transaction_read_only";

/// Returns "on" if READ ONLY is among a transaction's modes, "off" for READ WRITE, else an empty
/// text. Refuses what no transaction can be; the isolation that all have is REPEATABLE READ.
engine::Result<std::string_view> read_only_in(SqlLexer modes) {
    std::string_view value;
    for (Token token = modes.next(); token.kind != Kind::kEnd;) {
        if (token.is("serializable")) return unexpected(wire::no_serializable());
        if (token.is("snapshot")) {
            return unexpected(
                engine::Error{.sqlstate = "0A000",
                              .message = "a transaction cannot take another one's snapshot"});
        }
        const bool is_read = token.is("read");
        token = modes.next();
        if (is_read && token.is("only")) value = "on";
        if (is_read && token.is("write")) value = "off";
    }
    return value;
}

/// The engine does not know the long forms.
std::string_view plain_transaction_statement(std::string_view text) {
    SqlLexer lexer(text);
    const Token first = lexer.next();
    Token second = lexer.next();
    if (second.is("work") || second.is("transaction")) second = lexer.next();
    if (second.kind != Kind::kEnd) return text;
    if (first.is("end") || first.is("commit")) return "COMMIT";
    if (first.is("abort") || first.is("rollback")) return "ROLLBACK";
    return text;
}

/// ROLLBACK [WORK | TRANSACTION] TO [SAVEPOINT] name
bool goes_to_savepoint(SqlLexer lexer) {
    Token token = lexer.next();
    if (token.is("work") || token.is("transaction")) token = lexer.next();
    return token.is("to");
}

/// The values behind SET x TO, which may have commas between them.
std::string rest_of(SqlLexer& lexer, Token token) {
    std::string value;
    for (; token.kind != Kind::kEnd; token = lexer.next()) {
        if (token.is_sign(',')) {
            value += ", ";
        } else if (token.kind == Kind::kWord) {
            value += token.text;
        } else {
            value += token.value();
        }
    }
    return value;
}

/// Runs a statement that has no parameters and whose rows nobody wants.
Backend::Done run(engine::Session& session, const std::string& text) {
    DLOG_TRY_ASSIGN(const auto statement, session.prepare(text));
    DLOG_TRY(run_to_end(*statement, {}));
    return {};
}

/// The name of a parameter, which may have words of its own.
std::string parameter_name(SqlLexer& lexer, const Token& first) {
    if (first.is("time")) {
        (void)lexer.next();
        return "timezone";
    }
    if (first.is("names")) return "client_encoding";
    if (first.is("transaction")) {
        (void)lexer.next();
        (void)lexer.next();
        return "transaction_isolation";
    }
    return first.value();
}

engine::Error no_syntax(std::string message, std::string hint) {
    return {.sqlstate = "42601", .message = std::move(message), .hint = std::move(hint)};
}

/// Types up to the parenthesis that ends them. DECIMAL(18, 2) has parentheses of its own.
std::vector<std::string_view> read_types(SqlLexer& lexer) {
    std::vector<std::string_view> types;
    const char* start = nullptr;
    for (int depth = 0; depth >= 0;) {
        const Token token = lexer.next();
        if (token.kind == Kind::kEnd) break;
        if (start == nullptr) start = token.text.data();
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        if (depth < 0 || (depth == 0 && token.is_sign(','))) {
            types.emplace_back(start, token.text.data());
            start = nullptr;
        }
    }
    return types;
}

/// `query` with a cast at each parameter that has a type.
std::string with_types(std::string_view query, const std::vector<std::string_view>& types) {
    std::string said;
    const char* done = query.data();
    SqlLexer lexer(query);
    for (Token token = lexer.next(); token.kind != Kind::kEnd; token = lexer.next()) {
        if (token.kind != Kind::kParameter) continue;
        const char* const end = token.text.data() + token.text.size();
        std::size_t number = 0;
        std::from_chars(token.text.data() + 1, end, number);
        if (number == 0 || number > types.size()) continue;
        said.append(done, token.text.data()).append("CAST(").append(token.text).append(" AS ");
        said.append(types[number - 1]).append(")");
        done = end;
    }
    return said.append(done, query.data() + query.size());
}

/// Runs a prepared statement with values that another statement selects.
class ExecuteStatement final : public engine::Statement {
  public:
    /// `values` is null if the statement has no parameters.
    ExecuteStatement(std::shared_ptr<engine::Statement> statement,
                     std::unique_ptr<engine::Statement> values)
        : statement_(std::move(statement)), values_(std::move(values)) {}

    [[nodiscard]] std::string_view tag() const override { return statement_->tag(); }
    [[nodiscard]] std::span<const engine::Column> parameters() const override {
        return values_ == nullptr ? std::span<const engine::Column>() : values_->parameters();
    }
    [[nodiscard]] std::span<const engine::Column> columns() const override {
        return statement_->columns();
    }
    [[nodiscard]] engine::Result<std::unique_ptr<engine::Rows>> run(Values outer) override {
        if (values_ == nullptr) return statement_->run({});
        DLOG_TRY_ASSIGN(const auto values, select_values(outer));
        return statement_->run(values);
    }

  private:
    engine::Result<std::vector<std::optional<std::string>>> select_values(Values outer) {
        DLOG_TRY_ASSIGN(auto selected, values_->run(outer));
        const std::span columns = values_->columns();
        ResultRows rows(std::move(selected), columns);
        std::vector<std::optional<std::string>> values;
        // Reads to the end, so that the SELECT is over when the statement runs.
        for (int count = 0;; ++count, rows.step()) {
            DLOG_TRY_ASSIGN(const bool has_row, rows.has_row());
            if (!has_row && count == 1) return values;
            if (!has_row || count == 1) {
                return unexpected(no_syntax("EXECUTE takes one value for each parameter",
                                            "EXECUTE name (1, 'text')"));
            }
            for (std::size_t at = 0; at < columns.size(); ++at) {
                values.emplace_back();
                const engine::Values& column = rows.chunk().columns[at];
                if (column.is_null_at(rows.row())) continue;
                wire::Output output;
                append_text(output, {.type = columns[at].type, .is_list = columns[at].is_list},
                            column, rows.row());
                values.back() = as_text(output.view());
            }
        }
    }

    const std::shared_ptr<engine::Statement> statement_;
    const std::unique_ptr<engine::Statement> values_;
};

std::shared_ptr<engine::Statement> quiet(std::string_view tag,
                                         std::function<engine::Result<void>()> act) {
    return std::make_shared<LocalStatement>(
        tag, std::vector<std::string>(),
        [act = std::move(act)](Values /*values*/) -> engine::Result<Table> {
            DLOG_TRY(act());
            return Table();
        });
}

}  // namespace

bool Backend::asks_engine() const {
    return *settings_.find("timezone") != "UTC" || *settings_.find(kReadOnlyDefault) != "off";
}

Backend::Done Backend::begin_session(engine::Session& session) {
    if (std::exchange(has_begun_, true)) return {};
    session_ = &session;
    // An engine that cannot divide and sort like PostgreSQL does it in its own way.
    (void)run(session, "SET integer_division = true");
    (void)run(session, "SET default_null_order = 'nulls_last_on_asc_first_on_desc'");
    if (!asks_engine()) return {};
    DLOG_TRY(set_parameter("timezone", std::string(*settings_.find("timezone"))));
    DLOG_TRY(set_read_only(kReadOnlyDefault, std::string(*settings_.find(kReadOnlyDefault))));
    return {};
}

Backend::Done Backend::set_parameter(const std::string& name, const std::string& value) {
    if (name == "timezone") {
        std::string quoted;
        for (const char c : value) quoted.append(c == '\'' ? 2 : 1, c);
        detach_rows();
        DLOG_TRY(run(*session_, "SET timezone = '" + quoted + "'"));
    }
    if (name == kReadOnly || name == kReadOnlyDefault) return set_read_only(name, value);
    return settings_.set(name, value);
}

/// Sets one of the two parameters that say whether transactions may only read.
Backend::Done Backend::set_read_only(std::string_view name, std::string_view value) {
    std::string word = Token{.kind = Kind::kWord, .text = value}.value();
    if (word == "default") word = settings_.default_of(name);
    const bool is_off = word == "off" || word == "false" || word == "no" || word == "0";
    const bool is_open = session_->transaction() != engine::TransactionState::kNone;
    if (name == kReadOnly) return is_open ? begin(is_off ? "off" : "on") : Done();
    detach_rows();
    DLOG_TRY(run(*session_, "SET " + std::string(name) + (is_off ? " = false" : " = true")));
    return settings_.set(name, is_off ? "off" : "on");
}

/// Begins a transaction, or changes the one that is open. `read_only` is "on", "off" or empty: then
/// a new transaction has the default, and an open one stays as it is.
Backend::Done Backend::begin(std::string_view read_only) {
    if (read_only.empty() && session_->transaction() != engine::TransactionState::kNone) return {};
    if (read_only.empty()) read_only = *settings_.find(kReadOnlyDefault);
    detach_rows();
    DLOG_TRY(run(*session_, read_only == "on" ? "BEGIN READ ONLY" : "BEGIN READ WRITE"));
    return settings_.set(kReadOnly, std::string(read_only));
}

engine::Result<Backend::PreparedPtr> Backend::prepare(Turn& turn, std::string_view text,
                                                      std::span<const std::int32_t> types) {
    auto prepared = std::make_shared<Prepared>();
    prepared->text = text;
    text = prepared->text;
    const Token first = SqlLexer(text).next();
    if (first.kind == Kind::kEnd) return prepared;
    if (first.is("copy")) {
        DLOG_TRY_ASSIGN(prepared->copy, parse_copy(text));
        if (prepared->copy && prepared->copy->is_from_client) return prepared;
    }
    if (prepared->copy) {
        DLOG_TRY(prepare_copy(turn, *prepared, types));
    } else {
        DLOG_TRY_ASSIGN(prepared->is_local, prepare_locally(turn, *prepared));
    }
    if (prepared->statement == nullptr) {
        detach_rows();
        const std::string said = in_engine_words(plain_transaction_statement(text), types);
        auto statement = turn.session.prepare(said);
        if (!statement) {
            // The position is one in a text that the client has not seen.
            if (said != text) statement.error().position = 0;
            return unexpected(std::move(statement).error());
        }
        prepared->statement = *std::move(statement);
    }
    // A cursor got its values when it was declared.
    if (prepared->cursor != nullptr) return prepared;
    for (const engine::Column& parameter : prepared->statement->parameters()) {
        const std::size_t at = prepared->parameters.size();
        const bool is_said = at < types.size() && types[at] != kUnspecifiedOid;
        prepared->parameters.push_back(is_said ? types[at] : oid_of({.type = parameter.type}));
    }
    return prepared;
}

/// Prepares the query of a copy to the client.
Backend::Done Backend::prepare_copy(Turn& turn, Prepared& prepared,
                                    std::span<const std::int32_t> types) {
    detach_rows();
    const std::string selected = prepared.copy->select();
    const std::string said = in_engine_words(selected, types);
    auto statement = turn.session.prepare(said);
    if (!statement) {
        engine::Error& error = statement.error();
        const std::string_view query = prepared.copy->query;
        if (said != query) error.position = 0;
        if (error.position > 0) {
            const std::string_view text = prepared.text;
            error.position += count_characters({text.data(), query.data()});
        }
        return unexpected(std::move(error));
    }
    prepared.statement = *std::move(statement);
    return {};
}

/// Returns false for a statement of the engine's.
engine::Result<bool> Backend::prepare_locally(Turn& turn, Prepared& prepared) {
    const std::string_view text = prepared.text;
    SqlLexer lexer(text);
    const Token first = lexer.next();
    if (first.is("declare")) {
        DLOG_TRY_ASSIGN(prepared.statement, declare_statement(turn, text));
    } else if (first.is("fetch")) {
        return prepare_fetch(prepared);
    } else if (first.is("prepare")) {
        DLOG_TRY_ASSIGN(prepared.statement, prepare_statement(turn, text));
    } else if (first.is("execute")) {
        DLOG_TRY_ASSIGN(prepared.statement, execute_statement(turn, text));
        return false;
    } else if (first.is("set")) {
        prepared.statement = set_statement(text);
    } else if (first.is("select")) {
        prepared.statement = set_config_statement(text);
    } else if (first.is("reset")) {
        prepared.statement = reset_statement(text);
    } else if (first.is("show")) {
        prepared.statement = show_statement(text);
    } else if (first.is("begin") ||
               (first.is("start") && SqlLexer(lexer).next().is("transaction"))) {
        prepared.statement = quiet("BEGIN", [this, mode = read_only_in(lexer)]() -> Done {
            DLOG_TRY_ASSIGN(const std::string_view read_only, mode);
            return begin(read_only);
        });
    } else if (first.is("savepoint") || first.is("release")) {
        const std::string_view tag = first.is("release") ? "RELEASE" : "SAVEPOINT";
        prepared.statement = quiet(tag, [this, tag]() -> Done {
            if (session_->transaction() != engine::TransactionState::kNone) return {};
            return unexpected(engine::Error{
                .sqlstate = "25P01",
                .message = std::string(tag) + " can only be used in transaction blocks"});
        });
    } else if (first.is("rollback") && goes_to_savepoint(lexer)) {
        return unexpected(engine::Error{.sqlstate = "0A000",
                                        .message = "a transaction cannot go back to a savepoint",
                                        .hint = "ROLLBACK takes back all of it."});
    } else if (first.is("unlisten")) {
        // There are no notifications to listen to.
        prepared.statement = quiet("UNLISTEN", [] { return Done(); });
    } else if (first.is("deallocate") || first.is("discard") || first.is("close")) {
        prepared.statement = forget_statement(text);
    }
    return prepared.statement != nullptr;
}

std::shared_ptr<engine::Statement> Backend::set_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    Token token = lexer.next();
    const bool is_local = token.is("local");
    if (token.is("session") || is_local) token = lexer.next();
    if (token.is("transaction") || token.is("characteristics")) {
        const std::string_view name = token.is("transaction") ? kReadOnly : kReadOnlyDefault;
        return quiet("SET", [this, name, mode = read_only_in(lexer)]() -> Done {
            DLOG_TRY_ASSIGN(const std::string_view value, mode);
            return value.empty() ? Done() : set_read_only(name, value);
        });
    }
    const std::string name = parameter_name(lexer, token);
    if (settings_.find(name) == nullptr) return nullptr;
    token = lexer.next();
    if (token.is("to") || token.is_sign('=')) token = lexer.next();
    const bool is_default = token.is("default") || (name == "timezone" && token.is("local"));
    return quiet("SET", [this, name, is_local, is_default, value = rest_of(lexer, token)] {
        return change_parameter(name, is_default ? settings_.default_of(name) : value, is_local);
    });
}

/// SELECT set_config('name', 'value', is_local), by which Django and others set parameters. Where
/// more stands around the call, it changes nothing.
std::shared_ptr<engine::Statement> Backend::set_config_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    Token token = lexer.next();
    if (token.is("pg_catalog") && lexer.next().is_sign('.')) token = lexer.next();
    if (!token.is("set_config")) return nullptr;
    std::vector<Token> arguments;
    for (const char sign : {'(', ',', ','}) {
        if (!lexer.next().is_sign(sign)) return nullptr;
        arguments.push_back(lexer.next());
    }
    if (!lexer.next().is_sign(')') || lexer.next().kind != Kind::kEnd) return nullptr;
    const std::string name = Token{.kind = Kind::kWord, .text = arguments[0].value()}.value();
    const bool is_value = arguments[1].kind == Kind::kString || arguments[1].text == "$1";
    const bool is_local = arguments[2].is("true");
    if (settings_.find(name) == nullptr || !is_value || !(is_local || arguments[2].is("false"))) {
        return nullptr;
    }
    std::optional<std::string> value;
    if (arguments[1].kind == Kind::kString) value = arguments[1].value();
    auto statement = std::make_shared<LocalStatement>(
        "SELECT", std::vector<std::string>{"set_config"},
        [this, name, value, is_local](Values values) -> engine::Result<Table> {
            const std::string wanted = value ? *value : values[0].value_or("");
            DLOG_TRY(change_parameter(name, wanted, is_local));
            return Table{{*settings_.find(name)}};
        });
    if (!value) statement->set_parameters(std::array{engine::Column()});
    return statement;
}

/// A value that is set for a transaction only is set back at its end.
Backend::Done Backend::change_parameter(const std::string& name, const std::string& value,
                                        bool is_local) {
    if (!is_local) {
        DLOG_TRY(set_parameter(name, value));
        local_settings_.erase(name);
        return {};
    }
    if (session_->transaction() == engine::TransactionState::kNone) return {};
    const std::string before = *settings_.find(name);
    DLOG_TRY(set_parameter(name, value));
    local_settings_.emplace(name, before);
    return {};
}

void Backend::end_local_settings() {
    for (const auto& [name, value] : std::exchange(local_settings_, {})) {
        (void)set_parameter(name, value);
    }
}

std::shared_ptr<engine::Statement> Backend::reset_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const Token token = lexer.next();
    if (token.is("all")) {
        return quiet("RESET", [this] { return reset_all(); });
    }
    const std::string name = parameter_name(lexer, token);
    if (settings_.find(name) == nullptr) return nullptr;
    return quiet("RESET", [this, name] { return set_parameter(name, settings_.default_of(name)); });
}

Backend::Done Backend::reset_all() {
    const std::string zone = settings_.default_of("timezone");
    DLOG_TRY(set_read_only(kReadOnlyDefault, "default"));
    settings_.reset_all();
    return set_parameter("timezone", zone);
}

std::shared_ptr<engine::Statement> Backend::show_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const Token token = lexer.next();
    if (token.is("all")) {
        const std::vector<std::string> columns = {"name", "setting", "description"};
        return std::make_shared<LocalStatement>(
            "SHOW", columns, [this](Values /*values*/) -> engine::Result<Table> {
                Table table;
                for (const auto& [name, value] : settings_.all()) {
                    table.push_back({name, value, ""});
                }
                return table;
            });
    }
    const std::string name = parameter_name(lexer, token);
    if (settings_.find(name) == nullptr) return nullptr;
    return std::make_shared<LocalStatement>(
        "SHOW", std::vector{name}, [this, name](Values /*values*/) -> engine::Result<Table> {
            const bool is_idle = session_->transaction() == engine::TransactionState::kNone;
            return Table{{*settings_.find(is_idle && name == kReadOnly ? kReadOnlyDefault : name)}};
        });
}

/// DEALLOCATE, DISCARD and CLOSE.
std::shared_ptr<engine::Statement> Backend::forget_statement(std::string_view text) {
    SqlLexer lexer(text);
    const Token verb = lexer.next();
    Token token = lexer.next();
    if (token.is("prepare")) token = lexer.next();
    const bool is_all = token.is("all");
    if (verb.is("discard")) {
        return quiet(is_all ? "DISCARD ALL" : "DISCARD", [this, is_all] {
            if (!is_all) return Done();
            statements_.clear();
            portals_.clear();
            return reset_all();
        });
    }
    const bool is_close = verb.is("close");
    return quiet(is_close ? "CLOSE CURSOR" : "DEALLOCATE",
                 [this, is_close, is_all, name = token.value()]() -> Done {
                     if (is_all && is_close) {
                         portals_.clear();
                     } else if (is_all) {
                         statements_.clear();
                     } else if ((is_close ? portals_.erase(name) : statements_.erase(name)) == 0) {
                         return unexpected(engine::Error{
                             .sqlstate = is_close ? "34000" : "26000",
                             .message = (is_close ? "cursor \"" : "prepared statement \"") + name +
                                        "\" does not exist"});
                     }
                     return {};
                 });
}

/// DECLARE name ... CURSOR ... FOR query
engine::Result<std::shared_ptr<engine::Statement>> Backend::declare_statement(
    Turn& turn, std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const std::string name = lexer.next().value();
    Token token = lexer.next();
    while (token.kind != Kind::kEnd && !token.is("for")) token = lexer.next();
    const Token start = lexer.next();
    // Statements within statements would have no end.
    if (start.kind == Kind::kEnd || start.is("declare") || start.is("fetch")) {
        return unexpected(engine::Error{.sqlstate = "42601",
                                        .message = "DECLARE has no query",
                                        .hint = "DECLARE name CURSOR FOR SELECT ..."});
    }
    const std::string_view query(start.text.data(), text.data() + text.size());
    DLOG_TRY_ASSIGN(PreparedPtr prepared, prepare(turn, query, {}));
    if (prepared->copy || prepared->is_local) {
        return unexpected(engine::Error{.sqlstate = "42601",
                                        .message = "a cursor is for a query that returns rows"});
    }
    const std::span parameters = prepared->statement->parameters();
    auto statement = std::make_shared<LocalStatement>(
        "DECLARE CURSOR", std::vector<std::string>(),
        [this, name, prepared](Values values) -> engine::Result<Table> {
            auto portal = std::make_shared<Portal>();
            portal->prepared = prepared;
            portal->values.assign(values.begin(), values.end());
            portal->is_cursor = true;
            if (portals_.size() >= kStatementsMax || !portals_.emplace(name, portal).second) {
                return unexpected(engine::Error{
                    .sqlstate = "42P03", .message = "cursor \"" + name + "\" already exists"});
            }
            return Table();
        });
    statement->set_parameters(parameters);
    return statement;
}

/// PREPARE name [(type, ...)] AS statement
engine::Result<std::shared_ptr<engine::Statement>> Backend::prepare_statement(
    Turn& turn, std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const std::string name = lexer.next().value();
    Token token = lexer.next();
    std::vector<std::string_view> types;
    if (token.is_sign('(')) {
        types = read_types(lexer);
        token = lexer.next();
    }
    const Token start = lexer.next();
    const bool is_other = start.is("declare") || start.is("fetch") || start.is("prepare");
    if (!token.is("as") || start.kind == Kind::kEnd || is_other) {
        return unexpected(
            no_syntax("PREPARE has no statement that it can keep", "PREPARE name AS SELECT ..."));
    }
    const std::string_view query(start.text.data(), text.data() + text.size());
    auto prepared = prepare(turn, with_types(query, types), {});
    if (!prepared) {
        std::uint32_t& position = prepared.error().position;
        if (!types.empty()) position = 0;
        if (position > 0) position += count_characters({text.data(), query.data()});
        return unexpected(std::move(prepared).error());
    }
    if ((*prepared)->copy || (*prepared)->is_local) {
        return unexpected(no_syntax("only statements that read or write rows can be prepared", ""));
    }
    return quiet("PREPARE", [this, name, kept = *std::move(prepared)]() -> Done {
        DLOG_TRY(check_new_statement(name, kept->text.size()));
        statements_.emplace(name, kept);
        return {};
    });
}

/// EXECUTE name [(value, ...)]
engine::Result<std::shared_ptr<engine::Statement>> Backend::execute_statement(
    Turn& turn, std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const std::string name = lexer.next().value();
    const Token open = lexer.next();
    Token last = open;
    for (Token next = open; next.kind != Kind::kEnd; next = lexer.next()) last = next;
    const bool has_values = open.kind != Kind::kEnd;
    if (has_values && (!open.is_sign('(') || !last.is_sign(')'))) {
        return unexpected(no_syntax("EXECUTE takes a name, and values between parentheses",
                                    "EXECUTE name (1, 'text')"));
    }
    const auto found = statements_.find(name);
    if (found == statements_.end()) {
        return unexpected(engine::Error{
            .sqlstate = "26000", .message = "prepared statement \"" + name + "\" does not exist"});
    }
    const Prepared& prepared = *found->second;
    // An EXECUTE of an EXECUTE could go on without end.
    const bool is_execute = dynamic_cast<ExecuteStatement*>(prepared.statement.get()) != nullptr;
    if (prepared.statement == nullptr || prepared.copy || prepared.cursor != nullptr ||
        is_execute) {
        return unexpected(
            no_syntax("prepared statement \"" + name + "\" cannot be run by EXECUTE", ""));
    }
    std::unique_ptr<engine::Statement> values;
    if (has_values) {
        const std::string_view list(open.text.data() + 1, last.text.data());
        detach_rows();
        auto selection = turn.session.prepare(in_engine_words("SELECT " + std::string(list)));
        if (!selection) {
            // The position is one in a text that the client has not seen.
            selection.error().position = 0;
            return unexpected(std::move(selection).error());
        }
        values = *std::move(selection);
    }
    return std::make_shared<ExecuteStatement>(prepared.statement, std::move(values));
}

/// FETCH [NEXT | [FORWARD] [count | ALL]] [FROM | IN] name
engine::Result<bool> Backend::prepare_fetch(Prepared& prepared) const {
    SqlLexer lexer(prepared.text);
    (void)lexer.next();
    prepared.fetch_count = 1;
    Token token = lexer.next();
    Token next = lexer.next();
    const auto step = [&] { token = std::exchange(next, lexer.next()); };
    if (next.kind != Kind::kEnd && (token.is("next") || token.is("forward"))) step();
    const char* const end = token.text.data() + token.text.size();
    if (next.kind != Kind::kEnd && token.is("all")) {
        prepared.fetch_count = UINT64_MAX;
        step();
    } else if (std::from_chars(token.text.data(), end, prepared.fetch_count).ptr !=
               token.text.data()) {
        step();
    }
    if (next.kind != Kind::kEnd && (token.is("from") || token.is("in"))) step();
    const auto cursor = portals_.find(token.value());
    if (next.kind != Kind::kEnd) {
        return unexpected(engine::Error{.sqlstate = "0A000",
                                        .message = "cursors go forward only",
                                        .hint = "FETCH FORWARD 100 FROM name"});
    }
    if (cursor == portals_.end()) {
        return unexpected(engine::Error{
            .sqlstate = "34000", .message = "cursor \"" + token.value() + "\" does not exist"});
    }
    // A copy has messages of its own, and a FETCH of a FETCH could go on without end.
    const Prepared& query = *cursor->second->prepared;
    if (query.statement == nullptr || query.copy || query.cursor != nullptr) {
        return unexpected(
            engine::Error{.sqlstate = "55000",
                          .message = "portal \"" + token.value() + "\" is not that of a query",
                          .hint = "DECLARE name CURSOR FOR SELECT ..."});
    }
    prepared.cursor = cursor->second;
    prepared.statement = cursor->second->prepared->statement;
    return true;
}

}  // namespace dlog::answers
