#include "mirror/tombstones.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <utility>

#include "base/result.h"
#include "client/committed.h"
#include "client/partition_text.h"
#include "mirror/comparison.h"
#include "port/spawn.h"
#include "record/reader.h"

namespace dlog::mirror {

namespace {

/// The live keys and open transactions of the copy that were not yet found at the source.
class Unmatched {
  public:
    enum class Log : std::uint8_t { kCopy, kSource };

    /// Takes all pages of the copy in order, and then those of the source.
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

    [[nodiscard]] bool is_empty() const { return keys_.empty() && transactions_.empty(); }

    /// Records before the source's `start` do not count: the mirror deletes them in the copy too.
    [[nodiscard]] bool has_any_from(Offset start) const {
        const auto counts = [&](const auto& entry) { return entry.second >= start; };
        return std::ranges::any_of(keys_, counts) || std::ranges::any_of(transactions_, counts);
    }

  private:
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
            if (!record.key) continue;
            const std::size_t hash = std::hash<std::string_view>()(as_text(*record.key));
            if (log == Log::kCopy && record.value) {
                keys_[hash] = record.offset;
            } else {
                keys_.erase(hash);
            }
        }
    }

    /// Both map to the last offset in the copy.
    std::unordered_map<std::size_t, Offset> keys_;
    std::map<ProducerId, Offset> transactions_;
    record::ReaderScratch scratch_;
};

/// Returns the log start offset at the end of the scan.
port::Task<Result<Offset>> scan_keys(Reader* reader, Place place, Unmatched::Log which,
                                     Unmatched* unmatched) {
    DLOG_CO_TRY_ASSIGN(LogView log, co_await view_of(*reader, place));
    for (Offset next = log.range.start; next < log.range.end;) {
        if (which == Unmatched::Log::kSource && unmatched->is_empty()) break;
        DLOG_CO_TRY_ASSIGN(const Page page, co_await read_on(&log, next));
        if (const auto taken = unmatched->take(page, which); !taken) {
            co_return unexpected(client::unreadable(place.topic, place.partition, taken.error()));
        }
        // The scan follows the end: compaction may replace a record by one that is written
        // meanwhile.
        log.range = page.log;
        next = std::max(page.next, page.log.start);
    }
    co_return log.range.start;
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

port::Task<Result<bool>> TombstoneCheck::has_missed(Place source, Place copy) {
    while (is_busy_) co_await finished_.wait();
    is_busy_ = true;
    // The callers' readers could block forever: waiting callers hold pages of their memory budget.
    Reader copy_reader(sites_.target);
    Reader source_reader(sites_.source);
    Unmatched unmatched;
    auto start =
        at_target(co_await scan_keys(&copy_reader, copy, Unmatched::Log::kCopy, &unmatched));
    if (start)
        start = at_source(
            co_await scan_keys(&source_reader, source, Unmatched::Log::kSource, &unmatched));
    co_await copy_reader.close();
    co_await source_reader.close();
    // A reader may have resumed this coroutine, and has to return before it is destroyed.
    co_await port::yield(sites_.ports().spawn);
    is_busy_ = false;
    finished_.notify_all();
    if (!start) co_return unexpected(std::move(start).error());
    co_return unmatched.has_any_from(*start);
}

}  // namespace dlog::mirror
