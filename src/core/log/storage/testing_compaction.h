/// Test helpers: keyed records, and a driver that compacts a TestPartition like the real one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/assert.h"
#include "record/builder.h"
#include "record/reader.h"
#include "storage/cleaner.h"
#include "storage/swap_recovery.h"
#include "storage/testing_partition.h"

namespace dlog::storage::testing {

inline constexpr HashKey kSecret{.low = 5, .high = 6};

struct KeyedRecord {
    std::optional<std::string> key;
    std::optional<std::string> value;
    Timestamp timestamp{1'000};
    bool operator==(const KeyedRecord&) const = default;
};

inline Buffer make_keyed_batch(const std::vector<KeyedRecord>& records,
                               record::BatchSpec spec = {}) {
    record::BatchBuilder builder(spec);
    for (const KeyedRecord& record : records) {
        const auto bytes = [](const std::optional<std::string>& text) {
            return text ? std::optional<ByteView>(as_bytes(*text)) : std::nullopt;
        };
        builder.append(record.timestamp, bytes(record.key), bytes(record.value));
    }
    auto batch = builder.build();
    DLOG_ASSERT(batch.has_value());
    return *std::move(batch);
}

/// The records in whole batches, by offset. The batches must continue each other from `from` on.
inline std::map<Offset, KeyedRecord> records_of(ByteView bytes, Offset from) {
    std::map<Offset, KeyedRecord> records;
    BatchWalker walker(bytes, from, CrcCheck::kYes);
    record::ReaderScratch scratch;
    while (const auto item = walker.next()) {
        auto reader = record::BatchReader::open(item->bytes, scratch);
        DLOG_ASSERT(reader.has_value());
        record::Record record;
        for (;;) {
            const auto more = reader->next(record);
            DLOG_ASSERT(more.has_value());
            if (!*more) break;
            const auto text = [](const std::optional<ByteView>& view) {
                return view ? std::optional<std::string>(as_text(*view)) : std::nullopt;
            };
            records[record.offset] = {text(record.key), text(record.value), record.timestamp};
        }
    }
    DLOG_ASSERT(walker.stop() == BatchWalker::Stop::kEnd, static_cast<int>(walker.stop()));
    return records;
}

/// The compaction step at which the process crashes.
enum class StopAt : std::uint8_t { kNever, kOffered, kRenamed };

struct CompactOptions {
    std::size_t map_bytes = 1 << 20;
    StopAt stop = StopAt::kNever;
};

struct CompactOutcome {
    std::uint64_t removed_records = 0;
    std::optional<Corruption> corruption;
    bool has_stopped = false;
};

/// Lets a DirtyScan or a GroupCleaner process the bytes that it has asked for.
void feed_all(auto& reader, ByteView view) {
    const Bytes bytes(view.begin(), view.end());  // exact size, so that ASan detects overreads
    reader.feed(bytes);
    while (reader.step()) {
    }
}

/// Runs one round. Rewritten files get their final names immediately.
inline CompactOutcome compact(TestPartition& partition, const CompactOptions& options = {}) {
    Log& log = partition.log();
    CompactOutcome outcome;
    if (log.swapping()) log.swap_ended();
    if (log.is_swap_noted()) partition.checkpoint();
    const auto stable =
        segments_before(log.sealed_segments(), log.last_stable_offset(log.persisted_offset()));
    const Cleanable cleanable =
        find_cleanable(stable, log.cleaned_to(), partition.now, log.config().min_compaction_lag_ms);
    if (cleanable.is_empty()) return outcome;
    const auto sealed = stable.first(cleanable.segment_count);
    const std::vector<Segment> segments(sealed.begin(), sealed.end());
    const auto dirty =
        std::ranges::upper_bound(segments, cleanable.dirty_from, {}, &Segment::end_offset);
    const auto keys_max =
        static_cast<std::uint64_t>(cleanable.dirty_to.since(cleanable.dirty_from));
    OffsetMap map(options.map_bytes, keys_max, {1, 2}, cleanable.dirty_from, log.config().strategy);
    const auto aborted = std::make_shared<const AbortedRecords>(log.transactions().aborted());
    DirtyScan scan({dirty, segments.end()}, cleanable.dirty_from, aborted, map);
    while (const auto need = scan.need()) feed_all(scan, partition.dir.read(*need));
    outcome.corruption = scan.corruption();
    if (outcome.corruption) return outcome;
    CleaningRules rules{.map_end = scan.end(),
                        .now = partition.now,
                        .retained_from = partition.now,
                        .delete_retention_ms = log.config().delete_retention_ms,
                        .index_interval_bytes = log.config().index_interval_bytes,
                        .producer_tails = producer_tails(log.producers().states()),
                        .aborted = aborted,
                        .begun = std::make_shared<BegunTransactions>()};
    const auto end = std::ranges::lower_bound(segments, scan.end(), {}, &Segment::base_offset);
    for (std::span rest(segments.begin(), end); !rest.empty();) {
        const auto group = rest.first(group_size(rest, log.config().segment_bytes));
        rest = rest.subspan(group.size());
        GroupCleaner cleaner({group.begin(), group.end()}, rules, map);
        Bytes file;
        while (const auto need = cleaner.need()) {
            feed_all(cleaner, partition.dir.read(*need));
            const Bytes output = cleaner.take_output();
            file.insert(file.end(), output.begin(), output.end());
        }
        outcome.corruption = cleaner.corruption();
        if (outcome.corruption) return outcome;
        DLOG_ASSERT(file.size() == cleaner.segment().size_bytes, file.size());
        if (!cleaner.has_changed()) {
            log.forget_aborted(cleaner.emptied_markers());
            continue;
        }
        outcome.removed_records += cleaner.removed_records();
        outcome.has_stopped = options.stop == StopAt::kOffered;
        if (outcome.has_stopped) return outcome;
        const bool is_replaced = log.replace_segments(group, cleaner.segment());
        DLOG_ASSERT(is_replaced);
        log.forget_aborted(cleaner.emptied_markers());
        partition.checkpoint();
        for (const Segment& old : group) partition.dir.perform(RemoveSegment{old.base_offset});
        partition.dir.sync({}, true);
        partition.dir.logs[group.front().base_offset] = {
            .bytes = file, .synced = file, .is_name_synced = true};
        outcome.has_stopped = options.stop == StopAt::kRenamed;
        if (outcome.has_stopped) return outcome;
        partition.dir.perform(SealSegment{
            group.front().base_offset, std::make_shared<const SegmentIndex>(cleaner.take_index())});
        log.swap_ended();
        partition.checkpoint();
    }
    log.set_cleaned_to(scan.end());
    return outcome;
}

}  // namespace dlog::storage::testing
