#include "tiers/node/manager/segment_upload.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "partition/commit_times.h"
#include "port/spawn.h"
#include "tiers/segment_builder.h"

namespace dlog::tiermanager {

using port::Task;

namespace {

constexpr std::uint64_t kReadBytes = 1 << 20;

class SegmentUpload {
  public:
    SegmentUpload(Context& context, partition::Partition& log, UploadRequest request)
        : context_(context),
          log_(log),
          epoch_(log.leader_epoch()),
          request_(std::move(request)),
          builder_(request_.id, context.settings.chunk_bytes) {}

    Task<Result<tiers::RemoteSegment>> run() {
        auto writer = co_await context_.store.create(tiers::log_object_name(request_.id), {});
        if (!writer) co_return failure(writer.error());
        auto copied = co_await copy_batches(writer->get());
        if (copied) copied = co_await copy_commit_index();
        if (!copied) {
            co_await (*writer)->abort();
            co_return unexpected(std::move(copied.error()));
        }
        if (const auto done = co_await (*writer)->commit(); !done) co_return failure(done.error());
        const Offset end = builder_.end();
        auto built = std::move(builder_).finish(end, std::move(request_.aborted), last_append_);
        if (!built) co_return rejected("its index is too large; lower tier.segment.bytes");
        writer = co_await context_.store.create(tiers::index_object_name(request_.id), {});
        if (!writer) co_return failure(writer.error());
        auto done = co_await (*writer)->write(std::move(built->meta));
        if (done) done = co_await (*writer)->commit();
        if (!done) co_return failure(done.error());
        co_return std::move(built->segment);
    }

  private:
    [[nodiscard]] std::unexpected<std::string> rejected(const std::string& reason) const {
        return unexpected("cannot upload " + tiers::log_object_name(request_.id) + ": " + reason);
    }
    [[nodiscard]] std::unexpected<std::string> unreadable(Offset offset,
                                                          std::string_view why) const {
        return rejected("reading offset " + std::to_string(offset.value) +
                        " failed: " + std::string(why));
    }

    Task<Result<void>> copy_batches(objects::Writer* writer) {
        const port::Ports& ports = context_.core.ports;
        while (builder_.end() < request_.limit && builder_.size_bytes() < request_.size_bytes) {
            const Offset from = builder_.end();
            if (log_.leader_epoch() != epoch_ || !log_.leadership().is_here)
                co_return rejected("this node no longer leads the partition");
            auto batches = co_await log_.read_records(
                {.from = from,
                 .max_bytes = std::min(kReadBytes, request_.size_bytes - builder_.size_bytes()),
                 .limit = request_.limit});
            if (!batches) co_return unreadable(from, partition::error_name(batches.error()));
            // Checksums and hashes would delay the producers of this core.
            storage::Result<void> added;
            co_await ports.spawn.offload([&] { added = builder_.add(batches->view()); });
            if (!added || builder_.end() <= from || builder_.end() > request_.limit)
                co_return unreadable(from, "the batches are corrupt");
            const Instant paid = context_.upload_rate.spend(context_.now(), batches->size());
            if (context_.stopping.is_raised() ||
                (paid > context_.now() &&
                 !co_await context_.stopping.pause_until(ports.clock, paid)))
                co_return rejected("the node is stopping");
            std::vector<Buffer> parts;
            parts.push_back(*std::move(batches));
            const auto written = co_await writer->write(std::move(parts));
            if (!written) co_return failure(written.error());
        }
        co_return Result<void>();
    }

    Task<Result<void>> copy_commit_index() {
        const Offset end = builder_.end();
        HybridTime latest;
        for (Offset from = request_.id.start; from < end;) {
            auto page = co_await log_.commit_times().read_index(from);
            if (!page) co_return unreadable(from, partition::error_name(page.error()));
            if (page->end() <= from) break;
            from = page->end();
            if (page->start < end && from >= end) latest = page->find(end - 1)->latest;
            builder_.add_commit_page(*std::move(page), end);
        }
        last_append_ = context_.core.shard.wall_now();
        if (latest > HybridTime{})
            last_append_.ms = std::min(last_append_.ms, Duration{latest.value}.ms() + 1);
        co_return Result<void>();
    }

    Context& context_;
    partition::Partition& log_;
    const LeaderEpoch epoch_;
    UploadRequest request_;
    tiers::SegmentBuilder builder_;
    Timestamp last_append_ = kNoTimestamp;
};

}  // namespace

Task<Result<tiers::RemoteSegment>> upload_segment(Context* context, partition::PartitionPtr log,
                                                  UploadRequest request) {
    SegmentUpload upload(*context, *log, std::move(request));
    co_return co_await upload.run();
}

}  // namespace dlog::tiermanager
