#include "iceberg/table.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hex.h"
#include "base/json.h"

namespace dlog::iceberg {
namespace {

using std::to_string;

std::string uuid_of(std::string digits) {
    std::erase_if(digits, [](char c) { return hex_value(c) < 0; });
    digits.resize(32, '0');
    for (const std::size_t place : {20U, 16U, 12U, 8U}) digits.insert(place, "-");
    return digits;
}

std::string snapshot_json(const Snapshot& snapshot) {
    const std::string id = to_string(snapshot.id);
    const auto count = [](std::int64_t number) { return json_string(to_string(number)); };
    const std::string summary = json_object({{"operation", json_string(snapshot.operation)},
                                             {"added-records", count(snapshot.added.rows)},
                                             {"added-data-files", count(snapshot.added.files)},
                                             {"deleted-records", count(snapshot.deleted.rows)},
                                             {"deleted-data-files", count(snapshot.deleted.files)},
                                             {"total-records", count(snapshot.totals.rows)},
                                             {"total-data-files", count(snapshot.totals.files)},
                                             {"total-files-size", count(snapshot.totals.bytes)},
                                             {"total-delete-files", count(0)},
                                             {kEndOffsets, json_string(snapshot.end_offsets)}});
    std::string json = json_object({{"snapshot-id", id},
                                    {"sequence-number", id},
                                    {"timestamp-ms", id},
                                    {"schema-id", to_string(snapshot.schema_id)},
                                    {"manifest-list", json_string(snapshot.manifest_list)},
                                    {"summary", summary}});
    // Iceberg's Java library rejects a null parent.
    if (snapshot.parent_id != 0)
        json.insert(1, R"("parent-snapshot-id":)" + to_string(snapshot.parent_id) + ',');
    return json;
}

std::string log_entry_json(const Snapshot& snapshot) {
    const std::string id = to_string(snapshot.id);
    return json_object({{"snapshot-id", id}, {"timestamp-ms", id}});
}

}  // namespace

std::string offsets_json(std::string_view topic, std::span<const std::int64_t> ends) {
    std::size_t partition = 0;
    const auto member = [&](std::int64_t end) {
        return json_string(to_string(partition++)) + ':' + to_string(end);
    };
    return json_object({{topic, '{' + joined(ends, ",", member) + '}'}});
}

std::string metadata_json(const Table& table) {
    DLOG_ASSERT(!table.snapshots.empty(), table.topic_id);
    DLOG_ASSERT(std::ranges::is_sorted(table.snapshots, {}, &Snapshot::id), table.topic_id);
    const Snapshot& current = table.snapshots.back();
    const std::string id = to_string(current.id);
    std::int32_t last_column = 0;
    for (const Schema& schema : table.schemas)
        last_column = std::max(last_column, schema.highest_field_id());
    const std::string main = json_object({{"snapshot-id", id}, {"type", R"("branch")"}});
    return json_object(
        {{"format-version", "2"},
         {"table-uuid", json_string(uuid_of(table.topic_id))},
         {"location", json_string(table.location)},
         {"last-sequence-number", id},
         {"last-updated-ms", id},
         {"last-column-id", to_string(last_column)},
         {"schemas", json_array(table.schemas, [](const Schema& one) { return one.json(); })},
         {"current-schema-id", to_string(current.schema_id)},
         {"partition-specs", R"([{"spec-id":0,"fields":[]}])"},
         {"default-spec-id", "0"},
         {"last-partition-id", "999"},  // Partition field ids start at 1000.
         {"sort-orders", R"([{"order-id":0,"fields":[]}])"},
         {"default-sort-order-id", "0"},
         {"properties", json_object({{kEndOffsets, json_string(current.end_offsets)}})},
         {"current-snapshot-id", id},
         {"refs", json_object({{"main", main}})},
         {"snapshots", json_array(table.snapshots, snapshot_json)},
         {"snapshot-log", json_array(table.snapshots, log_entry_json)}});
}

}  // namespace dlog::iceberg
