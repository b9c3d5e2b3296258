#include "tables/read_validation.h"

#include <algorithm>
#include <utility>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "tables/keyed_rows.h"
#include "tables/record_lookup.h"

namespace dlog::duck {
namespace {

using contract::TopicPtr;

/// If more keys than this are read, the whole table counts as read.
constexpr std::size_t kKeysMax = 10'000;
/// The header in which the log keeps `NewRecord::expected`.
constexpr std::string_view kExpectHeader = "dlog-expect";

[[noreturn]] void raise_changed_row(const contract::Topic& topic) {
    raise({.sqlstate = sqlstate::kSerializationFailure,
           .message = "could not serialize access due to concurrent update",
           .detail = "Another transaction has changed a row of " + topic.name +
                     " that this transaction has locked.",
           .hint = "Run the transaction again."});
}

contract::NewRecord locking_copy_of(const TopicPtr& topic, const contract::Record& record) {
    contract::NewRecord copy{.topic = topic,
                             .key = std::string(record.key),
                             .value = std::string(record.value),
                             .expected = record.offset};
    // The timestamp decides which record of a key wins, so the rewritten record must keep it.
    if (topic->strategy.kind == CompactionStrategy::Kind::kTimestamp)
        copy.timestamp_ms = record.timestamp_ms;
    for (const auto& [name, value] : record.headers)
        if (name != kExpectHeader) copy.headers.emplace_back(name, value);
    return copy;
}

}  // namespace

ReadValidation::Use& ReadValidation::use_of(const TopicPtr& topic) {
    return topics_.try_emplace(topic->id, topic).first->second;
}

void ReadValidation::note_read(const TopicPtr& topic) {
    // Sequences are not transactional.
    if (!topic->sequence.empty()) return;
    const std::lock_guard lock(mutex_);
    use_of(topic).is_read = true;
}

void ReadValidation::note_key_read(const TopicPtr& topic, const std::string& key) {
    if (!topic->sequence.empty()) return;
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    if (!use.is_read) use.keys.insert(key);
    if (use.keys.size() > kKeysMax) use.is_read = true;
}

void ReadValidation::lock_table(const TopicPtr& topic, contract::Step step) {
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    if (!use.table_lock) use.table_lock = step;
}

void ReadValidation::lock_rows(const TopicPtr& topic, std::span<const std::int64_t> places,
                               contract::Step step) {
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    for (const std::int64_t place : places) use.row_locks.try_emplace(place, step);
}

void ReadValidation::roll_back_to(contract::Step step) {
    for (auto& [id, use] : topics_) {
        if (use.table_lock >= step) use.table_lock.reset();
        std::erase_if(use.row_locks, [&](const auto& lock) { return lock.second >= step; });
    }
}

bool ReadValidation::was_read(const contract::Topic& topic) const {
    const auto use = topics_.find(topic.id);
    return use != topics_.end() && (use->second.is_read || !use->second.keys.empty());
}

std::vector<TopicPtr> ReadValidation::unchanged_topics(bool is_serializable,
                                                       const IsWritten& is_written) const {
    std::vector<TopicPtr> topics;
    for (const auto& [id, use] : topics_) {
        const auto is_checked = [&](const std::string& key) { return is_written(*use.topic, key); };
        if (use.table_lock ||
            (is_serializable && (use.is_read || !std::ranges::all_of(use.keys, is_checked))))
            topics.push_back(use.topic);
    }
    return topics;
}

void ReadValidation::read_locked_rows(contract::Log& log, const Use& use, std::int32_t partition,
                                      const std::function<void(const contract::Record&)>& each) {
    const std::int64_t start = std::int64_t{partition} << kOffsetBits;
    std::vector<std::int64_t> offsets;
    for (auto lock = use.row_locks.lower_bound(start);
         lock != use.row_locks.end() && lock->first >> kOffsetBits == partition; ++lock)
        offsets.push_back(lock->first - start);
    if (offsets.empty()) return;
    const std::size_t locked_count = offsets.size();
    const auto cursor = read_found(
        log, {.topic = use.topic, .partition = partition, .range = {}, .needs_headers = true},
        std::move(offsets));
    std::size_t count = 0;
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        for (const contract::Record& record : records->all()) {
            if (record.key.data() == nullptr || record.value.data() == nullptr) continue;
            if (!misplaced_in(*use.topic, partition, record.key)) each(record);
            ++count;
        }
    }
    // A missing record means that the row has changed, because compaction removes a record only if
    // its key has a newer one.
    if (count != locked_count) raise_changed_row(*use.topic);
}

std::vector<std::vector<contract::NewRecord>> ReadValidation::rewrite_locked_rows(
    contract::Log& log, const IsWritten& is_written) const {
    std::vector<std::vector<contract::NewRecord>> lists;
    for (const auto& [id, use] : topics_) {
        if (use.row_locks.empty()) continue;
        std::vector<contract::NewRecord> records;
        const auto add = [&](const contract::Record& record) {
            if (!is_written(*use.topic, std::string(record.key)))
                records.push_back(locking_copy_of(use.topic, record));
        };
        for (std::int32_t i = 0; i < use.topic->partition_count; ++i)
            read_locked_rows(log, use, i, add);
        if (!records.empty()) lists.push_back(std::move(records));
    }
    return lists;
}

void ReadValidation::check_locked_rows(contract::StagedLog& log, contract::Log& present,
                                       const Use& use) {
    const std::vector<std::int64_t> seen = log.committed_ends(*use.topic);
    const auto ranges = value_or_raise(present.ranges({&use.topic, 1})).at(0);
    for (std::size_t i = 0; i < seen.size(); ++i) {
        const contract::OffsetRange since{.first = seen[i], .end = ranges.at(i).end};
        if (since.end <= since.first) continue;
        const auto partition = static_cast<std::int32_t>(i);
        std::set<std::string, std::less<>> keys;
        read_locked_rows(log, use, partition,
                         [&](const contract::Record& record) { keys.emplace(record.key); });
        if (keys.empty()) continue;
        const auto cursor =
            present.read({.topic = use.topic, .partition = partition, .range = since});
        while (const contract::RecordsPtr records = value_or_raise(cursor->next()))
            for (const contract::Record& record : records->all())
                if (keys.contains(record.key)) raise_changed_row(*use.topic);
    }
}

void ReadValidation::check_reader(contract::StagedLog& log, contract::Log& present,
                                  bool is_serializable) const {
    for (const auto& [id, use] : topics_)
        if (!use.row_locks.empty()) check_locked_rows(log, present, use);
    // Within one partition, transactions appear in commit order. With several partitions, one may
    // already show a later transaction while another does not yet show an earlier one.
    std::int64_t partition_count = 0;
    for (const auto& [id, use] : topics_) partition_count += use.topic->partition_count;
    auto unchanged =
        unchanged_topics(is_serializable && partition_count > 1,
                         [](const contract::Topic&, const std::string&) { return false; });
    if (!unchanged.empty()) value_or_raise(log.commit({.unchanged = std::move(unchanged)}));
}

}  // namespace dlog::duck
