#include "backup/save_partition.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "backup/incremental.h"
#include "backup/saved_index.h"
#include "backup/source.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "record/builder.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;

namespace {

/// Kafka's default of delete.retention.ms.
constexpr std::int64_t kDeleteRetentionMs = 86'400'000;

/// A segment that is being written. One block is hashed and written while the next is fetched.
struct OpenSegment {
    objects::WriterPtr writer;
    Segment segment;
    transfer::Gaps gaps;
    merkle::Blake3 hash;
    stored::Background hashing;
    stored::Background writing;

    Task<Result<void>> hash_block(port::Spawn* spawn, Buffer block) {
        co_await spawn->offload([&] { hash.update(block.view()); });
        co_return {};
    }
    Task<Result<void>> write_block(Buffer block) {
        DLOG_CO_TRY(co_await writer->write(std::vector<Buffer>(1, block)));
        co_return {};
    }
    Task<Result<void>> settle() {
        static_cast<void>(co_await hashing.join());
        co_return co_await writing.join();
    }
};

class PartitionSaver {
  public:
    PartitionSaver(Saving* saving, const transfer::TopicDefinition* topic, SavedPartition* saved,
                   Offset end)
        : saving_(*saving),
          at_(saving->at),
          cluster_(saving->cluster),
          topic_(*topic),
          saved_(*saved),
          end_(end),
          place_(client::partition_text(topic->name, saved->number)) {}

    Task<Result<void>> run(std::optional<Cut> cut);

  private:
    Task<Result<void>> copy();
    Task<Result<void>> fetch_all(client::Fetcher* fetcher);
    Result<std::vector<Buffer>> clip(const client::Fetched& fetched) const;
    Task<Result<void>> append(Buffer block);
    Task<Result<void>> close_segment();
    Task<Result<void>> commit(std::unique_ptr<OpenSegment> open);
    Task<Result<LeafFile>> save_leaves(transfer::Gaps* gaps);
    Task<Result<void>> save_tree();
    Task<Result<void>> follow_start();
    void begin_again(Offset start);
    [[nodiscard]] std::string directory() const;
    [[nodiscard]] std::string name_of(Offset first, std::string_view ending) const;

    Saving& saving_;
    const Destination at_;
    client::Cluster& cluster_;
    const transfer::TopicDefinition& topic_;
    SavedPartition& saved_;
    const Offset end_;
    const std::string place_;
    Offset position_;
    int restarts_ = 0;
    std::unique_ptr<OpenSegment> open_;
    /// Syncs the previous segment while the next one is written.
    stored::Background committing_;
};

Task<Result<void>> PartitionSaver::run(std::optional<Cut> cut) {
    if (saved_.segments.empty()) saved_.caught_up_at = saving_.manifest.started_at;
    const bool is_continued = !saved_.segments.empty();
    DLOG_CO_TRY(co_await copy());
    const std::int64_t kept_ms =
        transfer::number_of(topic_, "delete.retention.ms").value_or(kDeleteRetentionMs);
    if (is_continued && restarts_ == 0 && is_compacted(topic_) && !saving_.has_failed &&
        may_lack_deletions(saved_, at_.now(), kept_ms)) {
        at_.observer.noted(place_ + " is saved in full: it was compacted, and its last backup is " +
                           "older than delete.retention.ms");
        begin_again(saved_.start);
        DLOG_CO_TRY(co_await copy());
    }
    if (saving_.has_failed) co_return {};
    if (cut) DLOG_CO_TRY(co_await save_index(&saving_, &topic_, &saved_, *cut, directory()));
    saved_.caught_up_at = saving_.manifest.started_at;
    saved_.caught_up_end = end_;
    if (topic_.is_verified()) DLOG_CO_TRY(co_await save_tree());
    co_return {};
}

Task<Result<void>> PartitionSaver::copy() {
    while (saved_.end < end_ && !saving_.has_failed) {
        position_ = saved_.end;
        client::Fetcher fetcher(cluster_,
                                fetcher_config(saving_.limits.fetch_bytes, topic_.address()));
        fetcher.assign(topic_.address(), saved_.number, position_);
        const auto fetched = co_await fetch_all(&fetcher);
        co_await fetcher.close();
        // Keep the batches fetched before a failure for the next attempt.
        const auto closed = co_await close_segment();
        const auto committed = co_await committing_.join();
        const bool is_out_of_range =
            !fetched && fetched.error().of_cluster &&
            fetched.error().of_cluster->code == protocol::ErrorCode::kOffsetOutOfRange;
        if (!is_out_of_range) DLOG_CO_TRY(fetched);
        DLOG_CO_TRY(closed);
        DLOG_CO_TRY(committed);
        saved_.end = position_;
        if (is_out_of_range) DLOG_CO_TRY(co_await follow_start());
    }
    co_return {};
}

Task<Result<void>> PartitionSaver::fetch_all(client::Fetcher* fetcher) {
    while (position_ < end_ && !saving_.has_failed) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await fetch_next(cluster_, *fetcher, topic_.address(), topic_.id));
        DLOG_CO_TRY_ASSIGN(const std::vector<Buffer> blocks, clip(fetched));
        for (const Buffer& block : blocks) {
            auto appended = co_await append(block);
            if (appended) continue;
            if (open_ != nullptr) {
                static_cast<void>(co_await open_->settle());
                co_await open_->writer->abort();
                open_.reset();
            }
            co_return appended;
        }
        position_ = std::min(fetched.next_offset, end_);
        if (fetched.error && position_ < end_) co_return unexpected(*fetched.error);
        if (open_ != nullptr && open_->segment.file.size_bytes >= saving_.limits.segment_bytes) {
            DLOG_CO_TRY(co_await close_segment());
        }
    }
    co_return {};
}

