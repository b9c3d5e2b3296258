#include "pgcatalog/engine/namespaces/bound_statement.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "duck/errors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"

namespace dlog::duck {
namespace {

using contract::Result;

/// Keeps a statement alive while its rows are read, even if it has been replaced.
class RowsOfRebound final : public contract::Rows {
  public:
    RowsOfRebound(std::shared_ptr<contract::Statement> statement,
                  std::unique_ptr<contract::Rows> rows)
        : statement_(std::move(statement)), rows_(std::move(rows)) {}
    Result<const contract::Chunk*> next() override { return rows_->next(); }
    std::uint64_t affected() const override { return rows_->affected(); }
    const contract::Pause* pause() const override { return rows_->pause(); }

  private:
    const std::shared_ptr<contract::Statement> statement_;
    const std::unique_ptr<contract::Rows> rows_;
};

class BoundStatement final : public contract::Statement {
  public:
    BoundStatement(duckdb::ClientContext& context, ClientSql sql, BindingHooks hooks,
                   std::shared_ptr<contract::Statement> statement)
        : context_(context),
          sql_(std::move(sql)),
          hooks_(std::move(hooks)),
          first_(std::move(statement)),
          current_(first_) {}

    Result<void> bind() {
        try {
            if (sql_.names->is_current()) return {};
        } catch (const std::exception& thrown) {
            return failure(error_from(duckdb::ErrorData(thrown), {}));
        }
        ClientSql sql = sql_;
        sql.names = std::make_shared<ClientNames>(context_, hooks_.expect_no_failure);
        DLOG_TRY_ASSIGN(auto prepared, hooks_.prepare(sql));
        const auto is_same = [](const contract::Column& one, const contract::Column& other) {
            return one.name == other.name && one.type == other.type && one.is_list == other.is_list;
        };
        // PostgreSQL's exact message: drivers match it and prepare the statement again.
        if (!std::ranges::equal(columns(), prepared->columns(), is_same))
            return failure({.sqlstate = sqlstate::kFeatureNotSupported,
                            .message = "cached plan must not change result type",
                            .hint = "Prepare the statement again."});
        current_ = std::move(prepared);
        sql_ = std::move(sql);
        return {};
    }

    std::string_view tag() const override { return current_->tag(); }
    std::span<const contract::Column> parameters() const override { return first_->parameters(); }
    std::span<const contract::Column> columns() const override { return first_->columns(); }

    Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        DLOG_TRY(bind());
        return owning(current_->run(values));
    }
    Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override {
        DLOG_TRY(bind());
        return owning(current_->run_as_file(format, values));
    }

  private:
    std::unexpected<contract::Error> failure(contract::Error error) const {
        hooks_.note_failure();
        return std::unexpected(std::move(error));
    }

    Result<std::unique_ptr<contract::Rows>> owning(Result<std::unique_ptr<contract::Rows>> rows) {
        if (!rows || current_ == first_) return rows;
        return std::make_unique<RowsOfRebound>(current_, *std::move(rows));
    }

    duckdb::ClientContext& context_;
    ClientSql sql_;
    const BindingHooks hooks_;
    /// Owns the descriptions that the caller has received.
    const std::shared_ptr<contract::Statement> first_;
    std::shared_ptr<contract::Statement> current_;
};

}  // namespace

Result<std::unique_ptr<contract::Statement>> prepare_bound(duckdb::ClientContext& context,
                                                           ClientSql sql, BindingHooks hooks) {
    if (starts_with_keywords(sql.text, {"show"}) &&
        trim(lower_ascii(evenly_spaced(sql.text)), " ;") == "show tables") {
        // DuckDB lists topic names, which start with the name of a created database.
        const std::string prefix = names::database_topic(SessionScope(context).database);
        if (!prefix.empty())
            return hooks.prepare({"SELECT regexp_replace(name, '^' || regexp_escape(" +
                                  in_quotes(prefix, '\'') +
                                  "), '') AS name FROM (SHOW TABLES) ORDER BY 1"});
    }
    sql.names = std::make_shared<ClientNames>(context, hooks.expect_no_failure);
    DLOG_TRY_ASSIGN(auto statement, hooks.prepare(sql));
    if (sql.names->is_empty()) return statement;
    return std::make_unique<BoundStatement>(context, std::move(sql), std::move(hooks),
                                            std::move(statement));
}

}  // namespace dlog::duck
