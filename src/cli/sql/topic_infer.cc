#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/first_value.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/sql/handlers.h"
#include "client/admin/admin.h"
#include "client/key_reader.h"
#include "client/sql_session.h"
#include "contract/import_command.h"
#include "schema/columns.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kSampleBytesMax = 32 << 20;
constexpr std::size_t kSampleChunkBytes = 256 << 10;

/// The newest values of a topic.
struct ValueSample {
    std::string lines;  ///< the JSON objects, one per line, oldest first
    std::size_t object_count = 0;
    std::size_t other_count = 0;
};

/// Returns a subquery of the newest records. It has the column `is_object`.
std::string sampled_records(std::string_view topic, std::string_view column) {
    return "(SELECT *, jsonb_typeof(TRY_CAST(_value AS JSONB)) = 'object' AS is_object FROM "
           "(SELECT " +
           std::string(column) + ", _value FROM " + in_quotes(topic, '"') +
           " WHERE _value IS NOT NULL ORDER BY _timestamp DESC, _offset DESC LIMIT 10000))";
}

port::Task<client::Result<void>> watch_rows(client::SqlSession* sql, RowWatcher watcher) {
    DLOG_CO_TRY_ASSIGN(const auto failure, co_await read_rows(sql, std::move(watcher)));
    if (failure) co_return unexpected(client::error_of(*failure));
    co_return {};
}

port::Task<client::Result<ValueSample>> sample_values(client::SqlSession* sql, std::string topic) {
    ValueSample sample;
    std::vector<std::string> objects;
    std::size_t bytes = 0;
    DLOG_CO_TRY(co_await sql->ask("SELECT CASE WHEN is_object THEN _value END FROM " +
                                  sampled_records(topic, "_timestamp, _offset") +
                                  " ORDER BY _timestamp DESC, _offset DESC"));
    const auto add = [&](const client::SqlRow& row) {
        if (bytes > kSampleBytesMax) return;
        if (const auto& object = row.values.at(0))
            bytes += objects.emplace_back(*object).size();
        else
            ++sample.other_count;
    };
    DLOG_CO_TRY(co_await watch_rows(sql, add));
    sample.object_count = objects.size();
    for (; !objects.empty(); objects.pop_back()) {
        // In valid JSON, a line break is always whitespace.
        std::ranges::replace(objects.back(), '\n', ' ');
        sample.lines += objects.back() + '\n';
    }
    co_return sample;
}

/// Returns the columns that `dlog topic import` would create for the lines, each with its JSON
/// member in `member_clause`. A record's date must be in ISO 8601 to be read as one.
port::Task<client::Result<std::vector<schema::Column>>> infer_columns(client::SqlSession* sql,
                                                                      std::string topic,
                                                                      std::string_view lines) {
    const contract::ImportCommand command{.table = in_quotes(topic, '"'),
                                          .format = contract::ImportFormat::kJson,
                                          .create = contract::ImportCommand::Create::kAlways,
                                          .is_dry_run = true,
                                          .keeps_rejects = true,
                                          .sample_rows = 0,
                                          .date_order = contract::DateOrder::kIso};
    DLOG_CO_TRY(co_await sql->ask(command.text()));
    DLOG_CO_TRY_ASSIGN(const client::SqlMessage first, co_await sql->next());
    if (const auto* const failure = std::get_if<client::SqlFailure>(&first))
        co_return unexpected(client::error_of(*failure));
    for (std::size_t at = 0; at < lines.size(); at += kSampleChunkBytes)
        DLOG_CO_TRY(co_await sql->copy_data(lines.substr(at, kSampleChunkBytes)));
    DLOG_CO_TRY(co_await sql->copy_done());
    std::vector<schema::Column> columns;
    const auto add = [&](const client::SqlRow& row) {
        columns.push_back({.name = std::string(row.values.at(0).value_or("")),
                           .type = std::string(row.values.at(1).value_or("")),
                           .member_clause = std::string(row.values.at(2).value_or(""))});
    };
    DLOG_CO_TRY(co_await watch_rows(sql, add));
    DLOG_CO_TRY(co_await sql->ask("SELECT name, type, name_in_file FROM import_columns()"));
    DLOG_CO_TRY(co_await watch_rows(sql, add));
    co_return columns;
}

