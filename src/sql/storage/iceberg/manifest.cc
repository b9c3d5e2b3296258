#include "iceberg/manifest.h"

#include <string_view>
#include <utility>

#include "base/assert.h"
#include "iceberg/avro.h"

namespace dlog::iceberg {
namespace {

/// Iceberg's spec, "Manifests". Optional fields that are never set are left out, except those that
/// an entry inherits from the list.
constexpr std::string_view kEntrySchema = R"({"type":"record","name":"manifest_entry","fields":[
{"name":"status","field-id":0,"type":"int"},
{"name":"snapshot_id","field-id":1,"type":["null","long"],"default":null},
{"name":"sequence_number","field-id":3,"type":["null","long"],"default":null},
{"name":"file_sequence_number","field-id":4,"type":["null","long"],"default":null},
{"name":"data_file","field-id":2,"type":{"type":"record","name":"r2","fields":[
 {"name":"content","field-id":134,"type":"int"},
 {"name":"file_path","field-id":100,"type":"string"},
 {"name":"file_format","field-id":101,"type":"string"},
 {"name":"partition","field-id":102,"type":{"type":"record","name":"r102","fields":[]}},
 {"name":"record_count","field-id":103,"type":"long"},
 {"name":"file_size_in_bytes","field-id":104,"type":"long"},
 {"name":"lower_bounds","field-id":125,"default":null,"type":["null",
  {"type":"array","logicalType":"map","items":{"type":"record","name":"k126_v127","fields":[
   {"name":"key","field-id":126,"type":"int"},{"name":"value","field-id":127,"type":"bytes"}]}}]},
 {"name":"upper_bounds","field-id":128,"default":null,"type":["null",
  {"type":"array","logicalType":"map","items":{"type":"record","name":"k129_v130","fields":[
   {"name":"key","field-id":129,"type":"int"},{"name":"value","field-id":130,"type":"bytes"}]}}]}
]}}]})";

/// Iceberg's spec, "Manifest Lists".
constexpr std::string_view kListSchema = R"({"type":"record","name":"manifest_file","fields":[
{"name":"manifest_path","field-id":500,"type":"string"},
{"name":"manifest_length","field-id":501,"type":"long"},
{"name":"partition_spec_id","field-id":502,"type":"int"},
{"name":"content","field-id":517,"type":"int"},
{"name":"sequence_number","field-id":515,"type":"long"},
{"name":"min_sequence_number","field-id":516,"type":"long"},
{"name":"added_snapshot_id","field-id":503,"type":"long"},
{"name":"added_files_count","field-id":504,"type":"int"},
{"name":"existing_files_count","field-id":505,"type":"int"},
{"name":"deleted_files_count","field-id":506,"type":"int"},
{"name":"added_rows_count","field-id":512,"type":"long"},
{"name":"existing_rows_count","field-id":513,"type":"long"},
{"name":"deleted_rows_count","field-id":514,"type":"long"}]})";

constexpr std::int64_t kDataContent = 0;
constexpr std::int64_t kSpecId = 0;
// The union indexes of an optional field.
constexpr std::int64_t kNull = 0;
constexpr std::int64_t kNotNull = 1;

void append_longs(std::string& to, std::initializer_list<std::int64_t> numbers) {
    for (const std::int64_t number : numbers) append_avro_long(to, number);
}

/// The encoded size of a bound of this type (appendix D), or 0 if no bounds are written.
int bound_bytes(std::string_view type) {
    if (type == "int" || type == "date") return 4;
    return type == "long" || type == "timestamp" || type == "timestamptz" ? 8 : 0;
}

void append_bounds(std::string& to, const Schema& schema, const Footer& footer,
                   std::int64_t Bounds::* side) {
    std::string pairs;
    std::int64_t count = 0;
    for (const Field& field : schema.fields) {
        const auto found = footer.bounds.find(field.id);
        const int size = bound_bytes(field.type);
        if (found == footer.bounds.end() || size == 0) continue;
        append_longs(pairs, {field.id, size});
        for (int i = 0; i < size; ++i) pairs += static_cast<char>(found->second.*side >> 8 * i);
        ++count;
    }
    if (count == 0) return append_avro_long(to, kNull);
    append_longs(to, {kNotNull, count});
    to += pairs;
    append_avro_long(to, 0);  // ends the array
}

}  // namespace

void Totals::operator+=(const Totals& more) {
    files += more.files;
    rows += more.rows;
    bytes += more.bytes;
}

Totals totals_of(std::span<const DataFile> files) {
    Totals totals;
    for (const DataFile& file : files) totals += {1, file.footer.row_count, file.bytes};
    return totals;
}

std::string manifest_file(const Schema& schema, std::span<const ManifestEntry> entries,
                          const std::string& root) {
    std::string records;
    for (const auto& [file, status, added_in] : entries) {
        DLOG_ASSERT(file->bytes > 0 && file->footer.row_count >= 0, file->location);
        append_avro_long(records, std::to_underlying(status));
        // The snapshot id, which a deleted entry inherits too, and the two sequence numbers.
        const bool is_old = status != EntryStatus::kAdded;
        for (const bool is_set : {status == EntryStatus::kExisting, is_old, is_old}) {
            append_avro_long(records, is_set ? kNotNull : kNull);
            if (is_set) append_avro_long(records, added_in);
        }
        append_avro_long(records, kDataContent);
        append_avro_bytes(records, root + file->location);
        append_avro_bytes(records, "PARQUET");
        append_longs(records, {file->footer.row_count, file->bytes});
        append_bounds(records, schema, file->footer, &Bounds::least);
        append_bounds(records, schema, file->footer, &Bounds::most);
    }
    return avro_file(kEntrySchema,
                     {{"schema", schema.json()},
                      {"schema-id", std::to_string(schema.id)},
                      {"partition-spec", "[]"},
                      {"partition-spec-id", std::to_string(kSpecId)},
                      {"format-version", "2"},
                      {"content", "data"}},
                     entries.size(), records);
}

std::string manifest_list_file(std::int64_t snapshot_id, std::span<const Manifest> manifests) {
    std::string records;
    for (const Manifest& one : manifests) {
        DLOG_ASSERT(one.snapshot_id <= snapshot_id && one.bytes > 0, one.snapshot_id, one.bytes);
        append_avro_bytes(records, one.location);
        append_longs(records, {one.bytes, kSpecId, kDataContent});
        append_longs(records, {one.snapshot_id, one.oldest_id, one.snapshot_id});
        append_longs(records, {one.added.files, one.existing.files, one.deleted.files});
        append_longs(records, {one.added.rows, one.existing.rows, one.deleted.rows});
    }
    const std::string id = std::to_string(snapshot_id);
    return avro_file(kListSchema,
                     {{"format-version", "2"}, {"snapshot-id", id}, {"sequence-number", id}},
                     manifests.size(), records);
}

}  // namespace dlog::iceberg
