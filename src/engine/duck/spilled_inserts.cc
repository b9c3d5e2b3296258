#include "duck/spilled_inserts.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// A write set may take 1/kLoadPart of DuckDB's memory before its rows are spilled.
constexpr std::size_t kLoadPart = 32;
/// The search for duplicates sorts hashes in 1/kSortedHashesPart of that memory at a time.
constexpr std::size_t kSortedHashesPart = 16;
constexpr std::size_t kTakenBytesMax = std::size_t{1} << 20;

template <class T, std::size_t extent>
std::span<char> chars_of(std::span<T, extent> values) {
    return {reinterpret_cast<char*>(values.data()), values.size_bytes()};
}

std::size_t buffer_bytes_max(duckdb::ClientContext& context) {
    return duckdb::BufferManager::GetBufferManager(*context.db).GetMaxMemory();
}

/// Sorts the hashes, and keeps at most two of each value, which is enough to show a duplicate.
void sort_and_limit_repeats(std::vector<std::size_t>& hashes) {
    std::ranges::sort(hashes);
    std::size_t count = 0;
    for (const std::size_t hash : hashes)
        if (count < 2 || hashes[count - 2] != hash) hashes[count++] = hash;
    hashes.resize(count);
}

/// Returns the hashes whose remainder is `pass`, in ascending order, each at most twice.
std::vector<std::size_t> sorted_hashes(duckdb::ClientContext& context, SpillStream& all,
                                       std::size_t pass, std::size_t pass_count) {
    std::vector<std::size_t> chosen;
    const std::size_t expected = all.size() / sizeof(std::size_t) / pass_count;
    chosen.reserve(expected + expected / 16);
    std::array<std::size_t, 1024> buffer{};
    for (std::size_t at = 0; at < all.size(); at += sizeof(buffer)) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        const auto some =
            std::span(buffer).first(std::min(sizeof(buffer), all.size() - at) / sizeof(buffer[0]));
        all.read(at, chars_of(some));
        for (const std::size_t hash : some) {
            if (hash % pass_count != pass) continue;
            // All rows with the same key belong to one pass, however many they are.
            if (chosen.size() == chosen.capacity()) {
                sort_and_limit_repeats(chosen);
                chosen.reserve(2 * chosen.size());
            }
            chosen.push_back(hash);
        }
    }
    all.unpin();
    sort_and_limit_repeats(chosen);
    return chosen;
}

}  // namespace

void SpilledRows::add(std::string_view key, std::string_view value) {
    std::array sizes{key.size(), value.size()};
    stream_.append({chars_of(std::span(sizes)).data(), sizeof(sizes)});
    stream_.append(key);
    stream_.append(value);
}

std::size_t SpilledRows::read(std::size_t position, std::string& key, std::string* value) {
    std::array<std::size_t, 2> sizes{};
    stream_.read(position, chars_of(std::span(sizes)));
    position += sizeof(sizes);
    key.resize(sizes[0]);
    stream_.read(position, key);
    position += sizes[0];
    if (value != nullptr) {
        value->resize(sizes[1]);
        stream_.read(position, *value);
    }
    position += sizes[1];
    if (position == bytes()) unpin();
    return position;
}

std::size_t SpilledInserts::load_bytes_min(duckdb::ClientContext& context) {
    return buffer_bytes_max(context) / kLoadPart;
}

bool SpilledInserts::has(const contract::Topic& topic) const {
    const auto table = tables_.find(topic.id);
    return table != tables_.end() && table->second.is_whole;
}

void SpilledInserts::add(duckdb::ClientContext& context, const contract::TopicPtr& topic,
                         contract::Step step, SpilledRows rows) {
    DLOG_ASSERT(rows.bytes() > 0, topic->name);
    Table& table = tables_.try_emplace(topic->id, topic, SpillStream(context)).first->second;
    DLOG_ASSERT(table.is_whole, topic->name);
    const std::size_t known = table.hashes.size();
    try {
        std::size_t count = 0;
        std::string key;
        for (std::size_t at = 0; at < rows.bytes(); ++count) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            at = rows.read(at, key, nullptr);
            const std::size_t hash = std::hash<std::string>()(key);
            table.hashes.append({reinterpret_cast<const char*>(&hash), sizeof(hash)});
        }
        table.segments.push_back({.rows = std::move(rows), .step = step, .row_count = count});
    } catch (...) {
        table.hashes.truncate(known);
        if (table.segments.empty()) tables_.erase(topic->id);
        throw;
    }
    table.hashes.unpin();
    table.topic = topic;
}

