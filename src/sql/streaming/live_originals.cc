#include "streaming/live_originals.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "duck/errors.h"
#include "tables/record_columns.h"
#include "tables/record_lookup.h"

namespace dlog::duck {
namespace {

using contract::NewRecord;
/// Maps an input record's partition and offset to the index of an output record.
using WantedOriginals = std::multimap<std::pair<std::int32_t, std::int64_t>, std::size_t>;

template <class Visit>
void for_each_text(NewRecord& record, Visit visit) {
    if (record.key) visit(*record.key);
    if (record.value) visit(*record.value);
    for (auto& [name, value] : record.headers) {
        visit(name);
        if (value) visit(*value);
    }
}

bool has_escape(NewRecord& record) {
    bool has_one = false;
    for_each_text(record, [&](const std::string& text) { has_one |= text.contains("\\x"); });
    return has_one;
}

void restore(NewRecord& record, const contract::Record& input) {
    std::map<std::string, std::string_view> bytes_of;
    const auto note = [&](std::string_view bytes) {
        if (std::string text = text_of_bytes(bytes); text != bytes)
            bytes_of.emplace(std::move(text), bytes);
    };
    note(input.key);
    note(input.value);
    for (const contract::Header& header : input.headers) {
        note(header.name);
        note(header.value.value_or(""));
    }
    for_each_text(record, [&](std::string& text) {
        if (const auto found = bytes_of.find(text); found != bytes_of.end()) text = found->second;
    });
}

/// Removes and returns the first input positions that one read can cover.
WantedOriginals take_neighbours(WantedOriginals& wanted) {
    WantedOriginals near;
    const std::int32_t partition = wanted.begin()->first.first;
    for (std::int64_t last = wanted.begin()->first.second; !wanted.empty();) {
        const auto [its_partition, offset] = wanted.begin()->first;
        if (its_partition != partition || offset > last + kReadGapMax) break;
        last = offset;
        near.insert(wanted.extract(wanted.begin()));
    }
    return near;
}

/// Restores the records in `near`, leaving only the entries whose input was deleted.
void read_inputs(contract::Log& log, const contract::TopicPtr& topic, WantedOriginals& near,
                 std::vector<NewRecord>& records) {
    const auto [partition, first] = near.begin()->first;
    const contract::OffsetRange all =
        value_or_raise(log.ranges({&topic, 1})).at(0).at(static_cast<std::size_t>(partition));
    const auto cursor = log.read({.topic = topic,
                                  .partition = partition,
                                  .range = all.part(first, near.rbegin()->first.second + 1),
                                  .needs_headers = true});
    while (const contract::RecordsPtr inputs = value_or_raise(cursor->next())) {
        for (const contract::Record& input : inputs->all())
            while (const auto found = near.extract({partition, input.offset}))
                restore(records[found.mapped()], input);
    }
}

}  // namespace

void restore_bytes(contract::Log& log, const LivePlan& plan, duckdb::DataChunk& rows,
                   std::vector<NewRecord>& records) {
    WantedOriginals wanted;
    const duckdb::idx_t last = rows.ColumnCount() - 1;
    for (std::size_t row = 0; row < records.size(); ++row)
        if (has_escape(records[row]))
            wanted.emplace(std::pair(rows.GetValue(last - 1, row).GetValue<std::int32_t>(),
                                     rows.GetValue(last, row).GetValue<std::int64_t>()),
                           row);
    const auto source = std::ranges::find_if(plan.sources, &LiveSource::is_log);
    std::vector<std::size_t> gone;
    while (!wanted.empty()) {
        WantedOriginals near = take_neighbours(wanted);
        read_inputs(log, source->topic, near, records);
        for (const auto& [place, row] : near) gone.push_back(row);
    }
    std::ranges::sort(gone, std::greater());
    for (const std::size_t row : gone)
        records.erase(records.begin() + static_cast<std::ptrdiff_t>(row));
}

}  // namespace dlog::duck
