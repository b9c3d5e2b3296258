#include "plain_twin.h"

#include <algorithm>

#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "record/end_marker.h"

namespace dlog::simtest {

using partition::Partition;
using partition::PartitionPtr;
using port::Task;

namespace {

/// A leader may count bytes towards retention.bytes that are not committed yet.
constexpr std::uint64_t kUncommittedBytesMax = 12 << 10;

Task<void> run_inline(std::move_only_function<void()> work) {
    work();
    co_return;
}

}  // namespace

void PlainTwin::complain(Offset offset, const std::string& what) {
    history_.fail(name_ + " offset " + std::to_string(offset.value) + ": " + what);
}

std::size_t PlainTwin::index_of(Offset offset) const {
    const auto found = std::ranges::partition_point(
        batches_, [&](const Batch& batch) { return batch.header.next_offset() <= offset; });
    return static_cast<std::size_t>(found - batches_.begin());
}

std::optional<Offset> PlainTwin::any_offset(const Partition& partition, Random& random) const {
    if (batches_.empty()) return std::nullopt;
    const Offset start =
        std::max(partition.log_start_offset(), batches_.front().header.base_offset);
    const Offset end = std::min(partition.high_watermark(), end_);
    if (start >= end) return std::nullopt;
    const std::int64_t boundary = partition.local_log_start_offset().value + random.between(-20, 5);
    if (random.chance(1, 3)) return Offset(std::clamp(boundary, start.value, end.value - 1));
    return Offset(random.between(start.value, end.value - 1));
}

Task<void> PlainTwin::follow(PartitionPtr partition) {
    skip_to(partition->log_start_offset());
    if (end_ >= partition->high_watermark()) co_return;
    const auto batches = co_await partition->read_records({.from = end_, .max_bytes = 1 << 18});
    if (batches) append(batches->view());
}

void PlainTwin::skip_to(Offset start) {
    if (end_ >= start) return;
    batches_.clear();
    end_ = start;
}

void PlainTwin::append(ByteView batches) {
    record::BatchSplitter splitter(batches);
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        const record::BatchHeader& header = (*batch)->header;
        if (header.base_offset > end_ || header.next_offset() <= end_) continue;
        batches_.push_back({.header = header, .position = size_bytes_});
        size_bytes_ += header.size_bytes();
        end_ = header.next_offset();
        if (header.is_control()) {
            end_transaction(header, record::read_end_marker((*batch)->bytes).value().is_commit);
        } else if (header.is_transactional()) {
            open_.try_emplace(header.producer_id, header.base_offset);
        }
    }
}

void PlainTwin::end_transaction(const record::BatchHeader& marker, bool is_commit) {
    const auto open = open_.extract(marker.producer_id);
    if (open.empty() || is_commit) return;
    aborted_.push_back({marker.producer_id, open.mapped(), marker.base_offset});
    for (std::size_t at = index_of(open.mapped()); at < batches_.size(); ++at) {
        if (batches_[at].header.producer_id == marker.producer_id) batches_[at].is_aborted = true;
    }
}

// --- Reads

Offset PlainTwin::compare_batches(Offset from, ByteView batches) {
    Offset end = from;
    record::BatchSplitter splitter(batches);
    std::size_t at = index_of(from);
    for (auto batch = splitter.next(); batch && *batch && at < batches_.size();
         batch = splitter.next()) {
        const record::BatchHeader& got = (*batch)->header;
        const record::BatchHeader& wanted = batches_[at++].header;
        if (got.base_offset != wanted.base_offset || got.leader_epoch != wanted.leader_epoch ||
            got.crc != wanted.crc || !record::verify_crc((*batch)->bytes)) {
            complain(wanted.base_offset, "a read differs from the twin");
            break;
        }
        end = got.next_offset();
    }
    return end;
}

Task<void> PlainTwin::check_read(PartitionPtr partition, Random* random) {
    const auto from = any_offset(*partition, *random);
    if (!from) co_return;
    if (!aborted_.empty() && random->chance(2, 3)) {
        co_return co_await check_aborted(partition, *from, random);
    }
    const bool is_remote = *from < partition->local_log_start_offset();
    const auto batches =
        co_await partition->read_records({.from = *from, .max_bytes = 1 + random->below(8000)});
    if (*from < partition->log_start_offset() || batches_.empty()) co_return;
    if (!batches) {
        if (batches.error() != partition::Error::kOffsetOutOfRange) co_return;
        // Under write.caching the log may have lost its end meanwhile.
        if (*from < partition->high_watermark())
            complain(*from, "it is in the log, but out of range");
        co_return;
    }
    if (compare_batches(*from, batches->view()) > *from) {
        remote_checks.reads += is_remote ? 1 : 0;
    } else if (*from < partition->high_watermark()) {
        complain(*from, "a read below the high watermark returned no batch");
    }
}

