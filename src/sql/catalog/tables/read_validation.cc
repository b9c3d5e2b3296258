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

/// Sequences are not transactional, and the rows of an earlier definition cannot change.
bool is_validated(const contract::Topic& topic) {
    return !topic.sequence && !contract::is_past(topic);
}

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
    if (topic->strategy.kind == CompactionStrategy::Kind::kTimestamp || topic->has_row_ids())
        copy.timestamp_ms = record.timestamp_ms;
    for (const auto& [name, value] : record.headers)
        if (name != kExpectHeader) copy.headers.emplace_back(name, value);
    return copy;
}

/// The offset at which each key was first locked.
using LockedOffsets = std::map<std::string, std::int64_t, std::less<>>;

void expect_no_newer(contract::Log& log, const contract::Scan& scan, const LockedOffsets& locked) {
    const auto cursor = log.read(scan);
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        for (const contract::Record& record : records->all()) {
            const auto row = locked.find(record.key);
            if (row != locked.end() && record.offset > row->second) raise_changed_row(*scan.topic);
        }
    }
}

}  // namespace

ReadValidation::Use& ReadValidation::use_of(const TopicPtr& topic) {
    Use& use = topics_.try_emplace(topic->id, topic).first->second;
    // Under READ COMMITTED, a later statement may have a newer definition.
    if (topic->version > use.topic->version) use.topic = topic;
    return use;
}

void ReadValidation::note_read(const TopicPtr& topic) {
    if (!is_validated(*topic)) return;
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    use.is_read = true;
    use.is_read_under_lock = has_lock_;
}

void ReadValidation::note_key_read(const TopicPtr& topic, const std::string& key) {
    if (!is_validated(*topic)) return;
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    use.is_read_under_lock = has_lock_;
    if (!use.is_read) use.keys.insert(key);
    if (use.keys.size() > kKeysMax) use.is_read = true;
}

void ReadValidation::lock_table(contract::TopicEnds table, contract::Step step) {
    const std::lock_guard lock(mutex_);
    Use& use = use_of(table.topic);
    if (use.table_lock) return;
    use.table_lock = step;
    use.locked_ends = std::move(table.ends);
}

void ReadValidation::lock_rows(const TopicPtr& topic, std::span<const std::int64_t> places,
                               const std::vector<contract::OffsetRange>& cuts, contract::Step step,
                               bool is_shared) {
    const std::lock_guard lock(mutex_);
    Use& use = use_of(topic);
    use.locked_cuts = cuts;
    for (const std::int64_t place : places) {
        RowLock& row = use.row_locks.try_emplace(place, step).first->second;
        if (!is_shared && row.is_shared()) row.exclusive_step = step;
    }
}

void ReadValidation::upgrade_shared_locks() {
    for (auto& [id, use] : topics_)
        for (auto& [place, row] : use.row_locks) row.exclusive_step = row.step;
}

void ReadValidation::roll_back_to(contract::Step step) {
    for (auto& [id, use] : topics_) {
        if (use.table_lock >= step) use.table_lock.reset();
        std::erase_if(use.row_locks, [&](const auto& lock) { return lock.second.step >= step; });
        for (auto& [place, row] : use.row_locks)
            if (row.exclusive_step >= step) row.exclusive_step.reset();
    }
}

bool ReadValidation::was_read(const contract::Topic& topic) const {
    const auto use = topics_.find(topic.id);
    return use != topics_.end() && (use->second.is_read || !use->second.keys.empty());
}

std::vector<TopicPtr> ReadValidation::read_topics(const WrittenOver& written_over) const {
    std::vector<TopicPtr> topics;
    for (const auto& [id, use] : topics_) {
        const auto is_checked = [&](const std::string& key) {
            return written_over(*use.topic, key).has_value();
        };
        if (use.is_read || !std::ranges::all_of(use.keys, is_checked)) topics.push_back(use.topic);
    }
    return topics;
}

bool ReadValidation::has_locked_reads(const WrittenOver& written_over) const {
    return std::ranges::any_of(read_topics(written_over), [this](const TopicPtr& topic) {
        return topics_.at(topic->id).is_read_under_lock;
    });
}

