#include "streaming/error_table.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/json_text.h"
#include "base/quotes.h"
#include "base/row_key.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/table.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "schema/live.h"
#include "streaming/live_originals.h"
#include "streaming/live_rows.h"

namespace dlog::duck {
namespace {

/// A batch has at most 1 MiB, and must also hold the progress of the refresh.
constexpr std::size_t kLiveRecordBytesMax = (std::size_t{1} << 20) - 8192;

std::vector<contract::Field> error_fields() {
    return {{.name = "source_topic", .type = "VARCHAR", .is_key = true},
            {.name = "source_partition", .type = "INTEGER", .is_key = true},
            {.name = "source_offset", .type = "BIGINT", .is_key = true},
            {.name = "sqlstate", .type = "VARCHAR"},
            {.name = "reason", .type = "VARCHAR"}};
}

contract::TopicPtr open_error_table(contract::Log& log, const contract::Topic& view) {
    const std::string name = schema::errors_topic_of(view.name);
    contract::TopicPtr table = value_or_raise(log.find(name));
    if (table == nullptr) {
        auto created =
            log.create({.name = name, .fields = error_fields(), .settings = ddl::keyed_settings()});
        if (!created && created.error().sqlstate != sqlstate::kDuplicateTable) {
            created.error().message = "cannot create " + ddl::quoted(name) +
                                      " for a failed record: " + created.error().message;
            raise(created.error());
        }
        log.forget_topics();
        table = value_or_raise(log.find(name));
    }
    if (table == nullptr || table->name != name || table->fields != error_fields() ||
        table->partition_count != 1 || !ddl::has_owner_of(view, *table))
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "cannot list a failed record, because " + ddl::quoted(name) + " is another table",
              "Drop or rename that table.");
    return table;
}

std::string error_key(const SourceRecord& record) {
    std::string key;
    append_key_column(key, record.topic, false);
    append_key_column(key, std::to_string(record.partition), true);
    append_key_column(key, std::to_string(record.offset), true);
    return key + ']';
}

std::string error_value(const SourceRecord& record, const std::string& state) {
    std::string value = R"({"source_topic":)";
    append_json_string(value, record.topic);
    value += R"(,"source_partition":)" + std::to_string(record.partition) + R"(,"source_offset":)" +
             std::to_string(record.offset) + R"(,"sqlstate":)";
    append_json_string(value, state);
    value += R"(,"reason":)";
    append_json_string(value, failure_reason(state));
    return value + '}';
}

std::size_t record_bytes(const contract::NewRecord& record) {
    const auto size = [](const std::optional<std::string>& text) {
        return text ? text->size() : 0;
    };
    std::size_t bytes = size(record.key) + size(record.value);
    // Each header also has two lengths.
    for (const auto& [name, value] : record.headers) bytes += name.size() + size(value) + 4;
    return bytes;
}

/// Returns a query for each input that has lost records. It selects the keys of their rows, and
/// whether the input has been replaced.
std::vector<std::string> outdated_error_queries(const std::string& table, const LivePlan& plan,
                                                const live::Progress& before,
                                                const live::Progress& after) {
    const auto starts = [](const std::vector<contract::OffsetRange>& cuts) {
        return joined(cuts, ",", [](const auto& cut) { return std::to_string(cut.first); });
    };
    std::vector<std::string> queries;
    for (const contract::TopicPtr& input : plan.inputs) {
        const std::string rows = " FROM public." + ddl::quoted(table) +
                                 " WHERE source_topic = " + in_quotes(input->name, '\'');
        const std::string start = starts(after.inputs.at(input->first_id()));
        if (!before.inputs.contains(input->first_id()))
            queries.push_back("SELECT _key, true" + rows);
        else if (starts(before.inputs.at(input->first_id())) != start)
            // The limit bounds the memory. The next deletion removes the rest.
            queries.push_back("SELECT _key, false" + rows + " AND source_offset < ([" + start +
                              "])[source_partition + 1] LIMIT 1000000");
    }
    return queries;
}

}  // namespace

std::set<std::string> skippable_inputs(const LivePlan& plan) {
    const bool has_final_rows = plan.is_continuous() || plan.definition.closes_windows();
    std::set<std::string> names;
    for (const contract::TopicPtr& input : plan.inputs)
        if (!has_final_rows || !input->is_keyed()) names.insert(input->name);
    return names;
}

void check_record_sizes(const std::vector<contract::NewRecord>& records) {
    for (const contract::NewRecord& record : records)
        if (record_bytes(record) > kLiveRecordBytesMax)
            raise(sqlstate::kProgramLimitExceeded,
                  "a row of the result does not fit into a record of 1 MiB",
                  "Select fewer or shorter values, for example with left(value, 1000).");
}

ResultCheck storable_rows_check(LiveSession& session, const LivePlan& plan) {
    auto types = session.types_of(*plan.rows);
    if (!types) return {};
    return {.types = *std::move(types), .run = [&session, &plan](duckdb::DataChunk& rows) {
                auto records = RowEncoder(plan).encode(session.context(), rows);
                if (plan.is_continuous()) restore_bytes(session.pinned(), plan, rows, records);
                check_record_sizes(records);
            }};
}

ErrorChanges error_changes(LiveSession& session, const contract::Topic& view, const LivePlan& plan,
                           const FailedRecords& failed, const live::Progress& before,
                           const live::Progress& after) {
    const std::string name = schema::errors_topic_of(view.name);
    std::vector<std::string> queries;
    if (before.errors > 0) queries = outdated_error_queries(name, plan, before, after);
    if (failed.empty() && (queries.empty() || !value_or_raise(session.log().find(name)))) return {};
    const contract::TopicPtr table = open_error_table(session.log(), view);
    session.pinned().pin(table, value_or_raise(session.log().ranges({&table, 1})).at(0));
    std::vector<std::string> keys;
    for (const auto& [record, state] : failed) keys.push_back(error_key(record));
    std::vector<RowImage> listed = session.look_up(table, {&keys, 1});
    std::ranges::sort(listed, {}, &RowImage::key);
    std::set<std::string> outdated;
    ErrorChanges changes;
    for (const std::string& query : queries) {
        const Collected rows = session.run(select_of(query));
        for (const duckdb::ColumnDataRow& row : rows->Rows()) {
            outdated.insert(duckdb::StringValue::Get(row.GetValue(0)));
            changes.growth -= row.GetValue(1).GetValue<bool>() ? 1 : 0;
        }
    }
    for (auto key = keys.begin(); const auto& [record, state] : failed) {
        if (outdated.erase(*key) > 0 ||
            !std::ranges::binary_search(listed, *key, {}, &RowImage::key)) {
            changes.records.push_back(
                {.topic = table, .key = *key, .value = error_value(record, state)});
            ++changes.growth;
        }
        ++key;
    }
    for (const std::string& key : outdated) changes.records.push_back({.topic = table, .key = key});
    return changes;
}

}  // namespace dlog::duck