Task<void> PlainTwin::check_aborted(PartitionPtr partition, Offset from, Random* random) {
    if (from >= partition->last_stable_offset()) co_return;
    const bool is_remote = from < partition->local_log_start_offset();
    const auto read = co_await partition->read({.from = from,
                                                .max_bytes = 1 + random->below(3000),
                                                .at_least_one = true,
                                                .isolation = partition::Isolation::kCommitted});
    if (!read || read->size_bytes == 0) co_return;
    remote_checks.reads += is_remote ? 1 : 0;
    const auto is_same = [](const Aborted& ours, const storage::AbortedTransaction& theirs) {
        return ours.producer == theirs.producer_id && ours.first == theirs.first_offset;
    };
    for (std::size_t at = index_of(from); at < index_of(read->next_offset); ++at) {
        const record::BatchHeader& header = batches_[at].header;
        if (!batches_[at].is_aborted || header.is_control()) continue;
        const Aborted& ours = *std::ranges::find_if(aborted_, [&](const Aborted& one) {
            return one.producer == header.producer_id && one.marker > header.base_offset;
        });
        if (std::ranges::none_of(read->aborted, std::bind_front(is_same, ours))) {
            complain(header.base_offset, "a read lacks the aborted transaction of this batch");
        }
    }
    for (const storage::AbortedTransaction& theirs : read->aborted) {
        if (theirs.marker_offset >= end_) continue;
        if (std::ranges::none_of(aborted_,
                                 [&](const auto& ours) { return is_same(ours, theirs); })) {
            complain(theirs.first_offset, "a read reports a transaction that was not aborted");
        }
    }
}

// --- Lookups

Task<void> PlainTwin::check_lookup(PartitionPtr partition, port::Clock* clock, Random* random) {
    const auto offset = any_offset(*partition, *random);
    // The lookups cover the whole log, so the twin must have its start.
    if (!offset || batches_.front().header.base_offset > partition->log_start_offset()) co_return;
    check_epoch(*partition, *offset);
    check_count(*partition, *offset);
    Timestamp time = batches_[index_of(*offset)].header.max_timestamp;
    time.ms += random->between(-1, 1);
    switch (random->below(6)) {
        case 0:
        case 1:
            co_return co_await check_timestamp(partition, time);
        case 2:
            co_return co_await check_max_timestamp(partition);
        case 3:
            co_return co_await note_cut(partition, clock->now() + milliseconds(100));
        default:
            co_return co_await check_cut(partition, random);
    }
}

Task<void> PlainTwin::check_timestamp(PartitionPtr partition, Timestamp time) {
    const Offset start = partition->log_start_offset();
    const Offset local_start = partition->local_log_start_offset();
    const Offset end = std::min(partition->high_watermark(), end_);
    const auto found = co_await partition->offset_for_timestamp(time, run_inline);
    if (!found || partition->log_start_offset() != start) co_return;
    // All records of a batch have the same timestamp. The search may skip markers.
    for (std::size_t at = index_of(start); at < index_of(end); ++at) {
        const record::BatchHeader& header = batches_[at].header;
        if (header.max_timestamp < time) continue;
        const Offset wanted = std::max(header.base_offset, start);
        if (found->offset == wanted && found->timestamp == header.max_timestamp &&
            found->leader_epoch == header.leader_epoch) {
            remote_checks.timestamps += wanted < local_start ? 1 : 0;
            co_return;
        }
        if (header.is_control()) continue;
        co_return complain(wanted, "a timestamp lookup found offset " +
                                       std::to_string(found->offset.value) + " of epoch " +
                                       std::to_string(found->leader_epoch.value));
    }
    if (found->offset != kNoOffset && found->offset < end) {
        complain(found->offset, "a timestamp lookup found a record that is too old");
    }
}

