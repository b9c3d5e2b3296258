#include "backup/restore_partition.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "backup/source.h"
#include "client/copies.h"
#include "client/partition_text.h"
#include "metadata/settings/retention_lock.h"
#include "record/reader.h"

namespace dlog::backup {

using port::Task;

namespace {

Task<client::Result<Buffer>> piece_at(Destination at, const SavedPartition* saved, Offset first) {
    auto piece = co_await read_leaves_at(at, saved, first);
    if (!piece) co_return transfer::refused(piece.error().text);
    co_return *std::move(piece);
}

class PartitionRestorer {
  public:
    PartitionRestorer(Destination at, client::Cluster& cluster, const Copy* copy,
                      const SavedPartition* saved)
        : at_(at), cluster_(cluster), copy_(*copy), saved_(*saved) {}

    Task<Result<void>> run(const Ending* ending) {
        DLOG_CO_TRY(co_await send({}));
        const Offset truncated_end = copy_.definition.truncated_end(saved_.number);
        const Offset start = std::max(saved_.start, std::min(truncated_end, ending->end));
        // The start of a locked or held partition can move only while it has no records.
        if (metadata::protected_age_ms(copy_.definition.settings) > 0) early_start_ = start;
        const BatchSink sink = [&](Buffer batches, Offset /*end*/) {
            return append(std::move(batches), ending->whole_end);
        };
        for (const Segment& segment : saved_.segments) {
            if (segment.contents.first >= ending->whole_end) break;
            compacted_end_ = std::min(segment.compacted_end.value_or(Offset{0}), ending->whole_end);
            if (segment.contents.end() <= position_) {
                at_.observer.advanced(segment.contents.record_count, 0);
            } else {
                DLOG_CO_TRY(co_await read_segment(at_, &segment, sink));
            }
        }
        for (const Buffer& batch : ending->tail) DLOG_CO_TRY(co_await append(batch, ending->end));
        while (position_ < ending->end) DLOG_CO_TRY(co_await send({.to = ending->end}));
        if (position_ != ending->end) {
            co_return failed(client::partition_text(copy_.definition.name, saved_.number) +
                                 " has records that are not from this backup",
                             "delete the topic, and run the command again");
        }
        if (copy_.definition.is_verified()) {
            const transfer::PieceSource pieces = [this](Offset first, Offset /*end*/) {
                return piece_at(at_, &saved_, first);
            };
            DLOG_CO_TRY(co_await transfer::complete_tree(
                cluster_, {copy_.definition.name, saved_.number}, copy_.source, pieces));
        }
        if (start_ < start) DLOG_CO_TRY(co_await send({.to = position_, .start = start}));
        if (start_ < start) {
            co_return failed(
                client::partition_text(copy_.definition.name, saved_.number) +
                    " is locked or held, and has records that were deleted before the backup",
                "restore it under another name with --as");
        }
        co_return {};
    }

  private:
    /// Appends the batches that the restored partition lacks, up to `limit`.
    Task<Result<void>> append(Buffer batches, Offset limit) {
        for (;;) {
            std::vector<ByteView> wanted;
            Offset to;
            for (record::BatchSplitter splitter(batches.view()); !splitter.rest().empty();) {
                const auto [bytes, header] = **splitter.next();
                const Offset next = header.next_offset();
                if (next <= std::max(position_, saved_.start) || next > limit) continue;
                wanted.push_back(bytes);
                to = next;
            }
            if (wanted.empty()) co_return {};
            DLOG_CO_TRY(
                co_await send({.to = to, .batches = client::join_batches(batches, wanted)}));
        }
    }

    /// Without `append.to`, this only queries the partition's offset range.
    Task<Result<void>> send(client::CopyAppend append) {
        append.topic = copy_.definition.name;
        append.partition = saved_.number;
        append.source = copy_.source;
        append.compacted_end = compacted_end_;
        if (append.to != kNoOffset) append.from = position_;
        if (append.to != kNoOffset && start_ < early_start_)
            append.start = std::min(early_start_, append.to);
        const bool must_move = append.to > position_;
        DLOG_CO_TRY_ASSIGN(
            const client::CopyRange range,
            co_await client::append_copy(cluster_, std::move(append), failover_deadline(cluster_)));
        if (range.end < position_ || (must_move && range.end == position_)) {
            co_return failed(client::partition_text(copy_.definition.name, saved_.number) +
                             " lost records during the restore");
        }
        start_ = range.start;
        position_ = range.end;
        co_return {};
    }

    const Destination at_;
    client::Cluster& cluster_;
    const Copy& copy_;
    const SavedPartition& saved_;
    /// The start and end offsets of the restored partition.
    Offset start_;
    Offset position_;
    /// Each append moves the start toward this offset.
    Offset early_start_ = kNoOffset;
    /// The GC threshold of the segment that is being restored.
    Offset compacted_end_;
};

}  // namespace

Task<Result<void>> restore_partition(Destination at, client::Cluster& cluster, const Copy* copy,
                                     const SavedPartition* saved, const Ending* ending) {
    PartitionRestorer restorer(at, cluster, copy, saved);
    co_return co_await restorer.run(ending);
}

}  // namespace dlog::backup
