#include "time_history.h"

#include <algorithm>

#include "node/core.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "port/entropy.h"
#include "record/batch.h"
#include "record/reader.h"
#include "transactions.h"

namespace dlog::simtest {

using partition::PartitionPtr;
using port::Task;

namespace {

constexpr Duration kTimedReadTimeout = milliseconds(100);
/// A cut is checked against the transactions this near to the chosen one.
constexpr std::size_t kCutNeighbours = 8;

bool is_in_cut(const storage::PartitionCut& cut, ProducerId producer, Offset offset) {
    return offset < cut.end && std::ranges::none_of(
                                   cut.excluded,
                                   [&](const auto& excluded) {
                                       return excluded.producer_id == producer &&
                                              excluded.first_offset <= offset;
                                   });
}

}  // namespace

Task<void> TimeHistory::watch(node::Core* core) {
    if (core->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core->work.enter();
    Random random(core->ports.entropy.next());
    std::map<std::pair<TopicId, PartitionId>, Offset> seen;
    while (co_await core->stopping.pause_for(core->ports.clock,
                                             milliseconds(random.between(20, 200)))) {
        for (const PartitionPtr& partition : core->shard.partitions()) {
            // Under write.caching, committed records can be lost and their offsets reused.
            if (partition->config().write_caching || partition->is_closed()) continue;
            const partition::PartitionKey& key = partition->key();
            co_await inspect(core, partition, &seen[{key.topic_id, key.partition}], &random);
        }
    }
}

Task<void> TimeHistory::inspect(node::Core* core, PartitionPtr partition, Offset* seen,
                                Random* random) {
    const partition::PartitionKey& key = partition->key();
    TimedLog& log = logs_[{key.topic_id, key.partition}];
    log.name = key.topic + "-" + std::to_string(key.partition.value);
    partition::CommitTimes& times = partition->commit_times();
    if (times.index().end() != partition->log_end_offset()) {
        history_.fail(log.name + ": the commit index does not end with the log");
    }
    const Offset from = std::max(*seen, partition->first_offset());
    const Offset end = partition->high_watermark();
    const std::uint64_t generation = partition->whole_log().generation;
    // A gap is inspected again after its refill.
    *seen = std::min(end, times.index().refill_start().value_or(end));
    if (from < end) {
        const std::string entries = co_await times.read_entries(from, end, true);
        ByteView bytes = as_bytes(entries);
        if (generation != partition->whole_log().generation) co_return;
        note_entries(log, storage::take_page(bytes).value());
    }
    if (random->chance(1, 3)) {
        co_await serve_read(core, partition, &log);
    }
    if (key.topic != steps_topic_) co_return;
    if (log.scanned < partition->high_watermark()) {
        const auto batches =
            co_await partition->read_records({.from = log.scanned, .max_bytes = 1 << 16});
        if (batches) note_batches(log, batches->view());
    }
    if (!log.ended.empty()) co_await check_cut(partition, &log, random);
}

void TimeHistory::narrow(TimedLog& log, Offset offset, Bounds bounds, std::string_view rule) {
    const auto at = static_cast<std::size_t>(offset.value);
    if (log.offsets.size() <= at) log.offsets.resize(at + 1);
    Bounds& known = log.offsets[at];
    if (bounds.earliest > known.latest || bounds.latest < known.earliest) {
        const auto text = [](Bounds one) {
            return "[" + std::to_string(one.earliest.value) + ", " +
                   std::to_string(one.latest.value) + "]";
        };
        return history_.fail(log.name + ", offset " + std::to_string(at) + ": " +
                             std::string(rule) + ": " + text(bounds) + " against " + text(known));
    }
    known = {std::max(known.earliest, bounds.earliest), std::min(known.latest, bounds.latest)};
}

void TimeHistory::note_entries(TimedLog& log, const storage::CommitPage& page) {
    Offset offset = page.start;
    for (const storage::CommitEntry& entry : page.entries) {
        for (; offset < entry.end; ++offset) {
            narrow(log, offset, {entry.earliest, entry.latest},
                   "a replica contradicts another replica, a read or a commit timestamp");
        }
        narrow(log, entry.end, {.earliest = entry.earliest}, "a timestamp decreases");
    }
}

/// The batch at the cut's end is later than the read, even if a future leader appends it.
Task<void> TimeHistory::serve_read(node::Core* core, PartitionPtr partition, TimedLog* log) {
    partition::CommitTimes& times = partition->commit_times();
    const HybridTime time = times.clock().read();
    if (!co_await times.advance_to(time, core->ports.clock.now() + kTimedReadTimeout)) co_return;
    const auto cut = co_await times.find_cut(time);
    if (!cut) co_return;
    if (!*cut) co_return history_.fail(log->name + ": the current time is in a gap");
    narrow(*log, (*cut)->end, {.earliest = time + 1}, "a read missed a batch");
}

void TimeHistory::note_batches(TimedLog& log, ByteView batches) {
    record::ReaderScratch scratch;
    record::BatchSplitter splitter(batches);
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        const record::BatchHeader& header = (*batch)->header;
        if (header.base_offset != log.scanned) continue;
        log.scanned = header.next_offset();
        if (header.is_control()) {
            auto open = log.open.extract(header.producer_id);
            if (open.empty()) continue;
            open.mapped().marker_offset = header.base_offset;
            open.mapped().marker = record::read_end_marker((*batch)->bytes).value();
            note_end(log, std::move(open.mapped()));
            continue;
        }
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        record::Record one;
        if (!reader || !reader->next(one).value_or(false) || !one.value) continue;
        Part& part = log.open[header.producer_id];
        part.attempt = parse_step(as_text(*one.value)).value().attempt;
        part.batches.push_back(header.base_offset);
    }
}

void TimeHistory::note_end(TimedLog& log, Part part) {
    const HybridTime time = part.marker.commit_time;
    if (part.marker.is_commit) {
        if (commit_times_.try_emplace(part.attempt, time).first->second != time) {
            history_.fail(log.name + ": a transaction's markers have different commit timestamps");
        }
        narrow(log, part.batches.back(), {.earliest = {}, .latest = time - 1},
               "a batch is not before its commit timestamp");
        narrow(log, part.marker_offset, {.earliest = time + 1},
               "a marker is not after its commit timestamp");
    }
    log.ended.push_back(std::move(part));
}

Task<void> TimeHistory::check_cut(PartitionPtr partition, TimedLog* log, Random* random) {
    const std::size_t count = log->ended.size();
    const std::size_t chosen = random->below(count);
    const Part& near = log->ended[chosen];
    const auto batch = static_cast<std::size_t>(near.batches.front().value);
    const bool is_at_commit = near.marker.is_commit && random->chance(2, 3);
    if (batch >= log->offsets.size()) co_return;
    const HybridTime time = is_at_commit ? near.marker.commit_time - random->between(0, 1)
                                         : log->offsets[batch].earliest;
    const Offset committed = partition->high_watermark();
    const std::uint64_t generation = partition->whole_log().generation;
    const auto cut = co_await partition->commit_times().find_cut(time);
    if (!cut || !*cut || generation != partition->whole_log().generation) co_return;
    const std::size_t last = std::min(count, chosen + kCutNeighbours);
    for (std::size_t at = chosen - std::min(chosen, kCutNeighbours); at < last; ++at) {
        const Part& part = log->ended[at];
        if (part.marker_offset >= committed) break;
        // Readers skip an aborted transaction whose marker is in the cut.
        if (!part.marker.is_commit && part.marker_offset < (*cut)->end) continue;
        const bool is_visible = part.marker.is_commit && part.marker.commit_time <= time;
        ++cut_checks_;
        for (const Offset offset : part.batches) {
            if (is_in_cut(**cut, part.marker.producer_id, offset) == is_visible) continue;
            history_.fail(log->name + ": the cut at " + std::to_string(time.value) +
                          (is_visible ? " lacks" : " has") + " the transactional batch at offset " +
                          std::to_string(offset.value));
        }
    }
}

}  // namespace dlog::simtest
