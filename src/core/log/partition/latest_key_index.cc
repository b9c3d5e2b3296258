#include "partition/latest_key_index.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "partition/decode_offload.h"
#include "partition/log_reader.h"
#include "partition/partition.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/reader.h"
#include "storage/latest_records.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

namespace {

constexpr std::size_t kPieceBytes = 1 << 20;
/// Smaller chunks are not worth a thread switch. Processing them inline also lets the scan finish
/// under concurrent writes, because nothing is appended in the meantime.
constexpr std::size_t kAtOnceBytes = 32 << 10;

/// Freeing a table with millions of keys takes milliseconds, so it runs in the thread pool.
Task<void> free_elsewhere([[maybe_unused]] PartitionState::Work work, port::Spawn* spawn,
                          std::unique_ptr<storage::LatestRecords> records) {
    co_await spawn->offload([&records] { records.reset(); });
}

}  // namespace

struct LogKeys::Walk {
    storage::HashKey secret;
    Offset next;
    CompactionStrategy strategy;
    std::unique_ptr<storage::LatestRecords> records =
        std::make_unique<storage::LatestRecords>(strategy);
    record::ReaderScratch scratch = {};
    bool has_batches = false;

    /// Indexes the next of `batches`. Returns false at the end or at an unreadable batch.
    bool step(record::BatchSplitter& batches) {
        const auto batch = batches.next();
        if (!batch || !*batch) return false;
        const auto keys = storage::read_keys((*batch)->bytes, secret, scratch, strategy);
        if (!keys) return false;
        records->add(*keys, (*batch)->header.base_offset);
        next = (*batch)->header.next_offset();
        has_batches = true;
        return true;
    }
};

LogKeys::LogKeys(PartitionState& state, LogReader& reader)
    : state_(state), services_(state.services), log_(*state.log), reader_(reader) {}

LogKeys::~LogKeys() = default;

LogKeys::History LogKeys::history() const {
    return {.epoch = state_.leadership.is_here ? state_.leadership.epoch : kNoEpoch,
            .generation = log_.generation(),
            .uses_row_ids = log_.config().strategy.uses_row_ids,
            .key_prefix_count = log_.config().strategy.key_prefixes.all.size()};
}

bool LogKeys::is_ready() const {
    return records_ != nullptr && history_ == history();
}

storage::HashKey LogKeys::secret() {
    if (!secret_) {
        secret_ = {.low = services_.ports.entropy.next(), .high = services_.ports.entropy.next()};
    }
    return *secret_;
}

void LogKeys::forget() {
    if (records_ == nullptr) return;
    services_.ports.spawn.spawn(
        free_elsewhere(state_.begin_work(), &services_.ports.spawn, std::move(records_)));
}

std::unique_ptr<const storage::BatchKeys> LogKeys::read(ByteView batch) {
    if (!is_ready()) return nullptr;
    record::ReaderScratch scratch;
    // Returning null discards the key index. It is rebuilt in the compute pool on demand.
    if (!is_cheap_to_decode(batch, scratch)) return nullptr;
    auto keys = storage::read_keys(batch, secret(), scratch, log_.config().strategy);
    if (!keys) return nullptr;
    return std::make_unique<const storage::BatchKeys>(*std::move(keys));
}

void LogKeys::appended(const storage::BatchKeys* keys, Offset base, Timestamp append_time) {
    if (records_ == nullptr) return;
    if (keys == nullptr || !is_ready()) return forget();
    records_->add(*keys, base, append_time);
    records_->forget_before(log_.log_start_offset(), log_.cleaned_to());
}

std::vector<storage::Unmet> LogKeys::judge(const storage::BatchKeys& keys) const {
    DLOG_ASSERT(is_ready());
    return records_->judge(keys, log_.log_start_offset());
}

storage::KeyStatus LogKeys::status_of(ByteView key) {
    DLOG_ASSERT(is_ready());
    return records_->status_of(storage::hash_identity(key, secret(), log_.config().strategy),
                               log_.log_start_offset());
}

Task<Result<void>> LogKeys::learn(Instant deadline) {
    const PartitionState::Work work = state_.begin_work();
    if (is_ready()) co_return Result<void>();
    if (!is_learning_) {
        is_learning_ = true;
        services_.ports.spawn.spawn(run(state_.begin_work()));
    }
    while (is_learning_) {
        if (!co_await walk_ended_.wait_until(services_.ports.clock, deadline)) {
            co_return unexpected(Error::kTimedOut);
        }
    }
    if (learned_ && !is_ready()) co_return unexpected(Error::kNotLeader);
    co_return learned_;
}

Task<void> LogKeys::run([[maybe_unused]] PartitionState::Work work) {
    learned_ = co_await walk_log();
    is_learning_ = false;
    walk_ended_.notify_all();
}

Task<Result<void>> LogKeys::walk_log() {
    const History began = history();
    Walk walk{
        .secret = secret(), .next = log_.log_start_offset(), .strategy = log_.config().strategy};
    while (walk.next < log_.log_end_offset()) {
        DLOG_CO_TRY(co_await walk_piece(&walk));
        if (state_.is_closed) co_return unexpected(Error::kClosed);
        if (history() != began) co_return unexpected(Error::kNotLeader);
    }
    // The scan has reached the log end, and nothing was appended since its last chunk.
    if (began.epoch == kNoEpoch) co_return unexpected(Error::kNotLeader);
    walk.records->finish(log_.producers().states());
    records_ = std::move(walk.records);
    history_ = began;
    co_return Result<void>();
}

Task<Result<void>> LogKeys::walk_piece(Walk* walk) {
    const Offset from = std::max(walk->next, log_.log_start_offset());
    auto bytes = co_await reader_.read_records(
        {.from = from, .max_bytes = kPieceBytes, .limit = log_.log_end_offset()});
    // The log start advanced, so the next chunk begins there.
    if (!bytes && from < log_.log_start_offset()) co_return Result<void>();
    if (!bytes && bytes.error() == Error::kCorrupt) co_return unexpected(reader_.reject_corrupt());
    if (!bytes) co_return unexpected(bytes.error());
    // A corrupt range was read from another replica, where compaction merged it into a gap.
    // This log may still have records in the rest of the gap, so continue after the range.
    const auto first = record::read_batch_header(bytes->view());
    if (walk->has_batches && first && first->base_offset < walk->next) {
        if (first->record_count > 0) co_return unexpected(Error::kCorrupt);
        walk->next = first->next_offset();
        for (const storage::Corruption& range : state_.owner.damages()) {
            if (range.next_offset > from) walk->next = std::min(walk->next, range.next_offset);
        }
        co_return Result<void>();
    }
    record::BatchSplitter batches(bytes->view());
    if (bytes->size() <= kAtOnceBytes && is_cheap_to_decode(bytes->view(), walk->scratch)) {
        while (walk->step(batches)) {
        }
    } else {
        co_await services_.ports.spawn.offload_steps([&] { return walk->step(batches); });
    }
    if (!batches.rest().empty() || walk->next <= from) co_return unexpected(Error::kCorrupt);
    co_return Result<void>();
}

}  // namespace dlog::partition
