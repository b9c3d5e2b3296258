#include "operators/stored_values.h"

#include <map>
#include <utility>

#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

/// Records that are at most this far apart are read with one cursor.
constexpr std::int64_t kStoredGapMax = 1000;

using JsonMembers = std::map<std::string, std::string_view>;

/// Of repeated members the first one counts, as for columns.
JsonMembers members_by_name(std::string_view object) {
    JsonMembers members;
    for (JsonChildren children(object); const auto child = children.next();)
        members.emplace(string_in(child->key), child->value);
    return members;
}

}  // namespace

StoredValues::StoredValues(duckdb::ClientContext& context, KeyedTable& table)
    : context_(context),
      table_(table),
      decoder_(table.topic()->subjects.schemas, {.is_lossless = true}),
      rows_(context, table, 2) {}

template <class Use>
void StoredValues::read(std::int32_t partition, const contract::OffsetRange& range, Use use) {
    contract::Log& log = LogTransaction::of(context_, table_.ParentCatalog()).log();
    const auto cursor = log.read(
        {.topic = table_.topic(), .partition = partition, .range = range, .keeps_frames = true});
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        for (const contract::Record& record : records->all())
            use(record.offset, record.decoding ? record.decoding->stored_value : record.value);
    }
}

std::string_view StoredValues::decode(std::int32_t partition, std::int64_t offset,
                                      std::string_view value) {
    const decoding::DecodedRecord decoded = decoder_.decode({}, value);
    if (decoded.error.empty()) return decoded.value;
    raise(sqlstate::kObjectNotInPrerequisiteState,
          "rewriting the record at offset " + std::to_string(offset) + " of partition " +
              std::to_string(partition) + " of \"" + table_.name +
              "\" would lose data: " + std::string(decoded.error),
          "Register a version that has all its fields. To discard them, delete the row and insert "
          "it again.");
}

void StoredValues::complete(const std::vector<Update>& updates) {
    const contract::TopicPtr& topic = table_.topic();
    const Changes& changes = LogTransaction::of(context_, table_.ParentCatalog()).changes(topic);
    // By partition and offset.
    std::map<std::int32_t, std::multimap<std::int64_t, std::string*>> wanted;
    for (const auto& [old, value] : updates) {
        if (const RowChange* const own = changes.find(old->key, old->misplaced); own && own->value)
            *value = merged(*own->value, *value);
        else
            wanted[old->misplaced.value_or(home_of(*topic, old->key))].emplace(old->expected,
                                                                               value);
    }
    for (auto& entry : wanted) {
        auto& values = entry.second;
        const auto merge_stored = [&](std::int64_t offset, std::string_view stored) {
            for (; !values.empty() && values.begin()->first == offset;
                 values.erase(values.begin())) {
                std::string& value = *values.begin()->second;
                value = merged(decode(entry.first, offset, stored), value);
            }
        };
        while (!values.empty()) {
            contract::OffsetRange run{.first = values.begin()->first, .end = values.begin()->first};
            for (auto at = values.begin();
                 at != values.end() && at->first < run.end + kStoredGapMax; ++at)
                run.end = at->first + 1;
            read(entry.first, run, merge_stored);
            // Compaction removes a record only if its row has changed.
            if (!values.empty() && values.begin()->first < run.end)
                raise(sqlstate::kSerializationFailure,
                      "could not serialize access due to concurrent update");
        }
    }
}

void StoredValues::check_all() {
    auto& transaction = LogTransaction::of(context_, table_.ParentCatalog());
    for (std::int32_t partition = 0; partition < table_.topic()->partition_count; ++partition) {
        read(
            partition, transaction.range_of(table_.topic(), partition),
            [&](std::int64_t offset, std::string_view value) { decode(partition, offset, value); });
    }
}

std::string StoredValues::merged(std::string_view stored, std::string_view row) {
    duckdb_yyjson::yyjson_read_err reason{};
    if (!yyjson_is_obj(yyjson_doc_get_root(reader_.read(stored, reason).get())))
        return std::string(row);
    rows_.clear();
    rows_.add({.value = stored});
    rows_.add({.value = row});
    JsonMembers members = members_by_name(stored);
    JsonMembers written = members_by_name(row);
    for (duckdb::idx_t i = 0; i < table_.sources().size(); ++i) {
        const contract::Field& field = table_.topic()->fields[field_index(table_.sources()[i])];
        auto member = written.extract(field.member());
        const auto old = members.find(field.member());
        if (old != members.end() && !field.is_key && !field.is_stored) {
            if (member && member.mapped() == old->second) continue;
            const duckdb::Value before = rows_.chunk().GetValue(i, 0);
            const duckdb::Value after = rows_.chunk().GetValue(i, 1);
            // A misfit reads as NULL too, but `row` still has it unless the statement has assigned
            // that column.
            const bool clears_misfit = before.IsNull() && old->second != "null" &&
                                       !field.is_generated() &&
                                       (!member || member.mapped() == "null");
            // Equal values can still differ, as 0 and -0 do.
            if (!clears_misfit && duckdb::Value::NotDistinctFrom(before, after) &&
                before.ToString() == after.ToString())
                continue;
        }
        if (old != members.end()) members.erase(old);
        members.insert(std::move(member));
    }
    std::string object = "{";
    for (const auto& [name, value] : members) {
        if (object.size() > 1) object += ',';
        append_json_string(object, name);
        object.append(":").append(value);
    }
    return object + '}';
}

}  // namespace dlog::duck