/// Adds the column, unless another reads its JSON member or was dropped.
void add_member(schema::Schema& declared, const schema::Column& inferred) {
    const std::string& member = inferred.member_clause;
    if (member.empty()) {
        static_cast<void>(
            tell(kOk, "the field with an empty name gets no column: read it from _value"));
        return;
    }
    if (std::ranges::any_of(declared.dropped, [&](const auto& id) { return id.second == member; }))
        return;
    for (const schema::Column& column : declared.columns) {
        if (!equal_ignoring_case(column.member(), member)) continue;
        if (column.member() == member) return;
        static_cast<void>(tell(kOk, "the field " + member +
                                        " gets no column, because it differs from " +
                                        column.member() + " only in case: read it from _value"));
        return;
    }
    std::string name = inferred.name;
    const auto has_name = [&](const schema::Column& one) {
        return equal_ignoring_case(one.name, name);
    };
    for (int suffix = 1; std::ranges::any_of(declared.columns, has_name); ++suffix)
        name = member + '_' + std::to_string(suffix);
    declared.columns.push_back(
        {.name = name, .type = inferred.type, .member_clause = name == member ? "" : member});
}

port::Task<client::Result<schema::Schema>> declared_schema(Session* session, std::string topic) {
    DLOG_CO_TRY_ASSIGN(
        const auto settings,
        co_await client::describe_settings(session->cluster, {.name = topic}, session->deadline()));
    const auto setting = std::ranges::find(settings, schema::kSetting, &client::Setting::name);
    if (setting == settings.end() || setting->value.value_or("").empty())
        co_return schema::Schema();
    auto declared = schema::parse_schema(*setting->value);
    if (declared && !schema::has_key(declared->columns)) co_return *std::move(declared);
    co_return client::refused(
        declared ? topic +
                       " has a primary key, so its columns cannot be inferred: use "
                       "ALTER TABLE ... ADD COLUMN"
                 : declared.error());
}

/// Sets the schema, and warns about sampled values that do not fit it, such as a declared type.
port::Task<client::Result<void>> apply_schema(Session* session, client::SqlSession* sql,
                                              std::string topic, std::string text) {
    std::vector<client::SettingChange> changes;
    changes.push_back({.name = std::string(schema::kSetting), .value = std::move(text)});
    DLOG_CO_TRY(co_await client::alter_settings(session->cluster, {.name = topic},
                                                std::move(changes), false, session->deadline()));
    DLOG_CO_TRY_ASSIGN(
        const auto warning,
        co_await first_value(sql,
                             "SELECT 'a column is NULL in ' || count(*) || ' of the sampled "
                             "records, and _error says why, as in ' || min(_error) FROM " +
                                 sampled_records(topic, "_error") +
                                 " WHERE is_object AND _error IS NOT NULL"));
    if (warning) static_cast<void>(tell(kOk, *warning));
    co_return {};
}

port::Task<client::Result<void>> infer_schema(Session* session, std::string topic,
                                              bool is_applied) {
    DLOG_CO_TRY_ASSIGN(schema::Schema declared, co_await declared_schema(session, topic));
    DLOG_CO_TRY_ASSIGN(const auto sql,
                       co_await client::SqlSession::open(&session->cluster, session->deadline(),
                                                         session->statement_timeout));
    DLOG_CO_TRY_ASSIGN(const ValueSample sample, co_await sample_values(sql.get(), topic));
    if (sample.object_count == 0) {
        co_return client::refused(topic + " has no records whose values are JSON objects");
    }
    if (sample.other_count > 0) {
        static_cast<void>(tell(
            kOk, "the value is not a JSON object in " + std::to_string(sample.other_count) +
                     " of " + plural(sample.other_count + sample.object_count, "sampled record") +
                     ", whose columns will be NULL\n  to load a JSON array or another file, use "
                     "`dlog topic import`"));
    }
    DLOG_CO_TRY_ASSIGN(const auto columns, co_await infer_columns(sql.get(), topic, sample.lines));
    // Read it again, so that a change during the inference is not undone.
    DLOG_CO_TRY_ASSIGN(declared, co_await declared_schema(session, topic));
    for (const schema::Column& column : columns) add_member(declared, column);
    const std::string text = schema::schema_text(declared);
    static_cast<void>(write_out(text + "\n"));
    if (is_applied) co_return co_await apply_schema(session, sql.get(), topic, text);
    std::fputs("  declare them with --apply, or with `dlog topic alter TOPIC --config schema=…`\n",
               stderr);
    co_return {};
}

port::Task<int> infer(Session& session, std::string topic, bool is_applied) {
    const auto done = co_await infer_schema(&session, std::move(topic), is_applied);
    co_return done ? kOk : tell(done.error());
}

}  // namespace

int topic_infer(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return infer(session, invocation.arguments.at(0), invocation.is_on("apply"));
    });
}

}  // namespace dlog::cli
