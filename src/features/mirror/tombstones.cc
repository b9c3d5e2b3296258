#include "mirror/tombstones.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/result.h"
#include "base/row_id.h"
#include "client/compaction_strategy.h"
#include "client/consumer/read_committed.h"
#include "client/partition_text.h"
#include "mirror/comparison.h"
#include "port/spawn.h"
#include "record/rank.h"
#include "record/reader.h"

namespace dlog::mirror {

namespace {

/// The mirror's live keys and open transactions that have not been found at the source yet. To
/// bound memory, it tracks only keys in one hash range, and halves the range when there are too
/// many.
class Unmatched {
  public:
    enum class Log : std::uint8_t { kCopy, kSource };

    Unmatched(CompactionStrategy strategy, std::int32_t partition, std::size_t keys_max)
        : strategy_(std::move(strategy)), partition_(partition), keys_max_(keys_max) {}

    /// Starts again with the next range of hashes. Returns false if there is none.
    bool next_range() {
        if (last_hash_ == SIZE_MAX) return false;
        first_hash_ = std::exchange(last_hash_, SIZE_MAX) + 1;
        keys_.clear();
        transactions_.clear();
        return true;
    }

    /// Must be called with all pages of the mirror in order, and then with those of the source.
    record::Result<void> take(const Page& page, Log log) {
        client::AbortedTransactions aborted;
        for (const auto& [producer, first] : page.aborted) aborted.add(producer, first);
        for (const auto& [bytes, header] : page.batches) {
            DLOG_TRY_ASSIGN(const bool skips, aborted.must_skip(header, bytes));
            if (header.is_transactional()) take_transactional(header, log);
            if (!skips && !header.is_control()) DLOG_TRY(take_keys(bytes, log));
        }
        return {};
    }

    /// Ignores records before the source's log start offset `start`, because the mirror deletes
    /// those too.
    [[nodiscard]] bool has_any_from(Offset start) const {
        return std::ranges::any_of(keys_,
                                   [&](const auto& key) { return key.second.offset >= start; }) ||
               std::ranges::any_of(transactions_,
                                   [&](const auto& open) { return open.second >= start; });
    }

  private:
    struct Winner {
        Offset offset;
        Rank rank = kLowestRank;
    };

    void take_transactional(const record::BatchHeader& header, Log log) {
        if (!header.is_control()) {
            if (log == Log::kCopy && header.record_count > 0)
                transactions_[header.producer_id] = header.base_offset;
            return;
        }
        const auto open = transactions_.find(header.producer_id);
        if (open == transactions_.end() || open->second > header.base_offset) return;
        if (log == Log::kCopy || header.record_count > 0) transactions_.erase(open);
    }

    record::Result<void> take_keys(ByteView batch, Log log) {
        DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open(batch, scratch_));
        for (record::Record record;;) {
            DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
            if (!has_record) return {};
            const std::string_view key = as_text(record.key.value_or(ByteView()));
            if (strategy_.uses_row_ids && !is_row_id(key)) {
                take_key(row_id(partition_, record.offset.value), true, record, log);
            } else if (record.key) {
                take_key(strategy_.key_prefixes.unify(key, key_), record.value.has_value(), record,
                         log);
            }
        }
    }

    void take_key(std::string_view key, bool is_row, const record::Record& record, Log log) {
        const std::size_t hash = std::hash<std::string_view>()(key);
        if (hash < first_hash_ || hash > last_hash_) return;
        const Rank rank = record::rank_of(strategy_, record);
        if (const auto held = keys_.find(hash); held != keys_.end()) {
            if (!replaces_winner(!is_row, rank, held->second.rank)) return;
            keys_.erase(held);
        }
        if (log == Log::kCopy && is_row) keys_[hash] = {record.offset, rank};
        while (keys_.size() > keys_max_) {
            last_hash_ = first_hash_ + (last_hash_ - first_hash_) / 2;
            std::erase_if(keys_, [&](const auto& key) { return key.first > last_hash_; });
        }
    }

