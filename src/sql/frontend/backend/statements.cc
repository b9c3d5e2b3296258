// Routes statements to the engine or handles them locally. Local statements concern the connection,
// its settings, prepared statements and cursors.
#include <algorithm>
#include <utility>

#include "backend/backend.h"
#include "backend/local_statement.h"
#include "backend/values.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sql_normal_form.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "contract/cluster_time.h"
#include "pgtypes/types.h"

namespace dlog::backend {

namespace {

using Values = std::span<const std::optional<std::string>>;

constexpr std::string_view kReadOnlyDefault = "default_transaction_read_only";

contract::Error no_syntax(std::string message, std::string hint) {
    return {
        .sqlstate = sqlstate::kSyntaxError, .message = std::move(message), .hint = std::move(hint)};
}

/// Reads a type list up to its closing parenthesis. Types such as DECIMAL(18, 2) nest parentheses.
std::vector<std::string> read_types(SqlLexer& lexer) {
    std::vector<std::string> types;
    const char* start = nullptr;
    for (int depth = 0; depth >= 0;) {
        const SqlToken token = lexer.next();
        if (token.kind == SqlToken::Kind::kEnd) break;
        if (start == nullptr) start = token.text.data();
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        if (depth < 0 || (depth == 0 && token.is_sign(','))) {
            types.emplace_back(start, token.text.data());
            start = nullptr;
        }
    }
    return types;
}

/// Returns the types of `PREPARE name (type, ...)`.
std::vector<std::string> types_in_prepare(std::string_view command) {
    SqlLexer lexer(command);
    (void)lexer.next();
    (void)lexer.next();
    return lexer.next().is_sign('(') ? read_types(lexer) : std::vector<std::string>();
}

/// Returns the SQL type of a parameter, or an empty string if the engine should infer it.
std::string parameter_type(std::int32_t oid) {
    const auto type = type_of(oid);
    if (!type) return {};
    const pgtypes::PgType& element = *pgtypes::find_type(type->oid);
    // Without this type, the engine would ignore its trailing spaces beside a `char(n)`.
    if (!type->is_list && element.name == "text") return "text";
    // Drivers declare `varchar` for any type. A list of numerics would lose digits in a cast.
    const bool is_inferred =
        type->is_list ? type->type == contract::Type::kNumeric
                      : type->type == contract::Type::kText && element.form <= pgtypes::Form::kChar;
    return is_inferred ? "" : sql_name(*type);
}

/// Runs a prepared statement with arguments computed by a separate SELECT.
class ExecuteStatement final : public contract::Statement {
  public:
    /// `values` is null if the statement has no parameters.
    ExecuteStatement(std::shared_ptr<contract::Statement> statement,
                     std::unique_ptr<contract::Statement> values)
        : statement_(std::move(statement)), values_(std::move(values)) {}

    [[nodiscard]] std::string_view tag() const override { return statement_->tag(); }
    [[nodiscard]] std::span<const contract::Column> parameters() const override {
        return values_ == nullptr ? std::span<const contract::Column>() : values_->parameters();
    }
    [[nodiscard]] std::span<const contract::Column> columns() const override {
        return statement_->columns();
    }
    [[nodiscard]] contract::Result<std::unique_ptr<contract::Rows>> run(Values outer) override {
        if (values_ == nullptr) return statement_->run({});
        DLOG_TRY_ASSIGN(const auto values, select_values(outer));
        return statement_->run(values);
    }

  private:
    contract::Result<std::vector<std::optional<std::string>>> select_values(Values outer) {
        DLOG_TRY_ASSIGN(auto selected, values_->run(outer));
        const std::span columns = values_->columns();
        ResultRows rows(std::move(selected), columns);
        std::vector<std::optional<std::string>> values;
        // Read to the end, so that the SELECT has finished before the statement runs.
        for (int count = 0;; ++count, rows.step()) {
            DLOG_TRY_ASSIGN(const bool has_row, rows.has_row());
            if (!has_row && count == 1) return values;
            if (!has_row || count == 1) {
                return unexpected(no_syntax("EXECUTE takes one value for each parameter",
                                            "EXECUTE name (1, 'text')"));
            }
            for (std::size_t at = 0; at < columns.size(); ++at) {
                values.emplace_back();
                const contract::Values& column = rows.chunk().columns[at];
                if (column.is_null_at(rows.row())) continue;
                wire::Output output;
                append_text(output, columns[at], column, rows.row());
                values.back() = as_text(output.view());
            }
        }
    }

