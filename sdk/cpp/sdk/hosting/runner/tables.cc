#include "sdk/hosting/runner/tables.h"

#include <utility>
#include <variant>

#include "base/joined.h"
#include "base/key_partition.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/key_reader.h"

namespace dlog::hosting {

namespace {

/// Returns an element of a PostgreSQL array in text format.
std::string array_element(const std::string& text) {
    std::string element = "\"";
    for (const char c : text) element.append(c == '"' || c == '\\' ? 1 : 0, '\\').push_back(c);
    return element + '"';
}

std::string shard_source(const std::string& table, std::int32_t shard) {
    return " FROM " + in_quotes(table, '"') + " WHERE _partition = " + std::to_string(shard);
}

client::Error malformed_row() {
    return {.kind = client::ErrorKind::kBadResponse, .detail = "a row lacks a column"};
}

}  // namespace

port::Task<client::Result<std::vector<SqlTables::Values>>> SqlTables::query(std::string text,
                                                                            Values parameters) {
    for (;;) {
        const bool is_new = session_ == nullptr;
        auto found = co_await try_query(text, parameters);
        if (found || cluster_.is_closed()) co_return found;
        session_.reset();
        prepared_.clear();
        if (is_new || found.error().kind == client::ErrorKind::kTimedOut) co_return found;
    }
}

port::Task<client::Result<std::vector<SqlTables::Values>>> SqlTables::try_query(std::string text,
                                                                                Values parameters) {
    if (session_ == nullptr) {
        DLOG_CO_TRY_ASSIGN(session_,
                           co_await client::SqlSession::open(&cluster_, cluster_.default_deadline(),
                                                             cluster_.config().request_timeout));
    }
    if (cluster_.is_closed()) co_return unexpected(client::Error());
    if (parameters.empty()) {
        DLOG_CO_TRY(co_await session_->ask(std::move(text)));
        co_return co_await read_response();
    }
    const auto [statement, is_new] =
        prepared_.try_emplace(text, "actor_" + std::to_string(prepared_.size()));
    if (is_new) {
        DLOG_CO_TRY(co_await session_->prepare(statement->second, text));
        DLOG_CO_TRY(co_await read_response());
    }
    DLOG_CO_TRY(co_await session_->execute_prepared(statement->second, std::move(parameters)));
    co_return co_await read_response();
}

port::Task<client::Result<std::vector<SqlTables::Values>>> SqlTables::read_response() {
    std::vector<Values> found;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await session_->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return found;
        if (const auto* const row = std::get_if<client::SqlRow>(&message))
            found.emplace_back(row->values.begin(), row->values.end());
        if (const auto* const failure = std::get_if<client::SqlFailure>(&message)) {
            client::Error error = client::error_of(*failure);
            // These are conflicts with concurrent DDL or transactions, and unknown outcomes.
            if (failure->sqlstate.starts_with("40") || failure->sqlstate.starts_with("08") ||
                failure->sqlstate == sqlstate::kDuplicateTable ||
                failure->sqlstate == sqlstate::kDuplicateColumn) {
                error.code = protocol::ErrorCode::kConcurrentTransactions;
            }
            co_return unexpected(std::move(error));
        }
    }
}

port::Task<client::Result<Rows>> SqlTables::rows(std::string table, std::vector<std::string> keys) {
    const bool is_one = keys.size() == 1;
    const std::string text =
        "SELECT _key, _offset, dlog_row(_dlog_table, _rest), _error FROM " + in_quotes(table, '"') +
        " AS _dlog_table WHERE _key " + (is_one ? "= $1" : "IN (SELECT unnest($1::VARCHAR[]))") +
        " AND NOT starts_with(coalesce(_error, ''), " + in_quotes(kWrongPartitionError, '\'') + ")";
    Values parameters(1, is_one ? keys[0] : '{' + joined(keys, ",", array_element) + '}');
    DLOG_CO_TRY_ASSIGN(auto found, co_await query(text, std::move(parameters)));
    Rows by_key;
    for (Values& row : found) {
        if (row.size() != 4 || !row[0] || !row[1]) co_return unexpected(malformed_row());
        by_key[*row[0]] = {parse_prefix<std::int64_t>(*row[1]), std::move(row[2]).value_or(""),
                           std::move(row[3])};
    }
    co_return by_key;
}

port::Task<client::Result<DueKeys>> SqlTables::due(std::string table, std::int32_t shard,
                                                   std::size_t limit) {
    const std::string text = "SELECT _key, actor_due" + shard_source(table, shard) +
                             " AND _error IS NULL AND actor_due IS NOT NULL ORDER BY 2 LIMIT " +
                             std::to_string(limit);
    DLOG_CO_TRY_ASSIGN(const auto found, co_await query(text));
    DueKeys keys;
    for (const Values& row : found) {
        if (row.size() != 2 || !row[0] || !row[1]) co_return unexpected(malformed_row());
        keys.emplace_back(*row[0], parse_prefix<std::int64_t>(*row[1]));
    }
    co_return keys;
}

port::Task<client::Result<bool>> SqlTables::has_had_host(std::string table, std::int32_t shard) {
    const std::string text =
        "SELECT 1" + shard_source(table, shard) + " AND actor_version IS NOT NULL LIMIT 1";
    DLOG_CO_TRY_ASSIGN(const auto found, co_await query(text));
    co_return !found.empty();
}

void SqlTables::close() {
    if (session_ != nullptr) session_->close();
}

}  // namespace dlog::hosting
