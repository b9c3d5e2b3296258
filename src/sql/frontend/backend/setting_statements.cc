// SET, RESET, SHOW and DISCARD.
#include <utility>

#include "backend/backend.h"
#include "backend/local_statement.h"
#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "pgtypes/setting_facts.h"

namespace dlog::backend {

namespace {

/// Parses a setting name, which may be dotted or use special syntax such as TIME ZONE.
std::string take_name(SqlLexer& lexer) {
    const SqlToken first = lexer.next();
    const SqlToken second = SqlLexer(lexer).next();
    const auto skip = [&](int count, const char* name) {
        while (count-- > 0) (void)lexer.next();
        return name;
    };
    if (first.is("time") && second.is("zone")) return skip(1, "timezone");
    if (first.is("xml") && second.is("option")) return skip(1, "xmloption");
    if (first.is("transaction")) return skip(2, "transaction_isolation");
    if (first.is("names")) return "client_encoding";
    if (first.is("schema")) return "search_path";
    // Treated as `role`, because neither setting can switch the session's user.
    if (first.is("authorization")) return "role";
    if (first.is("session") && second.is("authorization")) return skip(1, "role");
    std::string name = lower_ascii(first.value());
    while (SqlLexer(lexer).next().is_sign('.')) {
        (void)lexer.next();
        name += '.' + lower_ascii(lexer.next().value());
    }
    return name;
}

/// Other names go to the engine, which has its own settings and SHOW for tables.
bool is_setting(const std::string& name) {
    return name.contains('.') || pgtypes::find_setting(name) != nullptr;
}

/// Parses the comma-separated values after SET x TO. Returns nullopt for DEFAULT.
std::optional<std::string> take_value(SqlLexer& lexer, std::string_view name) {
    SqlToken token = lexer.next();
    if (token.is("to") || token.is_sign('=')) token = lexer.next();
    if (token.is("default") || (name == "timezone" && token.is("local"))) return std::nullopt;
    if (name == "timezone" && token.is("interval")) return "INTERVAL " + lexer.next().value();
    std::string value;
    for (; token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        if (token.is_sign(',')) {
            value += ", ";
        } else if (token.kind == SqlToken::Kind::kName && name == "search_path") {
            value += token.text;
        } else if (token.kind == SqlToken::Kind::kString && name == "search_path" &&
                   token.value().find_first_of(",\"") == std::string::npos) {
            value += '"' + token.value() + '"';  // A string keeps its case.
        } else {
            value += token.value();
        }
    }
    return value;
}

/// Lists the session's temporary tables, views and sequences, for dropping them.
constexpr std::string_view kDropsOfTemporary = R"(
    SELECT 'VIEW', view_name FROM duckdb_views() WHERE temporary AND NOT internal UNION ALL
    SELECT 'TABLE', table_name FROM duckdb_tables() WHERE temporary UNION ALL
    SELECT 'SEQUENCE', sequence_name FROM duckdb_sequences() WHERE temporary)";

}  // namespace

std::shared_ptr<contract::Statement> Backend::set_statement(std::string_view text) {
    SqlLexer lexer(text);
    const bool is_reset = lexer.next().is("reset");
    const SqlToken scope = SqlLexer(lexer).next();
    if (is_reset && scope.is("all")) return quiet("RESET", [this] { return reset_settings(); });
    const bool is_local = scope.is("local");
    if (scope.is("session") || is_local) (void)lexer.next();
    std::string name = take_name(lexer);
    may_have_as_of_ = may_have_as_of_ || name == "as_of";
    if (!is_setting(name)) return nullptr;
    auto value = is_reset ? std::nullopt : take_value(lexer, name);
    return quiet(is_reset ? "RESET" : "SET",
                 [this, is_local, name = std::move(name), value = std::move(value)]() -> Done {
                     DLOG_TRY(expect_no_failure());
                     if (is_mode(name)) return set_mode(name, value);
                     if (!value) return client_.reset(name, is_local);
                     DLOG_TRY(client_.set(name, *value, is_local));
                     return {};
                 });
}

