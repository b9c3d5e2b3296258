#include "streaming/row_writer.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "streaming/declared_key.h"
#include "streaming/live_originals.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;

std::vector<std::string> keys_of(const std::vector<contract::NewRecord>& records) {
    std::vector<std::string> keys;
    keys.reserve(records.size());
    for (const contract::NewRecord& record : records) keys.push_back(*record.key);
    return keys;
}

}  // namespace

void drop_unchanged(std::vector<contract::NewRecord>& records,
                    const std::unordered_map<std::string, std::string>& old) {
    std::erase_if(records, [&](const contract::NewRecord& record) {
        const auto found = old.find(*record.key);
        return found != old.end() && found->second == record.value;
    });
}

void LiveRowWriter::add(duckdb::ColumnDataCollection& rows) {
    for (DataChunk& chunk : rows.Chunks()) {
        session_.check_interrupt();
        std::vector<contract::NewRecord> records = encoder_.encode(session_.context(), chunk);
        if (plan_.is_continuous()) restore_bytes(session_.pinned(), plan_, chunk, records);
        store_.put(std::move(records));
    }
}

void LiveRowWriter::replace(duckdb::ColumnDataCollection& rows,
                            const std::function<void(std::vector<contract::NewRecord>&)>& look,
                            std::vector<std::int64_t>* offsets) {
    for (DataChunk& chunk : rows.Chunks()) {
        session_.check_interrupt();
        std::vector<contract::NewRecord> records = encoder_.encode(session_.context(), chunk);
        look(records);
        store_.put(changed_records(std::move(records), offsets));
    }
}

std::vector<contract::NewRecord> LiveRowWriter::changed_records(
    std::vector<contract::NewRecord> records, std::vector<std::int64_t>* offsets) {
    std::unordered_map<std::string, std::string> old;
    for (RowImage& row : store_.find(keys_of(records))) {
        if (offsets != nullptr) offsets->push_back(row.offset);
        old.emplace(std::move(row.key), std::move(row.value));
    }
    drop_unchanged(records, old);
    return records;
}

void LiveRowWriter::exchange(duckdb::ColumnDataCollection& rows, duckdb::ColumnDataCollection* old,
                             std::size_t first_key) {
    std::unordered_set<std::string> seen;
    replace(rows, [&](std::vector<contract::NewRecord>& records) {
        std::erase_if(records,
                      [&](const auto& record) { return !seen.insert(*record.key).second; });
    });
    if (old == nullptr) return;
    for (DataChunk& chunk : old->Chunks()) {
        std::vector<std::string> gone = keys_in(chunk, first_key, plan_);
        std::erase_if(gone, [&](const std::string& key) { return !seen.insert(key).second; });
        store_.remove(store_.find(gone));
    }
}

void LiveRowWriter::replace_all(duckdb::ColumnDataCollection& rows, const KeyFilter& among) {
    if (plan_.may_repeat_keys) check_unique_keys(session_, plan_, rows);
    std::vector<std::int64_t> offsets;
    replace(rows, [](const auto& /*records*/) {}, &offsets);
    std::ranges::sort(offsets);
    store_.keep_only(offsets, among);
}

}  // namespace dlog::duck