/// Returns the batches in [position_, end_), joined into as few buffers as possible.
Result<std::vector<Buffer>> PartitionSaver::clip(const client::Fetched& fetched) const {
    std::vector<Buffer> blocks;
    std::vector<ByteView> run;
    const auto end_run = [&] {
        if (!run.empty()) blocks.push_back(client::join_batches(fetched.frame, run));
        run.clear();
    };
    Offset next = position_;
    for (const ByteView batch : fetched.batches) {
        const record::BatchHeader header = *record::read_batch_header(batch);
        if (header.base_offset >= end_ || next >= end_) break;
        // A log may start within a batch.
        const bool is_inside = (header.base_offset >= next || next == saved_.start) &&
                               header.base_offset >= Offset{0} && header.next_offset() <= end_;
        if (header.next_offset() <= next || (!is_inside && header.record_count > 0)) {
            return failed(place_ + " has changed at offset " + std::to_string(next.value) +
                              " during the backup",
                          "run the command again, with --full");
        }
        if (is_inside) {
            run.push_back(batch);
        } else {
            // After compaction, one empty batch can cover the offsets of many, so clip it to the
            // range.
            end_run();
            blocks.push_back(record::make_empty_batch(std::max(header.base_offset, next),
                                                      std::min(header.next_offset(), end_),
                                                      header.leader_epoch));
        }
        next = header.next_offset();
    }
    end_run();
    return blocks;
}

Task<Result<void>> PartitionSaver::append(Buffer block) {
    if (open_ == nullptr) {
        const Offset first = record::read_batch_header(block.view())->base_offset;
        std::string name = name_of(first, ".log");
        DLOG_CO_TRY_ASSIGN(objects::WriterPtr writer, co_await at_.store.create(name, {}));
        open_ = std::make_unique<OpenSegment>();
        open_->writer = std::move(writer);
        open_->segment.file.name = std::move(name);
    }
    DLOG_CO_TRY(co_await open_->settle());
    Contents& contents = open_->segment.contents;
    for (record::BatchSplitter batches(block.view()); !batches.rest().empty();) {
        contents.add((*batches.next())->header);
    }
    if (topic_.is_verified()) {
        DLOG_CO_TRY(transfer::find_gaps(block.view(), position_, contents.end(), open_->gaps));
    }
    at_.observer.advanced(contents.end().since(position_), block.size());
    position_ = contents.end();
    open_->segment.file.size_bytes += block.size();
    open_->hashing.start(at_.ports.spawn, open_->hash_block(&at_.ports.spawn, block));
    open_->writing.start(at_.ports.spawn, open_->write_block(block));
    co_return {};
}

Task<Result<void>> PartitionSaver::close_segment() {
    if (open_ == nullptr) co_return {};
    std::unique_ptr<OpenSegment> open = std::move(open_);
    auto earlier = co_await committing_.join();
    if (earlier) {
        committing_.start(at_.ports.spawn, commit(std::move(open)));
    } else {
        static_cast<void>(co_await open->settle());
        co_await open->writer->abort();
    }
    co_return earlier;
}