    const CompactionStrategy strategy_;
    const std::int32_t partition_;
    const std::size_t keys_max_;
    std::size_t first_hash_ = 0;
    std::size_t last_hash_ = SIZE_MAX;
    std::unordered_map<std::size_t, Winner> keys_;
    /// For each open transaction, the offset of its last batch in the mirror.
    std::map<ProducerId, Offset> transactions_;
    record::ReaderScratch scratch_;
    std::string key_;  ///< scratch
};

using Finding = TombstoneCheck::Finding;

/// The returned finding is meaningful only when scanning the source.
port::Task<Result<Finding>> scan_keys(LogView log, Unmatched::Log which, Unmatched* unmatched) {
    DLOG_CO_TRY_ASSIGN(log.range, co_await log.reader->range_of(log.place));
    Offset last_gap = kNoOffset;
    for (Offset next = log.range.start; next < log.range.end;) {
        DLOG_CO_TRY_ASSIGN(const Page page, co_await read_on(&log, next));
        if (const auto taken = unmatched->take(page, which); !taken) {
            co_return unexpected(
                client::unreadable(log.place.topic, log.place.partition, taken.error()));
        }
        if (has_gaps(page, next)) {
            last_gap = next;
            // Compaction may have replaced a record by one that was written during the scan.
            log.range.end = page.log.end;
        }
        log.range.start = page.log.start;
        next = std::max(page.next, page.log.start);
    }
    co_return Finding{unmatched->has_any_from(log.range.start), last_gap};
}

port::Task<Result<Finding>> match_keys(LogView source, LogView copy, std::size_t keys_max) {
    client::Cluster& cluster = source.reader->cluster();
    DLOG_CO_TRY_ASSIGN(auto strategy,
                       at_source(co_await client::describe_strategy(cluster, source.place.topic,
                                                                    cluster.default_deadline())));
    std::vector<std::string> names = {"kind", "cleanup.policy"};
    DLOG_CO_TRY_ASSIGN(auto settings, at_source(co_await client::describe_table_settings(
                                          cluster, source.place.topic, std::move(names),
                                          cluster.default_deadline())));
    // Any other table is compacted by key.
    strategy.uses_row_ids =
        settings["kind"] == "table" && !settings["cleanup.policy"].contains("compact");
    Unmatched unmatched(std::move(strategy), source.place.partition, keys_max);
    while (true) {
        DLOG_CO_TRY(at_target(co_await scan_keys(copy, Unmatched::Log::kCopy, &unmatched)));
        DLOG_CO_TRY_ASSIGN(
            const Finding finding,
            at_source(co_await scan_keys(source, Unmatched::Log::kSource, &unmatched)));
        if (finding.has_missed || !unmatched.next_range()) co_return finding;
    }
}

}  // namespace

bool has_gaps(const Page& page, Offset from) {
    Offset first = std::max(from, page.log.start);
    std::int64_t record_count = 0;
    for (const auto& batch : page.batches) {
        first = std::min(first, batch.header.base_offset);
        record_count += batch.header.record_count;
    }
    return record_count < page.next.since(first);
}

port::Task<Result<Finding>> TombstoneCheck::run(Place source, Place copy) {
    while (is_busy_) co_await finished_.wait();
    is_busy_ = true;
    // Use dedicated readers. The callers' readers could deadlock, because waiting callers hold
    // pages that count against their memory budget.
    Reader copy_reader(sites_.target);
    Reader source_reader(sites_.source);
    auto finding = co_await match_keys({&source_reader, std::move(source), {}},
                                       {&copy_reader, std::move(copy), {}}, keys_max_);
    co_await copy_reader.close();
    co_await source_reader.close();
    // A reader may have resumed this coroutine, and has to return before it is destroyed.
    co_await port::yield(sites_.ports().spawn);
    is_busy_ = false;
    finished_.notify_all();
    co_return finding;
}

}  // namespace dlog::mirror
