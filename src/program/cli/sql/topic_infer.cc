#include "cli/sql/topic_infer.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/sql/results.h"
#include "client/admin/admin.h"
#include "client/sql_session.h"
#include "schema/columns.h"

namespace dlog::cli {

namespace {

constexpr std::string_view kSampleSize = "10000";

/// Builds a query that lists each JSON field of the newest records, with a type that fits all its
/// values. Nested fields stay JSON. Numbers get the first type that preserves all their digits.
std::string question(std::string_view topic) {
    return "WITH documents AS (SELECT TRY_CAST(_value AS JSONB) AS document FROM (SELECT _value "
           "FROM " +
           in_quotes(topic, '"') + " ORDER BY _timestamp DESC LIMIT " + std::string(kSampleSize) +
           R"sql()),
        members AS (
            SELECT jsonb_each(document) AS m FROM documents
            WHERE jsonb_typeof(document) = 'object'),
        typed AS (
            SELECT m.key AS name, nullif(jsonb_typeof(m.value), 'null') AS kind,
                CASE WHEN kind = 'number' THEN m.value::TEXT END AS digits
            FROM members),
        summaries AS (
            SELECT name, min(kind) AS kind, min(kind) <> max(kind) AS is_mixed,
                max(length(ltrim(split_part(digits, '.', 1), '-'))) AS whole,
                max(length(split_part(digits, '.', 2))) AS decimals,
                count(TRY_CAST(digits AS BIGINT)) = count(digits) AS fits_bigint,
                count_if(to_jsonb(TRY_CAST(digits AS DOUBLE)) = digits::JSONB) = count(digits)
                    AS fits_double
            FROM typed GROUP BY name)
        SELECT name, CASE
            WHEN is_mixed OR kind IN ('array', 'object') THEN 'JSON'
            WHEN kind IS NULL OR kind = 'string' THEN 'VARCHAR'
            WHEN kind = 'boolean' THEN 'BOOLEAN'
            WHEN decimals = 0 AND fits_bigint THEN 'BIGINT'
            WHEN decimals = 0 AND whole <= 38 THEN 'HUGEINT'
            WHEN fits_double THEN 'DOUBLE'
            WHEN whole + decimals <= 38
                THEN 'DECIMAL(38,' || greatest(decimals, least(18, 38 - whole)) || ')'
            ELSE 'JSON' END
        FROM summaries ORDER BY name)sql";
}

struct Found {
    std::vector<schema::Column> columns;
    bool has_failed = false;
};

port::Task<client::Result<Found>> find_columns(client::SqlSession* sql, std::string topic) {
    const std::string text = question(topic);
    DLOG_CO_TRY(co_await sql->ask(text));
    Found found;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await sql->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return found;
        if (const auto* const failure = std::get_if<client::SqlFailure>(&message)) {
            // The query's only column, `_value`, is absent from such a table.
            if (failure->sqlstate == sqlstate::kUndefinedColumn) {
                static_cast<void>(tell(kFailed, topic +
                                                    " has a primary key, so its columns cannot "
                                                    "be inferred: use ALTER TABLE ... ADD COLUMN"));
            } else {
                std::fputs(failure_text(*failure, "").c_str(), stderr);
            }
            found.has_failed = true;
        }
        const auto* const row = std::get_if<client::SqlRow>(&message);
        if (row == nullptr || row->values.size() < 2 || !row->values[0]) continue;
        found.columns.push_back({.name = std::string(*row->values[0]),
                                 .type = std::string(row->values[1].value_or("VARCHAR"))});
    }
}

bool records_column_changes(const client::Setting& setting) {
    return setting.name == schema::kSetting && setting.value &&
           schema::has_member_clauses(*setting.value);
}

port::Task<int> infer(Session& session, std::string topic, bool is_applied) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    const auto found = co_await find_columns(sql->get(), topic);
    if (!found) co_return tell(found.error());
    if (found->has_failed) co_return kFailed;
    if (found->columns.empty()) {
        co_return tell(kFailed, topic + " has no records whose values are JSON objects");
    }
    const std::string text = schema::columns_text(found->columns);
    static_cast<void>(write_out(text + "\n"));
    if (!is_applied) {
        std::fputs(
            "  declare them with --apply, or with `dlog topic alter TOPIC --config schema=…`\n",
            stderr);
        co_return kOk;
    }
    const auto settings =
        co_await client::describe_settings(session.cluster, {.name = topic}, session.deadline());
    if (!settings) co_return tell(settings.error());
    if (std::ranges::any_of(*settings, records_column_changes)) {
        co_return tell(kFailed, "--apply would undo the renames and drops of columns in " + topic +
                                    ": use ALTER TABLE ... ADD COLUMN");
    }
    std::vector<client::SettingChange> changes;
    changes.push_back({.name = std::string(schema::kSetting), .value = text});
    const auto changed = co_await client::alter_settings(
        session.cluster, {.kind = client::ConfigTarget::Kind::kTopic, .name = std::move(topic)},
        std::move(changes), false, session.deadline());
    co_return changed ? kOk : tell(changed.error());
}

}  // namespace

int topic_infer(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return infer(session, invocation.arguments.at(0), invocation.is_on("apply"));
    });
}

}  // namespace dlog::cli
