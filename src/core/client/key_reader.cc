#include "client/key_reader.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/key_partition.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/compaction_strategy.h"
#include "client/record_time.h"
#include "protocol/error_code.h"
#include "schema/columns.h"

namespace dlog::client {

namespace {

constexpr std::string_view kGet = "get";
/// PostgreSQL's code for a column that does not exist.
constexpr std::string_view kNoColumn = sqlstate::kUndefinedColumn;

/// Formats the strings as a PostgreSQL array literal.
std::string array_text(const std::vector<std::string>& texts) {
    std::string array = "{";
    for (const std::string& text : texts) {
        if (array.size() > 1) array += ',';
        array += '"';
        for (const char c : text) {
            if (c == '"' || c == '\\') array += '\\';
            array += c;
        }
        array += '"';
    }
    return array + "}";
}

/// The result of one statement, up to ReadyForQuery.
struct KeyLookupResult {
    std::vector<KeyEntry> entries;
    std::optional<SqlFailure> failure;
    std::vector<std::string> warnings;
};

port::Task<Result<KeyLookupResult>> read_answer(SqlSession* session) {
    KeyLookupResult answer;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const SqlMessage message, co_await session->next());
        if (std::holds_alternative<SqlReady>(message)) co_return answer;
        if (const auto* const failure = std::get_if<SqlFailure>(&message)) {
            answer.failure = *failure;
        } else if (const auto* const notice = std::get_if<SqlNotice>(&message)) {
            if (answer.warnings.empty() || answer.warnings.back() != notice->message)
                answer.warnings.push_back(notice->message);
        } else if (const auto* const row = std::get_if<SqlRow>(&message)) {
            if (auto entry = entry_of(*row)) answer.entries.push_back(*std::move(entry));
        }
    }
}

/// In SQL, a declared column hides the record's column of the same name.
Result<void> check_column_names(const std::string& topic,
                                const std::vector<schema::Column>& columns) {
    for (const schema::Column& column : columns) {
        for (const char* name :
             {"_key", "_value", "_partition", "_offset", "_timestamp", "_error", "_rest"}) {
            if (!equal_ignoring_case(column.name, name)) continue;
            return unexpected(broker_error(
                protocol::ErrorCode::kInvalidRequest,
                topic + " declares the column " + name +
                    ", a name that key-value access needs: rename the column, or use SQL"));
        }
    }
    return {};
}

/// A cast of bytes to text would escape them.
std::string document_text_sql(const schema::Column& column) {
    const std::string name = in_quotes(column.name, '"');
    for (const char* type : {"blob", "bytea", "binary", "varbinary"}) {
        if (equal_ignoring_case(column.type, type)) return "convert_from(" + name + ", 'UTF8')";
    }
    return name + "::VARCHAR";
}

/// Returns the first part of the SELECT for key-value entries. `KeyReader::select` adds the rest.
port::Task<Result<std::string>> select_key_and_value(Cluster* cluster, std::string topic,
                                                     bool has_rows, Instant deadline) {
    if (!has_rows) {
        co_return "SELECT k, CASE WHEN is_split THEN error('the key ' || k || ' has records in "
                  "several partitions: run dlog topic repartition, and give all producers one "
                  "partitioner') ELSE v END AS v, ";
    }
    std::vector<std::string> names = {"model", "schema"};
    DLOG_CO_TRY_ASSIGN(SettingValues settings, co_await describe_table_settings(
                                                   *cluster, topic, std::move(names), deadline));
    const auto columns =
        schema::parse_columns(settings["schema"]).value_or(std::vector<schema::Column>());
    DLOG_CO_TRY(check_column_names(topic, columns));
    const auto document = std::ranges::find(columns, false, &schema::Column::is_key);
    if (settings["model"] != "document" || document == columns.end()) {
        co_return "SELECT _key AS k, dlog_row(_dlog_table, _rest) AS v, ";
    }
    // An unreadable document is NULL in SQL, but its key exists and has a version.
    co_return "SELECT _key AS k, coalesce(" + document_text_sql(*document) + ", 'null') AS v, ";
}

}  // namespace

Error error_of(const SqlFailure& failure) {
    using protocol::ErrorCode;
    const ErrorCode code = failure.sqlstate == sqlstate::kUndefinedTable
                               ? ErrorCode::kUnknownTopicOrPartition
                           : failure.sqlstate == sqlstate::kInsufficientPrivilege
                               ? ErrorCode::kTopicAuthorizationFailed
                               : ErrorCode::kInvalidRequest;
    const std::string hint = failure.hint.empty() ? "" : " (" + failure.hint + ")";
    return broker_error(code, failure.message + hint);
}

std::optional<KeyEntry> entry_of(const SqlRow& row) {
    if (row.values.size() != 4 || !row.values[0] || !row.values[1]) return std::nullopt;
    return KeyEntry{
        .key = std::string(*row.values[0]),
        .value = std::string(*row.values[1]),
        .version = Offset{parse_prefix<std::int64_t>(row.values[2].value_or(""), -1)},
        .timestamp = Timestamp{parse_prefix<std::int64_t>(row.values[3].value_or(""), -1)}};
}

port::Task<Result<std::vector<KeyEntry>>> KeyReader::get(std::vector<std::string> keys,
                                                         std::optional<Timestamp> as_of,
                                                         Instant deadline) {
    for (;;) {
        const bool is_new = session_ == nullptr;
        auto entries = co_await try_get(&keys, as_of, deadline);
        const bool is_late = !entries && entries.error().kind == ErrorKind::kTimedOut;
        if (entries || (is_new && !is_late)) co_return entries;
        // The broker may have closed the session, or the topic may have been recreated.
        session_.reset();
        if (is_late) co_return entries;
    }
}

