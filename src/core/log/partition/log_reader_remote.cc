// Reads under record-level replication (replication.mode=record). Where this replica has only
// placeholder batches, the records are fetched from another replica.

#include <cstring>
#include <utility>

#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/log_reader.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/record_source.h"
#include "partition/services.h"
#include "record/batch.h"
#include "record/run.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

namespace {

/// Validates bytes from another node: they must be complete, contiguous batches with records, the
/// first containing `from` and none extending past `next`.
bool are_wanted(ByteView bytes, Offset from, Offset next) {
    record::BatchSplitter splitter(bytes);
    Offset at = from;
    while (true) {
        const auto item = splitter.next();
        if (!item) return false;
        if (!*item) return at > from;
        const record::BatchHeader& header = (*item)->header;
        const bool continues = at == from
                                   ? header.base_offset <= from && from < header.next_offset()
                                   : header.base_offset == at;
        if (!continues || header.next_offset() > next || header.is_placeholder()) return false;
        if (!record::verify_crc((*item)->bytes)) return false;
        at = header.next_offset();
    }
}

Task<port::DiskResult<Buffer>> gather(port::Disk& disk, std::vector<port::OutPart> parts,
                                      std::size_t size_bytes) {
    if (parts.size() == 1) co_return co_await port::load(disk, std::move(parts.front()));
    Buffer all = Buffer::allocate(size_bytes);
    std::size_t at = 0;
    for (port::OutPart& part : parts) {
        const auto bytes = co_await port::load(disk, std::move(part));
        if (!bytes) co_return std::unexpected(bytes.error());
        std::memcpy(all.mutable_data() + at, bytes->data(), bytes->size());
        at += bytes->size();
    }
    co_return all;
}

}  // namespace

bool LogReader::may_be_outlined(Offset from) const {
    return state_.config().spreads_records && from < outlined_to_;
}

/// Reads records from this replica or another one, but not from tiered storage.
Task<Result<Buffer>> LogReader::read_replicas(ReadRequest request) {
    const PartitionState::Work work = state_.begin_work();
    Offset next = limit_of(request);
    request.at_least_one = true;
    auto held = co_await read_held(request);
    if (held) {
        auto bytes =
            co_await gather(services_.ports.disk, std::move(held->parts), held->size_bytes);
        if (!bytes) co_return unexpected(error_of(bytes.error()));
        const record::BatchSpan stretch = record::first_uniform_span(bytes->view());
        if (!stretch.has_placeholders) co_return bytes->slice(0, stretch.size_bytes);
        next = stretch.next_offset;
    } else if (held.error() != Error::kCorrupt ||
               state_.owner.commit_times().may_differ_elsewhere(request.from)) {
        co_return unexpected(held.error());
    }
    // The local copy is a placeholder or corrupt, so read from another replica.
    if (services_.other_replicas == nullptr) co_return unexpected(Error::kOutOfReach);
    auto found = co_await services_.other_replicas->records(state_.key, request.from, next,
                                                            request.max_bytes);
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    if (!found || !are_wanted(found->view(), request.from, next)) {
        co_return unexpected(Error::kOutOfReach);
    }
    co_return *std::move(found);
}

Task<Result<ReadResult>> LogReader::read_spread(ReadRequest request) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    if (!may_be_outlined(request.from)) {
        auto held = co_await read_held(request);
        // Check again, because the log may have been reset during the read.
        if (!may_be_outlined(request.from)) co_return std::move(held);
    }
    co_return co_await read_whole(request);
}

/// Reads complete records, from other replicas if necessary.
Task<Result<ReadResult>> LogReader::read_whole(ReadRequest request) {
    while (true) {
        DLOG_CO_TRY_ASSIGN(Buffer bytes, co_await read_replicas(request));
        ReadResult result = state_.empty_read();
        const bool is_too_large = bytes.size() > request.max_bytes && !request.at_least_one;
        if (bytes.empty() || is_too_large) co_return result;
        result.size_bytes = bytes.size();
        result.next_offset = record::end_of(bytes.view());
        if (!add_aborted(request, result)) continue;
        result.parts.emplace_back(std::move(bytes));
        co_return result;
    }
}

}  // namespace dlog::partition
