#include "duck/spilled_inserts.h"

#include <algorithm>
#include <array>
#include <atomic>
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
/// For queries, a transaction restores rows into 1/kRestoredPart of DuckDB's memory. A write set
/// finds a row by its key, but a scan decodes all rows.
constexpr std::size_t kRestoredPart = 4;
/// The loads of all transactions leave 1/kUnreservedPart of that memory to other statements.
constexpr std::size_t kUnreservedPart = 4;
/// A reservation is rounded down to this unit, so that a small COPY needs none and cannot fail.
constexpr std::size_t kReservedUnitBytes = std::size_t{1} << 20;

std::atomic<std::size_t> all_load_bytes = 0;

template <class T, std::size_t extent>
std::span<char> chars_of(std::span<T, extent> values) {
    return {reinterpret_cast<char*>(values.data()), values.size_bytes()};
}

std::size_t buffer_bytes_max(duckdb::ClientContext& context) {
    return duckdb::BufferManager::GetBufferManager(*context.db).GetMaxMemory();
}

[[noreturn]] void reject_large_load(const contract::Topic& topic) {
    raise({.sqlstate = sqlstate::kOutOfMemory,
           .message = "the uncommitted rows of table \"" + topic.name + "\" do not fit in memory",
           .detail = "The rows of a load cannot spill to disk if the table has a UNIQUE "
                     "constraint, or if the transaction also changes it in another way.",
           .hint = "Commit the load in a transaction of its own, divide it into several "
                   "transactions, or increase sql.memory.bytes."});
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
    ++count_;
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

void LoadMemory::add(duckdb::ClientContext& context, const contract::Topic& topic,
                     const BytesByStep& added) {
    std::size_t total = bytes_;
    for (const auto& [step, bytes] : added) {
        bytes_by_step_.try_emplace(step);  // Nothing may throw after the reservation.
        total += bytes;
    }
    const std::size_t more = total / kReservedUnitBytes * kReservedUnitBytes - reserved_bytes_;
    if (more > 0) {
        buffers_ = &duckdb::BufferManager::GetBufferManager(*context.db);
        const std::size_t most = buffers_->GetMaxMemory();
        bool fits = (all_load_bytes += more) <= most - most / kUnreservedPart;
        try {
            if (fits) buffers_->ReserveMemory(more);
        } catch (const std::exception&) {
            fits = false;
        }
        if (!fits) {
            all_load_bytes -= more;
            reject_large_load(topic);
        }
        reserved_bytes_ += more;
    }
    for (const auto& [step, bytes] : added) bytes_by_step_[step] += bytes;
    bytes_ = total;
}

void LoadMemory::roll_back_to(contract::Step step) {
    for (auto at = bytes_by_step_.lower_bound(step); at != bytes_by_step_.end();
         at = bytes_by_step_.erase(at))
        bytes_ -= at->second;
    const std::size_t freed = reserved_bytes_ - bytes_ / kReservedUnitBytes * kReservedUnitBytes;
    if (freed == 0) return;
    buffers_->FreeReservedMemory(freed);
    all_load_bytes -= freed;
    reserved_bytes_ -= freed;
}

void LoadMemory::release_savepoints() {
    if (bytes_ > 0) bytes_by_step_ = {{0, bytes_}};
}

bool SpilledInserts::Scan::next(std::string& key, std::string& value) {
    if (segments_.empty()) return false;
    const std::lock_guard lock(*mutex_);
    position_ = segments_.front()->read(position_, key, &value);
    if (position_ < segments_.front()->bytes()) return true;
    segments_.pop_front();
    position_ = 0;
    return true;
}

std::size_t SpilledInserts::load_bytes_min(duckdb::ClientContext& context) {
    return buffer_bytes_max(context) / kLoadPart;
}

bool SpilledInserts::has(const contract::Topic& topic) const {
    const std::lock_guard lock(mutex_);
    const auto table = tables_.find(topic.id);
    return table != tables_.end() && table->second.is_whole;
}

void SpilledInserts::add(duckdb::ClientContext& context, const contract::TopicPtr& topic,
                         contract::Step step, SpilledRows rows) {
    DLOG_ASSERT(rows.bytes() > 0, topic->name);
    const std::lock_guard lock(mutex_);
    Table& table =
        tables_.try_emplace(topic->id, topic, &context, SpillStream(context)).first->second;
    DLOG_ASSERT(table.is_whole, topic->name);
    const std::size_t known = table.hashes.size();
    try {
        std::string key;
        for (std::size_t at = 0; at < rows.bytes();) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            at = rows.read(at, key, nullptr);
            const std::size_t hash = std::hash<std::string>()(key);
            table.hashes.append({reinterpret_cast<const char*>(&hash), sizeof(hash)});
        }
        table.segments.push_back(
            {.rows = std::make_shared<SpilledRows>(std::move(rows)), .step = step});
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
        if (!segment.is_checked) bytes += segment.rows->restored_bytes();
    return bytes;
}

std::optional<std::string> SpilledInserts::find_duplicate(Table& table, std::size_t hash) {
    std::set<std::string> keys;
    std::string key;
    for (Segment& segment : table.segments) {
        for (std::size_t at = 0; at < segment.rows->bytes();) {
            if (table.context->IsInterrupted()) throw duckdb::InterruptException();
            at = segment.rows->read(at, key, nullptr);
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
        const std::size_t next = segment.rows->read(segment.next, key, &value);
        use(segment.step, std::move(key), std::move(value));
        segment.next = next;
        if (next == segment.rows->bytes()) segments.pop_front();
    }
    if (segments.empty()) tables_.erase(table);
}

bool SpilledInserts::prefers_scan(const contract::Topic& topic) const {
    const std::lock_guard lock(mutex_);
    const auto found = tables_.find(topic.id);
    if (found == tables_.end() || !found->second.can_scan()) return false;
    std::size_t bytes = memory_.bytes();
    for (const Segment& segment : found->second.segments) bytes += segment.rows->restored_bytes();
    return bytes > buffer_bytes_max(*found->second.context) / kRestoredPart;
}

std::optional<SpilledInserts::Scan> SpilledInserts::scan(const contract::Topic& topic) {
    const std::lock_guard lock(mutex_);
    const auto table = tables_.find(topic.id);
    if (table == tables_.end() || !table->second.can_scan()) return std::nullopt;
    Scan scan;
    scan.mutex_ = &mutex_;
    for (const Segment& segment : table->second.segments) scan.segments_.push_back(segment.rows);
    return scan;
}

void SpilledInserts::reserve(duckdb::ClientContext& context, const contract::Topic& topic,
                             contract::Step step, const SpilledRows& rows) {
    const std::lock_guard lock(mutex_);
    memory_.add(context, topic, {{step, rows.restored_bytes()}});
}

void SpilledInserts::restore(const contract::Topic& topic, const Restore& use) {
    const std::lock_guard lock(mutex_);
    const auto table = tables_.find(topic.id);
    if (table == tables_.end()) return;
    duckdb::ClientContext& context = *table->second.context;
    // All rows are counted before the first one moves, so that a failure leaves them scannable.
    LoadMemory::BytesByStep added;
    for (const Segment& segment : table->second.segments)
        if (!segment.is_counted) added[segment.step] += segment.rows->restored_bytes();
    memory_.add(context, topic, added);
    for (Segment& segment : table->second.segments) segment.is_counted = true;
    // The first row always moves, so a table that is not whole has a row in its write set.
    bool is_first = true;
    remove(table, use, [&] {
        if (!std::exchange(is_first, false) && context.IsInterrupted())
            throw duckdb::InterruptException();
        return true;
    });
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
                                  table.segments.back().rows->count() * sizeof(std::size_t));
    }
    std::erase_if(tables_, [](const auto& table) { return table.second.segments.empty(); });
    memory_.roll_back_to(step);
}

void SpilledInserts::release_savepoints() {
    for (auto& [id, table] : tables_)
        for (Segment& segment : table.segments) segment.step = 0;
    memory_.release_savepoints();
}

}  // namespace dlog::duck