    const std::shared_ptr<contract::Statement> statement_;
    const std::unique_ptr<contract::Statement> values_;
};

/// A false positive only keeps the session from being suspended.
bool may_change_engine_settings(const SqlToken& first, std::string_view text) {
    if (first.is("set") || first.is("use") || first.is("pragma") || first.is("attach")) return true;
    const auto is_same_letter = [](char one, char small) { return (one | ' ') == small; };
    return !std::ranges::search(text, std::string_view("setseed"), is_same_letter).empty();
}

/// Matches CREATE [OR REPLACE] [LOCAL | GLOBAL] TEMP.
bool creates_temporary(SqlLexer lexer) {
    if (!lexer.next().is("create")) return false;
    SqlToken token = lexer.next();
    while (token.is("or") || token.is("replace") || token.is("local") || token.is("global")) {
        token = lexer.next();
    }
    return token.is("temp") || token.is("temporary");
}

}  // namespace

Backend::Done Backend::follow_settings() {
    const bool has_failed = session_->transaction() == contract::TransactionState::kFailed;
    if (has_failed || !client_.has_changed()) return {};
    detach_rows();
    client_.follow();
    const bool is_read_only = client_.setting(kReadOnlyDefault) == "on";
    if (std::exchange(is_read_only_by_default_, is_read_only) == is_read_only) return {};
    DLOG_TRY(run_text(*session_, "SET " + std::string(kReadOnlyDefault) +
                                     (is_read_only ? " = true" : " = false")));
    return {};
}

contract::Result<Backend::PreparedPtr> Backend::prepare(Turn& turn, std::string_view text,
                                                        std::span<const std::int32_t> types,
                                                        std::string_view command) {
    auto prepared = std::make_shared<Prepared>();
    prepared->text = text;
    text = prepared->text;
    prepared->declared_types.assign(types.begin(), types.end());
    prepared->command = command;
    std::vector<std::string> sql_types = types_in_prepare(command);
    std::ranges::transform(types, std::back_inserter(sql_types), parameter_type);
    prepared->made_us = contract::cluster_time_us();
    may_have_temporary_ = may_have_temporary_ || creates_temporary(SqlLexer(text));
    const SqlToken first = SqlLexer(text).next();
    if (first.kind == SqlToken::Kind::kEnd) return prepared;
    // Validate string literals here, because some statements never reach the engine, which would
    // check them.
    if (auto normal = normalize_sql(text); !normal)
        return contract::fail(sqlstate::kSyntaxError, std::move(normal).error());
    if (first.is("copy")) {
        DLOG_TRY_ASSIGN(prepared->copy, parse_copy(text));
        if (prepared->copy && prepared->copy->is_from_client) return prepared;
    }
    if (prepared->copy) {
        DLOG_TRY(prepare_copy(turn, *prepared, sql_types));
    } else {
        DLOG_TRY_ASSIGN(prepared->is_local, prepare_locally(turn, *prepared));
    }
    if (prepared->statement == nullptr) {
        has_engine_settings_ = has_engine_settings_ || may_change_engine_settings(first, text);
        detach_rows();
        DLOG_TRY_ASSIGN(prepared->statement, turn.session.prepare(text, sql_types));
    }
    // A cursor's parameters were bound when it was declared.
    if (prepared->fetch) return prepared;
    const std::span used = prepared->statement->parameters();
    for (std::size_t at = 0; at < std::max(used.size(), types.size()); ++at) {
        const bool is_said = at < types.size() && types[at] != kUnspecifiedOid;
        prepared->parameters.push_back(
            is_said ? types[at] : oid_of(at < used.size() ? used[at] : contract::Column()));
    }
    return prepared;
}

/// Prepares the query of a COPY TO STDOUT.
Backend::Done Backend::prepare_copy(Turn& turn, Prepared& prepared,
                                    std::span<const std::string> types) {
    detach_rows();
    const std::string selected = prepared.copy->select();
    auto statement = turn.session.prepare(selected, types);
    if (!statement) {
        contract::Error& error = statement.error();
        const std::string_view query = prepared.copy->query;
        if (selected != query) error.position = 0;
        if (error.position > 0) {
            const std::string_view text = prepared.text;
            error.position += count_characters({text.data(), query.data()});
        }
        return unexpected(std::move(error));
    }
    prepared.statement = *std::move(statement);
    return prepared.copy->format.check_columns(prepared.statement->columns());
}

/// Returns false if the statement needs the engine.
contract::Result<bool> Backend::prepare_locally(Turn& turn, Prepared& prepared) {
    const std::string_view text = prepared.text;
    SqlLexer lexer(text);
    const SqlToken first = lexer.next();
    DLOG_TRY_ASSIGN(prepared.statement, transaction_statement(text));
    if (prepared.statement != nullptr) return true;
    DLOG_TRY_ASSIGN(prepared.statement, node_.prepare(turn.session, first, text));
    // Statements that the node executes, such as LISTEN or GRANT, are transactional and may use the
    // engine, so they do not count as local.
    if (prepared.statement != nullptr) return false;
    if (first.is("declare")) {
        DLOG_TRY_ASSIGN(prepared.statement, declare_statement(turn, text));
    } else if (first.is("fetch") || first.is("move")) {
        DLOG_TRY(prepare_fetch(prepared));
    } else if (first.is("prepare")) {
        DLOG_TRY_ASSIGN(prepared.statement, prepare_statement(turn, text));
    } else if (first.is("execute")) {
        DLOG_TRY_ASSIGN(prepared.statement, execute_statement(turn, text));
        return false;
    } else if (first.is("set") || first.is("reset")) {
        prepared.statement = set_statement(text);
    } else if (first.is("discard")) {
        prepared.statement = discard_statement(text);
    } else if (first.is("show")) {
        prepared.statement = show_statement(text);
    } else if (first.is("deallocate") || first.is("close")) {
        prepared.statement = forget_statement(text);
    }
    return prepared.statement != nullptr;
}

/// DEALLOCATE and CLOSE.
std::shared_ptr<contract::Statement> Backend::forget_statement(std::string_view text) {
    SqlLexer lexer(text);
    const SqlToken verb = lexer.next();
    SqlToken token = lexer.next();
    if (token.is("prepare")) token = lexer.next();
    const bool is_all = token.is("all");
    const bool is_close = verb.is("close");
    const std::string_view tag = is_close ? (is_all ? "CLOSE CURSOR ALL" : "CLOSE CURSOR")
                                          : (is_all ? "DEALLOCATE ALL" : "DEALLOCATE");
    return quiet(tag, [this, is_close, is_all, name = token.value()]() -> Done {
        if (is_all && is_close) {
            portals_.clear();
        } else if (is_all) {
            statements_.clear();
        } else if ((is_close ? portals_.erase(name) : statements_.erase(name)) == 0) {
            return contract::fail(
                is_close ? sqlstate::kInvalidCursorName : sqlstate::kInvalidStatementName,
                (is_close ? "cursor \"" : "prepared statement \"") + name + "\" does not exist");
        }
        return {};
    });
}

/// PREPARE name [(type, ...)] AS statement
contract::Result<std::shared_ptr<contract::Statement>> Backend::prepare_statement(
    Turn& turn, std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const std::string name = lexer.next().value();
    SqlToken token = lexer.next();
    if (token.is_sign('(')) {
        (void)read_types(lexer);
        token = lexer.next();
    }
    const SqlToken start = lexer.next();
    const bool is_other = start.is("declare") || start.is("fetch") || start.is("prepare");
    if (!token.is("as") || start.kind == SqlToken::Kind::kEnd || is_other) {
        return unexpected(
            no_syntax("PREPARE requires a preparable statement", "PREPARE name AS SELECT ..."));
    }
    const std::string_view query(start.text.data(), text.data() + text.size());
    auto prepared = prepare(turn, query, {}, text);
    if (!prepared) {
        std::uint32_t& position = prepared.error().position;
        if (position > 0) position += count_characters({text.data(), query.data()});
        return unexpected(std::move(prepared).error());
    }
    if ((*prepared)->copy || (*prepared)->is_local) {
        return unexpected(no_syntax("only statements that read or write rows can be prepared", ""));
    }
    return quiet("PREPARE", [this, name, kept = *std::move(prepared)]() -> Done {
        DLOG_TRY(check_new_statement(name, kept->text.size() + kept->command.size()));
        statements_.emplace(name, std::make_shared<Prepared>(*kept));
        return {};
    });
}

/// EXECUTE name [(value, ...)]
contract::Result<std::shared_ptr<contract::Statement>> Backend::execute_statement(
    Turn& turn, std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const std::string name = lexer.next().value();
    const SqlToken open = lexer.next();
    SqlToken last = open;
    for (SqlToken next = open; next.kind != SqlToken::Kind::kEnd; next = lexer.next()) last = next;
    const bool has_values = open.kind != SqlToken::Kind::kEnd;
    if (has_values && (!open.is_sign('(') || !last.is_sign(')'))) {
        return unexpected(no_syntax("EXECUTE requires a name and values in parentheses",
                                    "EXECUTE name (1, 'text')"));
    }
    DLOG_TRY_ASSIGN(const PreparedPtr found, find_statement(turn, name));
    const Prepared& prepared = *found;
    // Nested EXECUTE could recurse without limit.
    const bool is_execute = dynamic_cast<ExecuteStatement*>(prepared.statement.get()) != nullptr;
    if (prepared.statement == nullptr || prepared.copy || prepared.fetch || is_execute) {
        return unexpected(
            no_syntax("prepared statement \"" + name + "\" cannot be run by EXECUTE", ""));
    }
    std::unique_ptr<contract::Statement> values;
    if (has_values) {
        const std::string_view list(open.text.data() + 1, last.text.data());
        detach_rows();
        auto selection = turn.session.prepare("SELECT " + std::string(list));
        if (!selection) {
            // The error position refers to generated SQL that the client has not seen.
            selection.error().position = 0;
            return unexpected(std::move(selection).error());
        }
        values = *std::move(selection);
    }
    return std::make_shared<ExecuteStatement>(prepared.statement, std::move(values));
}

}  // namespace dlog::backend