std::vector<contract::TopicPtr> SpilledInserts::unchecked_tables() const {
    std::vector<contract::TopicPtr> topics;
    for (const auto& [id, table] : tables_)
        if (!table.segments.back().is_checked) topics.push_back(table.topic);
    return topics;
}

std::size_t SpilledInserts::unchecked_bytes(const contract::Topic& topic) const {
    std::size_t bytes = 0;
    for (const Segment& segment : tables_.at(topic.id).segments)
        if (!segment.is_checked) bytes += segment.rows.bytes() + segment.row_count * kRowBytes;
    return bytes;
}

std::optional<std::string> SpilledInserts::find_duplicate(Table& table, std::size_t hash) {
    std::set<std::string> keys;
    std::string key;
    for (Segment& segment : table.segments) {
        for (std::size_t at = 0; at < segment.rows.bytes();) {
            at = segment.rows.read(at, key, nullptr);
            if (std::hash<std::string>()(key) == hash && !keys.insert(key).second) return key;
        }
    }
    return std::nullopt;
}

std::optional<std::string> SpilledInserts::check(duckdb::ClientContext& context,
                                                 const contract::Topic& topic) {
    Table& table = tables_.at(topic.id);
    DLOG_ASSERT(table.is_whole, topic.name);
    const std::size_t pass_count =
        table.hashes.size() * kSortedHashesPart / buffer_bytes_max(context) + 1;
    for (std::size_t pass = 0; pass < pass_count; ++pass) {
        const auto hashes = sorted_hashes(context, table.hashes, pass, pass_count);
        for (auto same = std::ranges::adjacent_find(hashes); same != hashes.end();
             same = std::adjacent_find(same + 1, hashes.end())) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            if (auto key = find_duplicate(table, *same)) return key;
        }
    }
    for (Segment& segment : table.segments) segment.is_checked = true;
    return std::nullopt;
}

void SpilledInserts::remove(Tables::iterator table, const Restore& use,
                            const std::function<bool()>& wants_more) {
    table->second.is_whole = false;
    auto& segments = table->second.segments;
    while (!segments.empty() && wants_more()) {
        Segment& segment = segments.front();
        std::string key;
        std::string value;
        const std::size_t next = segment.rows.read(segment.next, key, &value);
        use(segment.step, std::move(key), std::move(value));
        segment.next = next;
        if (next == segment.rows.bytes()) segments.pop_front();
    }
    if (segments.empty()) tables_.erase(table);
}

void SpilledInserts::restore(const contract::Topic& topic, const Restore& use) {
    if (const auto table = tables_.find(topic.id); table != tables_.end())
        remove(table, use, [] { return true; });
}

std::vector<contract::NewRecord> SpilledInserts::take() {
    std::vector<contract::NewRecord> records;
    if (tables_.empty()) return records;
    const contract::TopicPtr topic = tables_.begin()->second.topic;
    if (!tables_.begin()->second.segments.back().is_checked)
        raise(sqlstate::kInternalError, "cannot commit an unfinished COPY to " + topic->name);
    std::size_t bytes = 0;
    const auto add = [&](contract::Step, std::string key, std::string value) {
        bytes += sizeof(contract::NewRecord) + key.size() + value.size();
        records.push_back({.topic = topic,
                           .key = std::move(key),
                           .value = std::move(value),
                           .expected = contract::kNoRecord});
    };
    remove(tables_.begin(), add, [&] { return bytes < kTakenBytesMax; });
    return records;
}

void SpilledInserts::roll_back_to(contract::Step step) {
    for (auto& [id, table] : tables_) {
        for (; !table.segments.empty() && table.segments.back().step >= step;
             table.segments.pop_back())
            table.hashes.truncate(table.hashes.size() -
                                  table.segments.back().row_count * sizeof(std::size_t));
    }
    std::erase_if(tables_, [](const auto& table) { return table.second.segments.empty(); });
}

void SpilledInserts::release_savepoints() {
    for (auto& [id, table] : tables_)
        for (Segment& segment : table.segments) segment.step = 0;
}

}  // namespace dlog::duck
