#include "node/log_replay.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "node/core.h"
#include "port/disk.h"
#include "port/time_slice.h"
#include "storage/segment.h"

namespace dlog::node {

namespace {

constexpr std::size_t kReplayBytes = 1 << 20;

}  // namespace

port::Task<std::expected<Buffer, std::string>> gather(Core& core, partition::ReadResult read) {
    if (read.parts.size() == 1) {
        if (auto* const whole = std::get_if<Buffer>(&read.parts.front())) {
            co_return std::move(*whole);
        }
    }
    Buffer all = Buffer::allocate(read.size_bytes);
    std::size_t at = 0;
    for (port::OutPart& part : read.parts) {
        if (const auto* buffer = std::get_if<Buffer>(&part)) {
            std::memcpy(all.mutable_data() + at, buffer->data(), buffer->size());
            at += buffer->size();
            continue;
        }
        const auto& range = std::get<port::FileRange>(part);
        const auto count = co_await core.ports.disk.read(
            range.file, range.position, all.mutable_view().subspan(at, range.length));
        if (!count) {
            co_return std::unexpected(std::string(port::disk_error_name(count.error())));
        }
        if (*count != range.length)
            co_return std::unexpected(std::string("a log file is shorter than expected"));
        at += *count;
    }
    DLOG_ASSERT(at == all.size(), at, all.size());
    co_return all;
}

namespace {

struct Replay {
    const port::Ports& ports;
    const ReplayCallback& fold;
    SkippedRecords* passed_over;
    port::TimeSlice slice = {};
    /// A replay can suspend while other tasks use the core's scratch memory, so it needs its own.
    record::ReaderScratch scratch = {};
};

port::Task<std::expected<void, std::string>> fold_batch(ByteView batch, Replay* replay) {
    auto reader = record::BatchReader::open(batch, replay->scratch);
    if (!reader) co_return std::unexpected(std::string(record::error_text(reader.error())));
    record::Record one;
    while (true) {
        const auto has_record = reader->next(one);
        if (!has_record) {
            co_return std::unexpected(std::string(record::error_text(has_record.error())));
        }
        if (!*has_record) co_return {};
        const auto folded = replay->fold(reader->header(), one);
        co_await replay->slice.yield_if_due(replay->ports);
        if (folded) continue;
        if (replay->passed_over == nullptr) {
            co_return std::unexpected("the record at offset " + std::to_string(one.offset.value) +
                                      " is unknown to this version of dlog: " + folded.error());
        }
        replay->passed_over->add(one.offset, folded.error());
    }
}

/// Replays the complete batches in `bytes`, and returns the offset after the last one.
port::Task<std::expected<Offset, std::string>> fold_batches(ByteView bytes, Replay* replay) {
    Offset next = kNoOffset;
    record::BatchSplitter batches(bytes);
    while (true) {
        auto batch = batches.next();
        if (!batch || !*batch) break;  // A truncated last batch is left to the next read.
        const auto folded = co_await fold_batch((*batch)->bytes, replay);
        if (!folded && replay->passed_over == nullptr) co_return std::unexpected(folded.error());
        if (!folded) replay->passed_over->add((*batch)->header.base_offset, folded.error());
        next = (*batch)->header.next_offset();
    }
    co_return next;
}

/// Returns the end of the corrupt range hit by a read at `from`, or `from` if none is known.
Offset end_of_corruption(const partition::Partition& log, Offset from) {
    for (const storage::Corruption& corruption : log.damages()) {
        if (corruption.next_offset > from) return corruption.next_offset;
    }
    return from;
}

}  // namespace

void SkippedRecords::add(Offset at, std::string_view why) {
    constexpr std::uint64_t kListedMax = 20;
    if (count == 0) reason = why;
    if (count < kListedMax) offsets += (count == 0 ? "" : " ") + std::to_string(at.value);
    ++count;
}

port::Task<std::expected<void, std::string>> replay_log(Core& core, partition::PartitionPtr log,
                                                        Offset* next, ReplayCallback fold,
                                                        SkippedRecords* passed_over) {
    Replay replay{core.ports, fold, passed_over};
    *next = std::max(*next, log->log_start_offset());
    while (*next < log->high_watermark()) {
        const partition::ReadRequest request{
            .from = *next, .max_bytes = kReplayBytes, .at_least_one = true};
        auto read = log->read_now(request);
        if (!read) read = co_await log->read(request);
        const bool is_corrupt = !*read && read->error() == partition::Error::kCorrupt;
        // Only a sole replica skips corrupt records, because another may have an intact copy.
        if (is_corrupt && passed_over != nullptr && !log->has_other_replicas()) {
            if (const Offset end = end_of_corruption(*log, *next); end > *next) {
                passed_over->add(*next, "the data is corrupt on disk");
                *next = end;
                continue;
            }
        }
        if (!*read) {
            co_return std::unexpected("cannot read at offset " + std::to_string(next->value) +
                                      ": " + std::string(partition::error_name(read->error())));
        }
        auto bytes = co_await gather(core, **std::move(read));
        if (!bytes) co_return std::unexpected("cannot read: " + bytes.error());
        DLOG_CO_TRY_ASSIGN(const Offset after, co_await fold_batches(bytes->view(), &replay));
        if (after <= *next) {
            co_return std::unexpected("replay is stuck at offset " + std::to_string(next->value));
        }
        *next = after;
        co_await port::yield(core.ports.spawn);
    }
    co_return {};
}

}  // namespace dlog::node