Task<void> PlainTwin::check_max_timestamp(PartitionPtr partition) {
    // A segment's maximum may belong to a record that is deleted or not committed.
    const Offset end = partition->high_watermark();
    const auto is_stable = [&] {
        return partition->log_start_offset() == Offset(0) && partition->log_end_offset() == end;
    };
    if (!is_stable() || end > end_) co_return;
    const auto found = co_await partition->offset_of_max_timestamp(run_inline);
    if (!found || !is_stable()) co_return;
    const auto last = batches_.begin() + static_cast<std::ptrdiff_t>(index_of(end));
    const auto newest = std::ranges::max_element(
        batches_.begin(), last, {}, [](const Batch& batch) { return batch.header.max_timestamp; });
    if (newest->header.is_control() || found->offset == newest->header.base_offset) co_return;
    complain(newest->header.base_offset,
             "the maximum timestamp was found at offset " + std::to_string(found->offset.value));
}

void PlainTwin::check_epoch(const Partition& partition, Offset offset) {
    std::size_t at = index_of(offset);
    const LeaderEpoch epoch = batches_[at].header.leader_epoch;
    if (partition.epoch_of(offset) != epoch) complain(offset, "its epoch differs from the twin");
    while (at < batches_.size() && batches_[at].header.leader_epoch == epoch) ++at;
    if (at >= index_of(partition.high_watermark())) return;
    const auto end = partition.end_of_epoch(epoch);
    if (end && (end->epoch != epoch || end->end_offset != batches_[at].header.base_offset)) {
        complain(offset, "the end of its epoch differs from the twin");
    }
}

void PlainTwin::check_count(const Partition& partition, Offset offset) {
    const Offset end = partition.last_stable_offset();
    // The twin must know how each transaction below `end` has ended.
    if (partition.high_watermark() > end_) return;
    for (const Offset from : {partition.log_start_offset(), offset}) {
        const auto counted = from <= end ? partition.count_committed(end, from) : std::nullopt;
        if (!counted) continue;
        std::int64_t wanted = 0;
        for (std::size_t at = index_of(from); at < index_of(end); ++at) {
            const record::BatchHeader& header = batches_[at].header;
            if (header.is_control() || batches_[at].is_aborted) continue;
            wanted += header.next_offset().value - std::max(header.base_offset, from).value;
        }
        if (*counted == wanted) continue;
        complain(from, std::to_string(*counted) +
                           " records are counted from here, and the twin has " +
                           std::to_string(wanted));
    }
}

Task<void> PlainTwin::note_cut(PartitionPtr partition, Instant deadline) {
    partition::CommitTimes& times = partition->commit_times();
    const HybridTime time = times.clock().read();
    if (!co_await times.advance_to(time, deadline)) co_return;
    const auto cut = co_await times.find_cut(time);
    if (cut && *cut) cuts_.emplace_back(time, (*cut)->end);
}

Task<void> PlainTwin::check_cut(PartitionPtr partition, Random* random) {
    if (cuts_.empty()) co_return;
    const auto [time, end] = cuts_[random->below(cuts_.size())];
    if (end >= partition->high_watermark()) co_return;
    const bool is_remote = end < partition->local_log_start_offset();
    const auto cut = co_await partition->commit_times().find_cut(time);
    if (!cut || !*cut || end < partition->log_start_offset()) co_return;
    remote_checks.cuts += is_remote ? 1 : 0;
    if ((*cut)->end == end) co_return;
    complain(end, "a cut that ended here now ends at " + std::to_string((*cut)->end.value));
}

// --- The log start offset

void PlainTwin::check_start(const Partition& partition, Offset deleted_to, Timestamp now) {
    const Offset start = partition.log_start_offset();
    // The leader moves the start, and the twin must have all that it has counted.
    if (start <= checked_start_ || !partition.leadership().is_here) return;
    if (!partition.leadership().knows_committed || partition.high_watermark() > end_) return;
    const Offset from = std::max(std::exchange(checked_start_, start), deleted_to);
    if (start <= from) return;
    const storage::LogConfig& config = partition.config();
    const std::size_t kept = index_of(start);
    const std::uint64_t kept_bytes =
        kept < batches_.size() ? size_bytes_ - batches_[kept].position : 0;
    if (config.retention_bytes >= 0 &&
        kept_bytes + kUncommittedBytesMax >= static_cast<std::uint64_t>(config.retention_bytes)) {
        return;
    }
    for (std::size_t at = index_of(from); at < kept; ++at) {
        if (now.ms - batches_[at].header.max_timestamp.ms >= config.retention_ms) continue;
        return complain(start, "the log starts here, with " + std::to_string(kept_bytes) +
                                   " bytes, although retention keeps earlier records");
    }
}

}  // namespace dlog::simtest