Task<Result<void>> PartitionSaver::commit(std::unique_ptr<OpenSegment> open) {
    DLOG_CO_TRY(co_await open->settle());
    DLOG_CO_TRY(co_await open->writer->commit());
    Segment& segment = open->segment;
    segment.file.hash = open->hash.finish();
    while (!open->gaps.empty()) {
        DLOG_CO_TRY_ASSIGN(LeafFile leaves, co_await save_leaves(&open->gaps));
        segment.leaves.push_back(std::move(leaves));
    }
    DLOG_ASSERT(segment.contents.end() > saved_.end, segment.contents.end(), saved_.end);
    saved_.end = segment.contents.end();
    saved_.segments.push_back(std::move(segment));
    saving_.count_written(saved_.segments.back().file);
    co_return {};
}

Task<Result<LeafFile>> PartitionSaver::save_leaves(transfer::Gaps* gaps) {
    DLOG_CO_TRY_ASSIGN(const transfer::Piece piece,
                       co_await transfer::read_leaves(cluster_, {topic_.address(), saved_.number},
                                                      gaps, cluster_.default_deadline()));
    DLOG_CO_TRY_ASSIGN(File file,
                       co_await write_small(at_, name_of(piece.first, ".leaves"), piece.bytes));
    saving_.count_written(file);
    co_return LeafFile{std::move(file), piece.first, piece.end};
}

Task<Result<void>> PartitionSaver::save_tree() {
    const Offset known = saved_.early_leaves.empty() ? Offset{0} : saved_.early_leaves.back().end;
    transfer::Gaps gaps;
    if (known < saved_.start) gaps.push_back({known, saved_.start});
    while (!gaps.empty()) {
        DLOG_CO_TRY_ASSIGN(LeafFile leaves, co_await save_leaves(&gaps));
        saved_.early_leaves.push_back(std::move(leaves));
    }
    if (end_ == Offset{0}) co_return {};
    DLOG_CO_TRY_ASSIGN(saved_.tree, co_await transfer::read_signed_tree(
                                        cluster_, {topic_.address(), saved_.number}, end_,
                                        cluster_.default_deadline()));
    co_return {};
}

/// Restarts at the new log start offset, after retention has deleted records that were not saved
/// yet.
Task<Result<void>> PartitionSaver::follow_start() {
    DLOG_CO_TRY_ASSIGN(
        const auto starts,
        co_await client::list_offsets(cluster_, topic_.address(), std::vector(1, saved_.number),
                                      client::kEarliestOffset, cluster_.default_deadline()));
    if (starts.empty() || starts.front().offset <= position_) {
        co_return failed(place_ + " has lost the records from offset " +
                             std::to_string(position_.value) + " onward during the backup",
                         "run the command again");
    }
    begin_again(std::min(starts.front().offset, end_));
    at_.observer.noted(place_ + ": the records before offset " +
                       std::to_string(saved_.start.value) + " were deleted during the backup");
    co_return {};
}

void PartitionSaver::begin_again(Offset start) {
    std::vector<LeafFile> early_leaves = std::move(saved_.early_leaves);
    saved_ = nothing_saved(saved_.number, start, saving_.manifest.started_at);
    saved_.early_leaves = std::move(early_leaves);
    ++restarts_;
}

/// File names are never reused after a restart, because another backup may already reference the
/// earlier file.
std::string PartitionSaver::directory() const {
    const std::string again = restarts_ == 0 ? "" : '.' + std::to_string(restarts_);
    return dir_of(saving_.manifest.id) + topic_.name + '/' + std::to_string(saved_.number) + again +
           '/';
}

std::string PartitionSaver::name_of(Offset first, std::string_view ending) const {
    return directory() + offset_name(first) + std::string(ending);
}

}  // namespace

void Saving::count_written(const File& file) {
    written_bytes += file.size_bytes;
    has_changed = true;
    changed.notify_all();
}

Task<Result<void>> save_partition(Saving* saving, const transfer::TopicDefinition* topic,
                                  SavedPartition* saved, Offset end, std::optional<Cut> cut) {
    DLOG_ASSERT(saved->end <= end, saved->end, end);
    PartitionSaver saver(saving, topic, saved, end);
    co_return co_await saver.run(std::move(cut));
}

}  // namespace dlog::backup