std::shared_ptr<contract::Statement> Backend::show_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    if (SqlLexer(lexer).next().is("all")) {
        (void)lexer.next();
        if (lexer.next().kind != SqlToken::Kind::kEnd) return nullptr;
        const std::vector<std::string> columns = {"name", "setting", "description"};
        return std::make_shared<LocalStatement>(
            "SHOW", columns,
            [this](LocalStatement::Values /*values*/) -> contract::Result<LocalStatement::Table> {
                LocalStatement::Table table;
                for (const contract::Setting& row : client_.settings()) {
                    table.push_back({row.name, *client_.setting(row.name), row.category});
                }
                return table;
            });
    }
    const std::string name = take_name(lexer);
    if (!is_setting(name)) return nullptr;
    const pgtypes::SettingInfo* const facts = pgtypes::find_setting(name);
    return std::make_shared<LocalStatement>(
        "SHOW", std::vector{facts != nullptr ? std::string(facts->name) : name},
        [this, name](LocalStatement::Values /*values*/) -> contract::Result<LocalStatement::Table> {
            DLOG_TRY(expect_no_failure());
            const auto value = client_.setting(name);
            if (!value) return unexpected(wire::no_such_setting(name));
            return LocalStatement::Table{{*value}};
        });
}

std::shared_ptr<contract::Statement> Backend::discard_statement(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    const SqlToken what = lexer.next();
    // There is no plan cache: statements are planned on every execution.
    if (what.is("plans")) return quiet("DISCARD PLANS", [] { return Done(); });
    if (what.is("sequences")) {
        return quiet("DISCARD SEQUENCES", [this] {
            session_->restore({});
            return Done();
        });
    }
    if (what.is("temp") || what.is("temporary")) {
        return quiet("DISCARD TEMP", [this] { return drop_temporary(); });
    }
    if (!what.is("all")) return nullptr;
    return quiet("DISCARD ALL", [this]() -> Done {
        if (session_->transaction() != contract::TransactionState::kNone) {
            return contract::fail(sqlstate::kActiveSqlTransaction,
                                  "DISCARD ALL cannot run inside a transaction block");
        }
        statements_.clear();
        portals_.clear();
        session_->restore({});
        DLOG_TRY(reset_settings());
        DLOG_TRY(follow_settings());
        return drop_temporary();
    });
}

Backend::Done Backend::reset_settings() {
    // The engine keeps this setting. A pool's next user of the connection would read the past.
    if (may_have_as_of_) {
        detach_rows();
        DLOG_TRY(run_text(*session_, "RESET as_of"));
    }
    client_.reset_all();
    return {};
}

Backend::Done Backend::drop_temporary() {
    // Connection pools send DISCARD on every release, and few sessions have temporary objects.
    if (!may_have_temporary_) return {};
    detach_rows();
    DLOG_TRY_ASSIGN(const auto listing, session_->prepare(kDropsOfTemporary));
    DLOG_TRY_ASSIGN(auto listed, listing->run({}));
    std::vector<std::string> drops;
    for (ResultRows rows(std::move(listed), listing->columns());; rows.step()) {
        DLOG_TRY_ASSIGN(const bool has_row, rows.has_row());
        if (!has_row) break;
        const auto text_at = [&](std::size_t column) {
            return rows.chunk().columns[column].at<std::string_view>(rows.row());
        };
        drops.push_back("DROP " + std::string(text_at(0)) + " IF EXISTS temp." +
                        in_quotes(text_at(1), '"') + " CASCADE");
    }
    for (const std::string& drop : drops) DLOG_TRY(run_text(*session_, drop));
    // A ROLLBACK would restore the dropped objects.
    may_have_temporary_ = session_->transaction() != contract::TransactionState::kNone;
    return {};
}

}  // namespace dlog::backend