bool ReadValidation::has_shared_locks() const {
    return std::ranges::any_of(topics_, [](const auto& use) {
        return std::ranges::any_of(use.second.row_locks,
                                   [](const auto& lock) { return lock.second.is_shared(); });
    });
}

std::vector<contract::TopicEnds> ReadValidation::locked_tables() const {
    std::vector<contract::TopicEnds> tables;
    for (const auto& [id, use] : topics_)
        if (use.table_lock) tables.push_back({.topic = use.topic, .ends = use.locked_ends});
    return tables;
}

void ReadValidation::read_locked_rows(contract::Log& log, const Use& use, std::int32_t partition,
                                      bool is_shared,
                                      const std::function<void(const contract::Record&)>& each) {
    const std::int64_t start = std::int64_t{partition} << kOffsetBits;
    std::vector<std::int64_t> offsets;
    for (auto lock = use.row_locks.lower_bound(start);
         lock != use.row_locks.end() && lock->first >> kOffsetBits == partition; ++lock)
        if (lock->second.is_shared() == is_shared) offsets.push_back(lock->first - start);
    if (offsets.empty()) return;
    const std::size_t locked_count = offsets.size();
    const auto cursor =
        read_found(log,
                   {.topic = use.topic,
                    .partition = partition,
                    .range = use.locked_cuts.at(static_cast<std::size_t>(partition)),
                    .needs_headers = true},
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
    contract::StagedLog& log, const WrittenOver& written_over) const {
    std::vector<std::vector<contract::NewRecord>> lists;
    for (const auto& [id, use] : topics_) {
        if (use.row_locks.empty()) continue;
        // A table whose rows have never changed is locked as a whole.
        if (const TopicPtr committed = log.committed(use.topic);
            committed && !committed->is_keyed())
            continue;
        std::vector<contract::NewRecord> records;
        const auto add = [&](const contract::Record& record) {
            const auto expected = written_over(*use.topic, std::string(record.key));
            if (!expected) records.push_back(locking_copy_of(use.topic, record));
            // Under READ COMMITTED, a later statement may have changed a newer version of the row.
            if (expected && *expected != record.offset) raise_changed_row(*use.topic);
        };
        for (std::int32_t i = 0; i < use.topic->partition_count; ++i)
            read_locked_rows(log, use, i, false, add);
        if (!records.empty()) lists.push_back(std::move(records));
    }
    return lists;
}

void ReadValidation::check_locked_rows(contract::StagedLog& log, contract::Log& present,
                                       bool is_shared) const {
    const auto is_checked = [&](const auto& lock) { return lock.second.is_shared() == is_shared; };
    for (const auto& [id, use] : topics_) {
        if (std::ranges::none_of(use.row_locks, is_checked)) continue;
        const std::vector<std::int64_t> seen = log.first_ends(*use.topic);
        const auto ranges = value_or_raise(present.ranges({&use.topic, 1})).at(0);
        for (std::size_t i = 0; i < seen.size(); ++i) {
            const contract::OffsetRange& now = ranges.at(i);
            if (now.end <= seen[i]) continue;
            const contract::OffsetRange since = now.part(std::max(now.first, seen[i]), now.end);
            const auto partition = static_cast<std::int32_t>(i);
            LockedOffsets locked;
            read_locked_rows(log, use, partition, is_shared, [&](const contract::Record& record) {
                locked.emplace(record.key, record.offset);
            });
            if (!locked.empty())
                expect_no_newer(
                    present, {.topic = use.topic, .partition = partition, .range = since}, locked);
        }
    }
}

void ReadValidation::check_shared_rows(contract::StagedLog& log, contract::Log& present) const {
    check_locked_rows(log, present, true);
}

void ReadValidation::check_reader(contract::StagedLog& log, contract::Log& present) const {
    for (const bool is_shared : {false, true}) check_locked_rows(log, present, is_shared);
    const contract::CommitRequest request{.unchanged_since = locked_tables()};
    if (!request.unchanged_since.empty()) value_or_raise(log.commit(request));
}

}  // namespace dlog::duck