port::Task<Result<std::vector<KeyEntry>>> KeyReader::try_get(const std::vector<std::string>* keys,
                                                             std::optional<Timestamp> as_of,
                                                             Instant deadline) {
    DLOG_CO_TRY(co_await prepare(deadline));
    if (keys->size() == 1 && !as_of) {
        DLOG_CO_TRY(co_await session_->execute_prepared(std::string(kGet), {keys->front()}));
    } else {
        DLOG_CO_TRY_ASSIGN(const std::string start,
                           co_await select_key_and_value(&cluster_, topic_, has_rows_, deadline));
        DLOG_CO_TRY(co_await session_->ask(
            start + select("_key IN (SELECT unnest($1::VARCHAR[]))", as_of), {array_text(*keys)}));
    }
    DLOG_CO_TRY_ASSIGN(KeyLookupResult answer, co_await read_answer(session_.get()));
    if (answer.failure) co_return unexpected(error_of(*answer.failure));
    warnings_ = std::move(answer.warnings);
    co_return std::move(answer.entries);
}

port::Task<Result<std::string>> KeyReader::scan_text(std::optional<Timestamp> as_of,
                                                     Instant deadline) {
    DLOG_CO_TRY(co_await prepare(deadline));
    DLOG_CO_TRY_ASSIGN(const std::string start,
                       co_await select_key_and_value(&cluster_, topic_, has_rows_, deadline));
    co_return start + select("starts_with(_key, $1)", as_of);
}

port::Task<Result<std::optional<std::int32_t>>> KeyReader::partition_of(std::string key,
                                                                        Instant deadline) {
    DLOG_CO_TRY(co_await prepare(deadline));
    if (!has_rows_) co_return std::nullopt;
    DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic, co_await cluster_.shape_of(topic_, deadline));
    co_return partition_for_key(as_bytes(key), static_cast<std::int32_t>(topic->partitions.size()));
}

/// Opens a session, and detects whether the topic has a PRIMARY KEY: only a topic without one
/// exposes the `_value` column.
port::Task<Result<void>> KeyReader::prepare(Instant deadline) {
    if (session_ != nullptr) co_return {};
    DLOG_CO_TRY_ASSIGN(auto session,
                       co_await open_sql_session(&cluster_, uses_record_time_, deadline,
                                                 cluster_.config().request_timeout));
    for (const bool has_rows : {false, true}) {
        has_rows_ = has_rows;
        DLOG_CO_TRY_ASSIGN(const std::string start,
                           co_await select_key_and_value(&cluster_, topic_, has_rows, deadline));
        DLOG_CO_TRY(co_await session->prepare(std::string(kGet),
                                              start + select("_key = $1", std::nullopt)));
        DLOG_CO_TRY_ASSIGN(const KeyLookupResult answer, co_await read_answer(session.get()));
        if (!answer.failure) break;
        if (has_rows || answer.failure->sqlstate != kNoColumn) {
            co_return unexpected(error_of(*answer.failure));
        }
    }
    if (!has_rows_) {
        std::vector<std::string> names = {"schema"};
        DLOG_CO_TRY_ASSIGN(
            SettingValues settings,
            co_await describe_table_settings(cluster_, topic_, std::move(names), deadline));
        if (const auto columns = schema::parse_columns(settings["schema"])) {
            DLOG_CO_TRY(check_column_names(topic_, *columns));
        }
        DLOG_CO_TRY_ASSIGN(const auto strategy,
                           co_await describe_strategy(cluster_, topic_, deadline));
        if (strategy.is_ranked()) {
            co_return unexpected(ranked_topic_error(
                topic_, "use `dlog table build`, or give it a schema with a PRIMARY KEY"));
        }
    }
    session_ = std::move(session);
    co_return {};
}

std::string KeyReader::select(std::string_view condition, std::optional<Timestamp> as_of) const {
    std::string from = " FROM " + in_quotes(topic_, '"') + " AS _dlog_table";
    if (as_of) {
        // The whole millisecond counts, so a time that was taken after a commit includes it.
        from +=
            " AT (TIMESTAMP => make_timestamptz(" + std::to_string(as_of->ms * 1000 + 999) + "))";
    }
    from.append(" WHERE ").append(condition);
    const std::string place = "_offset AS o, epoch_ms(_timestamp) AS ms";
    if (has_rows_) {
        // A record in the wrong partition has a `_key` too, but is not the value of that key.
        from += " AND NOT starts_with(coalesce(_error, ''), " +
                in_quotes(kWrongPartitionError, '\'') + ")";
        return place + from + " ORDER BY k";
    }
    const std::string newest = "SELECT DISTINCT ON (_key, _partition) _key AS k, _value AS v, " +
                               place + from + " ORDER BY _key, _partition, _offset DESC";
    // Records in different partitions have no order. A key found in several partitions is therefore
    // ambiguous, unless all but one of them end with an earlier tombstone.
    const std::string compared =
        "SELECT *, count(v) OVER w > 1 OR max(ms) FILTER (WHERE v IS NULL) OVER w >= ms AS "
        "is_split FROM (" +
        newest + ") WINDOW w AS (PARTITION BY k)";
    return "o, ms FROM (" + compared + ") AS entries WHERE entries.v IS NOT NULL ORDER BY k";
}

}  // namespace dlog::client
