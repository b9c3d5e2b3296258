#include "partition/partition.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "partition/commit_times.h"
#include "partition/latest_key_index.h"
#include "partition/log_cleaner.h"
#include "partition/log_reader.h"
#include "partition/log_repairer.h"
#include "partition/log_truncator.h"
#include "partition/log_writer.h"
#include "partition/segment_deleter.h"
#include "partition/segment_reader.h"
#include "partition/services.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "record/batch.h"
#include "record/copy.h"
#include "record/run.h"
#include "storage/latest_records.h"
#include "storage/log.h"
#include "storage/remote_range.h"

namespace dlog::partition {

using port::DiskError;
using port::Task;

namespace {

/// For this long after a leader change, a sequence gap may only mean that the producer is still
/// resending batches.
constexpr Duration kGapsClose = seconds(5);
/// The epoch of a partition's first leader.
constexpr LeaderEpoch kFirstEpoch{0};

Error from_storage(storage::Error error) {
    switch (error) {
        case storage::Error::kOffsetOutOfRange:
            return Error::kOffsetOutOfRange;
        case storage::Error::kOutOfOrderSequence:
            return Error::kOutOfOrderSequence;
        case storage::Error::kInvalidProducerEpoch:
            return Error::kFencedProducer;
        case storage::Error::kFencedCoordinator:
            return Error::kFencedCoordinator;
        case storage::Error::kInvalidTransactionState:
            return Error::kInvalidTransactionState;
        case storage::Error::kBatchTooLarge:
            return Error::kBatchTooLarge;
        default:
            return Error::kCorrupt;
    }
}

/// True for a batch with a nonzero sequence from an unknown producer. The previous leader may have
/// had producer state that retention removed here, and may have rejected the preceding batch.
bool is_amid_unknown(const storage::Log& log, ByteView batch) {
    const auto header = record::read_batch_header(batch);
    return header && header->has_producer() && header->base_sequence > 0 &&
           !log.producers().states().contains(header->producer_id);
}

/// How a mirror topic treats a batch that does not come from its source.
enum class OwnBatch : std::uint8_t { kRefused, kAdmitted, kIgnored };

/// A topic that becomes a mirror may still receive producer retries and transaction end markers.
/// Its offsets must match the source's, so only a marker that ends an open transaction is appended.
OwnBatch judge_for_copy(const storage::Log& log, ByteView batch) {
    const auto header = record::read_batch_header(batch);
    if (!header) return OwnBatch::kRefused;
    if (header->is_control()) {
        const auto found = log.producers().states().find(header->producer_id);
        const bool is_open =
            found != log.producers().states().end() && found->second.has_open_transaction();
        return is_open ? OwnBatch::kAdmitted : OwnBatch::kIgnored;
    }
    const auto earlier = log.producers().check(*header);
    return earlier && *earlier ? OwnBatch::kAdmitted : OwnBatch::kRefused;
}

}  // namespace

Error error_of(DiskError error) {
    return error == DiskError::kNoSpace ? Error::kStorageFull : Error::kStorageFailed;
}

std::string_view error_name(Error error) {
    switch (error) {
        case Error::kClosed:
            return "the partition is closed";
        case Error::kStorageFull:
            return "the disk is full";
        case Error::kStorageFailed:
            return "the disk failed";
        case Error::kOffsetOutOfRange:
            return "the offset is out of range";
        case Error::kCorrupt:
            return "the data is corrupt";
        case Error::kOutOfOrderSequence:
            return "the producer's sequence number is out of order";
        case Error::kFencedProducer:
            return "the producer was fenced by a newer epoch";
        case Error::kFencedCoordinator:
            return "the transaction coordinator was fenced by a newer one";
        case Error::kInvalidTransactionState:
            return "the batch is not part of the producer's open transaction";
        case Error::kBatchTooLarge:
            return "the batch is larger than a segment";
        case Error::kEpochTooNew:
            return "the leader epoch is later than this replica's";
        case Error::kTimedOut:
            return "the append was not committed in time";
        case Error::kNotLeader:
            return "another replica leads the partition";
        case Error::kOutOfReach:
            return "no replica with the records is reachable";
        case Error::kReadOnly:
            return "the topic is a read-only copy of another log (mirror.source): write to the "
                   "active cluster or the failover topic, or finish the restore; for a federated "
                   "topic, write to NAME.out";
        case Error::kFilesMissing:
            return "its directory or its last segment is missing";
        case Error::kDamaged:
            return "its log is damaged, and is rebuilt once another replica leads";
        case Error::kReplaced:
            return "the segment was rewritten";
        case Error::kRemoteFailed:
            return "its records in tiered storage cannot be read; the node's log names the object";
    }
    return "unknown error";
}

/// Each component shares the PartitionState and calls only components declared before it.
struct Partition::Parts {
    explicit Parts(PartitionState& state)
        : tier(state),
          times(state),
          writer(state, times),
          segments(state),
          reader(state, segments, tier),
          keys(state, reader),
          repairer(state, reader),
          cleaner(state, writer, times),
          retention(state, writer),
          cutter(state, writer, segments, cleaner) {}

    TieredLog tier;
    CommitTimes times;
    LogWriter writer;
    SegmentReader segments;
    LogReader reader;
    LogKeys keys;
    LogRepairer repairer;
    LogCleaner cleaner;
    LogRetention retention;
    LogTruncator cutter;
};

namespace {

/// The consensus of a replica that has not joined its group yet, or has left it. It knows nothing
/// about the other replicas, so it commits, confirms and promises nothing.
class Detached final : public Consensus {
  public:
    void appended() override {}
    void stored() override {}
    void lost() override {}
    void trimmed() override {}
    [[nodiscard]] Offset start_of_quorum() const override { return Offset{0}; }
    [[nodiscard]] Offset held_by_all() const override { return Offset{0}; }
    [[nodiscard]] Offset synced_by_quorum() const override { return Offset{0}; }
    [[nodiscard]] bool has_other_replicas() const override { return true; }
    [[nodiscard]] bool may_serve_reads() const override { return false; }
    [[nodiscard]] std::size_t live_replicas() const override { return 1; }
};

/// Has no state, so all cores share it.
constinit Detached detached;

}  // namespace

Partition::Partition(ShardServices& services, PartitionKey key, PartitionDirectory dir,
                     std::unique_ptr<storage::Log> log, LeaderEpoch epoch)
    : state_(*this, services, std::move(key), std::move(dir), std::move(log)),
      services_(services),
      log_(*state_.log),
      parts_(std::make_unique<Parts>(state_)) {
    if (epoch == kNoEpoch) {
        state_.consensus = &detached;
        // Only committed records are dropped, but a remote batch in the log may be uncommitted.
        state_.high_watermark =
            std::clamp(first_offset(), log_.log_start_offset(), log_.local_log_start_offset());
        return;
    }
    DLOG_ASSERT(epoch >= log_.epochs().latest(), epoch, log_.epochs().latest());
    state_.leadership = {.epoch = epoch,
                         .leader = {},
                         .is_here = true,
                         .accepts_appends = true,
                         .knows_committed = true};
    state_.high_watermark = log_.persisted_offset();
    parts_->times.lead();
}

Partition::~Partition() = default;

CommitTimes& Partition::commit_times() const {
    return parts_->times;
}
TieredLog& Partition::tier() const {
    return parts_->tier;
}
const storage::LogConfig& Partition::config() const {
    return log_.config();
}
void Partition::set_config(const storage::LogConfig& config) {
    const bool begins_to_wait = config.write_caching && !log_.config().write_caching;
    if (config.tier.is_enabled != log_.config().tier.is_enabled) {
        state_.kept_for_tier = {};
        tier().set_listed_end({});
    }
    const bool ends_lease_reads = config.has_read_quorum && !log_.config().has_read_quorum;
    log_.set_config(config);
    if (ends_lease_reads) state_.bounds.notify_all();
    // Compaction or uploads now depend on the replicas' synced offsets. Request them without
    // waiting for a write.
    if (begins_to_wait && state_.consensus != nullptr) state_.consensus->stored();
}
std::optional<std::int64_t> Partition::count_committed(Offset end, Offset from) const {
    if (end > last_stable_offset()) return std::nullopt;
    from = std::max(from, log_.log_start_offset());
    if (!log_.is_remote(from) || end < from) return log_.count_committed(end, from);
    const Offset local = log_.local_log_start_offset();
    const auto remote = end == from ? 0 : tier().count_committed(from, std::min(end, local));
    if (!remote || end <= local) return remote;
    const auto rest = log_.count_committed(end, local);
    return rest ? std::optional(*remote + *rest) : std::nullopt;
}
void Partition::keep_from(Holder holder, Offset start) {
    (holder == Holder::kLedger ? state_.kept_for_ledger : state_.kept_for_tier) = start;
}
Offset Partition::local_log_start_offset() const {
    return log_.local_log_start_offset();
}
Instant Partition::promise_reads() {
    if (state_.is_closed || !leadership().is_here || !leadership().knows_committed) return {};
    return state_.consensus == nullptr ? kNever : state_.consensus->promise_reads();
}

std::size_t Partition::live_replicas() const {
    return state_.consensus == nullptr ? 1 : state_.consensus->live_replicas();
}

Offset Partition::log_start_offset() const {
    return log_.log_start_offset();
}
Offset Partition::log_end_offset() const {
    return log_.log_end_offset();
}

bool Partition::has_open_transaction(ProducerId producer, ProducerEpoch epoch) const {
    const storage::ProducerMap& states = log_.producers().states();
    const auto found = states.find(producer);
    return found != states.end() && found->second.epoch == epoch &&
           found->second.has_open_transaction();
}

PartitionStatus Partition::status() const {
    return {.log_start_offset = log_.log_start_offset(),
            .high_watermark = state_.high_watermark,
            .log_end_offset = log_.log_end_offset(),
            .size_bytes = log_.size_bytes(),
            .segment_count = log_.segments().size(),
            .leader_epoch = state_.leadership.epoch,
            .local_log_start_offset = log_.local_log_start_offset()};
}

bool Partition::has_transactions() const {
    return log_.producers().has_transactions();
}

bool Partition::knows_producer(ProducerId producer) const {
    return log_.producers().states().contains(producer);
}

bool Partition::is_duplicate(ByteView batch) const {
    const auto header = record::read_batch_header(batch);
    if (!header) return false;
    const auto earlier = log_.producers().check(*header);
    return earlier && *earlier;
}

std::int64_t Partition::producer_count() const {
    return std::ssize(log_.producers().states());
}

std::vector<ProducerStatus> Partition::producers() const {
    std::vector<ProducerStatus> producers;
    for (const auto& [id, state] : log_.producers().states()) {
        ProducerStatus& status = producers.emplace_back();
        status.id = id;
        status.epoch = state.epoch;
        status.coordinator_epoch = state.coordinator_epoch;
        status.marker_offset = state.marker_offset;
        status.transaction_start = state.transaction_start;
        if (state.batch_count == 0) continue;
        const storage::ProducerBatch& last = state.batches[state.batch_count - 1U];
        status.last_sequence = last.last_sequence;
        status.last_timestamp = last.timestamp;
    }
    std::ranges::sort(producers, {}, &ProducerStatus::id);
    return producers;
}

// The functions below append batches to the log.

/// A producer has several batches in flight (KIP-98). If a deposed leader rejects the first, the
/// others can reach the new leader with a sequence gap, which closes when the producer resends them
/// all. On a sequence error, librdkafka would bump its epoch and could duplicate batches that the
/// old leader had replicated.
bool Partition::may_follow_gap(ByteView batch) const {
    const bool has_rejected =
        gaps_close_at_ != Instant{} && services_.ports.clock.now() < gaps_close_at_;
    return (has_rejected || is_new_leader()) && is_amid_unknown(log_, batch);
}

void Partition::expect_sequence_gaps() {
    gaps_close_at_ = services_.ports.clock.now() + kGapsClose;
}

Result<Admitted> Partition::append(Buffer batch, Timestamp now, const storage::BatchKeys* keys,
                                   HybridTime above) {
    if (state_.is_closed) return unexpected(Error::kClosed);
    if (!state_.leadership.accepts_appends) return unexpected(Error::kNotLeader);
    if (parts_->cutter.is_cutting()) return unexpected(Error::kStorageFailed);
    if (log_.config().is_copy) {
        const OwnBatch verdict = judge_for_copy(log_, batch.view());
        if (verdict == OwnBatch::kRefused) return unexpected(Error::kReadOnly);
        if (verdict == OwnBatch::kIgnored) return whole_log();
    }
    if (may_follow_gap(batch.view())) return unexpected(Error::kNotLeader);
    std::unique_ptr<const storage::BatchKeys> own_keys;
    if (keys == nullptr ||
        (log_.config().strategy.is_ranked() && keys->ranks.size() != keys->written.size())) {
        own_keys = parts_->keys.read(batch.view());
        keys = own_keys.get();
    }
    const auto header = record::read_batch_header(batch.view());
    const bool is_marker = header && header->is_control();
    const std::size_t held_before = log_.tail_bytes_held();
    const auto appended = log_.append(std::move(batch), state_.leadership.epoch, now);
    if (!appended) {
        const bool is_gap = appended.error() == storage::Error::kOutOfOrderSequence;
        // Without a lease, the batches that seem to be missing may be in another leader's log.
        if (is_gap && (is_new_leader() || !may_serve_reads())) return unexpected(Error::kNotLeader);
        return unexpected(from_storage(appended.error()));
    }
    if (!appended->is_duplicate) {
        parts_->times.appended(above, false);
        if (is_marker) parts_->writer.request_sync(appended->next_offset);
        note_appended(held_before);
        parts_->keys.appended(keys, appended->base_offset, appended->log_append_time);
        if (state_.consensus != nullptr) state_.consensus->appended();
    }
    return Admitted{.base_offset = appended->base_offset,
                    .next_offset = appended->next_offset,
                    .log_append_time = appended->log_append_time,
                    .log_start_offset = log_.log_start_offset(),
                    .generation = log_.generation(),
                    .leader_epoch = state_.leadership.epoch,
                    .time = log_.commit_index().latest()};
}

Result<Admitted> Partition::append_copy(std::span<record::RunBatch> batches) {
    if (state_.is_closed) return unexpected(Error::kClosed);
    if (!state_.leadership.accepts_appends) return unexpected(Error::kNotLeader);
    if (!log_.config().is_copy) return unexpected(Error::kReadOnly);
    // A client's remote batch would hide the local records before it.
    if (std::ranges::any_of(batches, storage::is_remote_batch, &record::RunBatch::header)) {
        return unexpected(Error::kCorrupt);
    }
    return append_run(batches);
}

Result<Admitted> Partition::append_remote(Offset end) {
    if (state_.is_closed) return unexpected(Error::kClosed);
    if (!state_.leadership.accepts_appends) return unexpected(Error::kNotLeader);
    auto run = record::split_copy({}, log_.log_end_offset(), end);
    const bool has_local_records = log_.local_log_start_offset() < log_.log_end_offset();
    if (!run || (has_local_records && tier().uploaded_end() < end)) {
        return unexpected(Error::kOffsetOutOfRange);
    }
    for (record::RunBatch& batch : *run) {
        batch.bytes =
            storage::make_remote_batch(batch.header.base_offset, batch.header.next_offset());
    }
    return append_run(*run);
}

Result<Admitted> Partition::append_run(std::span<record::RunBatch> batches) {
    if (parts_->cutter.is_cutting()) return unexpected(Error::kStorageFailed);
    if (batches.empty()) return whole_log();
    if (batches.back().header.last_offset() >= storage::kOffsetMax) {
        return unexpected(Error::kOffsetOutOfRange);
    }
    const Offset base = log_.log_end_offset();
    const Timestamp now = services_.hybrid_clock.wall_now();
    parts_->keys.forget();
    for (record::RunBatch& batch : batches) {
        record::set_leader_epoch(batch.bytes.mutable_view(), state_.leadership.epoch);
        const std::size_t held_before = log_.tail_bytes_held();
        const auto appended = log_.append_replicated(batch.bytes, now);
        DLOG_ASSERT(appended.has_value(), batch.header.base_offset, log_.log_end_offset());
        note_appended(held_before);
    }
    parts_->times.appended({}, true);
    if (state_.consensus != nullptr) state_.consensus->appended();
    Admitted admitted = whole_log();
    admitted.base_offset = base;
    return admitted;
}

void Partition::note_appended(std::size_t tail_held_before) {
    services_.tail_bytes_held += log_.tail_bytes_held() - tail_held_before;
    services_.metrics.appended_batches += 1;
    parts_->writer.start_writing();
}

bool Partition::is_new_leader() const {
    return state_.consensus != nullptr && services_.ports.clock.now() < accepts_since_ + kGapsClose;
}

Result<Admitted> Partition::append_replicated(const Buffer& batch) {
    if (state_.is_closed) return unexpected(Error::kClosed);
    if (parts_->cutter.is_cutting()) return unexpected(Error::kStorageFailed);
    const std::size_t held_before = log_.tail_bytes_held();
    const auto appended = log_.append_replicated(batch, services_.hybrid_clock.wall_now());
    if (!appended) return unexpected(Error::kCorrupt);
    const auto header = record::read_batch_header(batch.view());
    if (header->is_placeholder()) parts_->reader.note_outline(appended->next_offset);
    if (header->is_control()) parts_->writer.request_sync(appended->next_offset);
    note_appended(held_before);
    return Admitted{.base_offset = appended->base_offset,
                    .next_offset = appended->next_offset,
                    .log_start_offset = log_.log_start_offset(),
                    .generation = log_.generation()};
}

// The functions below check conditional writes against the latest record of each key.

bool Partition::knows_keys() const {
    return parts_->keys.is_ready();
}
Task<Result<void>> Partition::learn_keys(Instant deadline) {
    return parts_->keys.learn(deadline);
}
storage::HashKey Partition::key_secret() {
    return parts_->keys.secret();
}
storage::KeyStatus Partition::status_of(ByteView key) {
    return parts_->keys.status_of(key);
}

std::vector<storage::Unmet> Partition::judge(ByteView batch, const storage::BatchKeys& keys) const {
    const auto header = record::read_batch_header(batch);
    DLOG_ASSERT(header.has_value());
    if (may_follow_gap(batch)) return {};
    const auto earlier = log_.producers().check(*header);
    if (!earlier || *earlier) return {};
    return parts_->keys.judge(keys);
}

// The functions below report whether an append was committed or lost.

std::optional<Result<void>> Partition::outcome_of(const Admitted& admitted, Offset reached) const {
    DLOG_ASSERT(admitted.generation <= log_.generation(), admitted.generation);
    if (const auto error = state_.lost_appends.find(admitted, log_.generation())) {
        return Result<void>(unexpected(*error));
    }
    if (admitted.next_offset <= reached) return Result<void>();
    if (is_drained_) return Result<void>(unexpected(Error::kClosed));
    const bool is_deposed =
        !state_.leadership.is_here || state_.leadership.epoch != admitted.leader_epoch;
    if (is_deposed) return Result<void>(unexpected(Error::kNotLeader));
    return std::nullopt;
}

Task<Result<void>> Partition::committed(Admitted admitted, Instant deadline) {
    const std::shared_ptr<Partition> self = shared_from_this();
    port::Clock& clock = services_.ports.clock;
    while (true) {
        if (const auto outcome = outcome_of(admitted)) co_return *outcome;
        if (clock.now() >= deadline) co_return unexpected(Error::kTimedOut);
        (void)co_await state_.progress.wait_until(clock, deadline);
    }
}

Task<Result<void>> Partition::marker_synced(Admitted admitted, Instant deadline) {
    const std::shared_ptr<Partition> self = shared_from_this();
    DLOG_CO_TRY(co_await committed(admitted, deadline));
    port::Clock& clock = services_.ports.clock;
    // A copy ignores the markers of local coordinators.
    while (log_.config().write_caching && admitted.base_offset < admitted.next_offset) {
        const Offset synced =
            state_.consensus != nullptr ? state_.consensus->synced_by_quorum() : synced_offset();
        if (const auto outcome = outcome_of(admitted, synced)) co_return *outcome;
        if (clock.now() >= deadline) co_return unexpected(Error::kTimedOut);
        (void)co_await state_.progress.wait_until(clock, deadline);
    }
    co_return {};
}

Admitted Partition::whole_log() const {
    return {.base_offset = log_.log_end_offset(),
            .next_offset = log_.log_end_offset(),
            .log_start_offset = log_.log_start_offset(),
            .generation = log_.generation(),
            .leader_epoch = state_.leadership.epoch,
            .time = log_.commit_index().latest()};
}

Task<Result<void>> Partition::stored(Admitted admitted) {
    const std::shared_ptr<Partition> self = shared_from_this();
    while (true) {
        const Offset reached = std::max(state_.high_watermark, stored_offset());
        if (const auto outcome = outcome_of(admitted, reached)) co_return *outcome;
        co_await state_.progress.wait();
    }
}

Task<Result<void>> Partition::start_committed(Offset start, Instant deadline) {
    const std::shared_ptr<Partition> self = shared_from_this();
    port::Clock& clock = services_.ports.clock;
    while (state_.consensus != nullptr && state_.consensus->start_of_quorum() < start) {
        if (!state_.leadership.is_here) co_return unexpected(Error::kNotLeader);
        if (clock.now() >= deadline) co_return unexpected(Error::kTimedOut);
        (void)co_await state_.progress.wait_until(clock, deadline);
    }
    co_return {};
}

// The functions below connect the partition to its Raft replica.

void Partition::join(Consensus& consensus) {
    DLOG_ASSERT(state_.consensus == &detached);
    DLOG_ASSERT(!state_.leadership.is_here && !state_.is_closed);
    state_.consensus = &consensus;
}

void Partition::leave() {
    DLOG_ASSERT(state_.consensus != nullptr);
    state_.consensus = &detached;
    set_leadership({.epoch = state_.leadership.epoch});
}

bool Partition::has_other_replicas() const {
    return state_.has_other_replicas();
}

void Partition::set_leadership(const Leadership& leadership) {
    DLOG_ASSERT(leadership.epoch >= state_.leadership.epoch, leadership.epoch,
                state_.leadership.epoch);
    DLOG_ASSERT(!leadership.is_here || leadership.epoch >= log_.epochs().latest());
    if (leadership == state_.leadership) return;
    const bool was_accepting =
        state_.leadership.accepts_appends && state_.leadership.epoch == leadership.epoch;
    if (leadership.accepts_appends && !was_accepting) {
        const Instant now = services_.ports.clock.now();
        // Under the partition's first leader no earlier leader can have rejected a batch, so no
        // sequence gaps are expected.
        const bool is_first = leadership.epoch == kFirstEpoch && accepts_since_ == Instant{};
        accepts_since_ = is_first ? now - kGapsClose : now;
    }
    const bool goes_on = leadership.is_here && leadership.epoch == state_.leadership.epoch;
    if (leadership.is_here && !(goes_on && state_.leadership.is_here)) parts_->times.lead();
    state_.leadership = leadership;
    if (!goes_on) parts_->keys.forget();
    state_.notify_readers();
}

Offset Partition::synced_offset() const {
    return log_.persisted_offset();
}

Task<Result<void>> Partition::sync() {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    co_return co_await parts_->writer.sync_to(log_.log_end_offset());
}

Offset Partition::first_offset() const {
    return log_.segments().front().base_offset;
}

std::span<const storage::EpochStart> Partition::epochs() const {
    return log_.epochs().entries();
}

Result<EpochEnd> Partition::end_of_epoch(LeaderEpoch epoch) const {
    if (epoch > state_.leadership.epoch) return unexpected(Error::kEpochTooNew);
    // This leader's epoch ends at the log's end even before it wrote anything.
    if (epoch == state_.leadership.epoch) return EpochEnd{epoch, log_.log_end_offset()};
    // A consumer may know an epoch that was lost in an unclean recovery. It resumes at the log end.
    const LeaderEpoch latest = log_.epochs().latest();
    if (latest != kNoEpoch && epoch > latest) return EpochEnd{latest, log_.log_end_offset()};
    const storage::EpochEnd end = log_.epochs().end_of(epoch, log_.log_end_offset());
    return EpochEnd{end.epoch, end.end_offset};
}

LeaderEpoch Partition::epoch_of(Offset offset) const {
    return log_.epochs().epoch_of(offset);
}

// The functions below delegate to the partition's components, such as its reader and cleaner.

std::optional<Result<ReadResult>> Partition::read_now(const ReadRequest& request) {
    return parts_->reader.read_now(request);
}
Task<Result<ReadResult>> Partition::read(ReadRequest request) {
    return parts_->reader.read(std::move(request));
}
Task<Result<Buffer>> Partition::read_records(ReadRequest request) {
    return parts_->reader.read_records(std::move(request));
}
Task<Result<TimestampOffset>> Partition::offset_for_timestamp(Timestamp time, Offload offload,
                                                              Offset from) {
    return parts_->reader.offset_for_timestamp(time, std::move(offload), from);
}
Task<Result<TimestampOffset>> Partition::offset_of_max_timestamp(Offload offload, Offset from) {
    return parts_->reader.offset_of_max_timestamp(std::move(offload), from);
}
Task<Result<Offset>> Partition::delete_records(std::optional<Offset> before) {
    return parts_->retention.delete_records(before);
}
Task<void> Partition::apply_retention() {
    return parts_->retention.apply();
}
Task<Result<void>> Partition::truncate_to(Offset end) {
    return parts_->cutter.truncate_to(end);
}
Task<Result<void>> Partition::reset_to(Offset start, Buffer state) {
    return parts_->cutter.reset_to(start, std::move(state));
}
Task<double> Partition::compaction_urgency() {
    return parts_->cleaner.urgency();
}
Task<bool> Partition::compact() {
    return parts_->cleaner.clean();
}
Task<std::optional<Scrubbed>> Partition::scrub(Offset from) {
    return parts_->repairer.scrub(from);
}
Task<bool> Partition::repair(storage::Corruption corruption, Buffer bytes) {
    return parts_->repairer.repair(corruption, std::move(bytes));
}
bool Partition::is_uncleanable() const {
    return parts_->cleaner.is_uncleanable();
}
bool Partition::has_unsynced_truncation() const {
    return parts_->cutter.is_cutting() || log_.has_pending_cuts();
}
std::vector<storage::Corruption> Partition::damages() const {
    return log_.verified().damages();
}

// The functions below run periodic maintenance and shut the partition down.

void Partition::housekeep() {
    if (state_.is_closed) return;
    parts_->segments.expire_verified();
    if (log_.unsynced_bytes() > 0) parts_->writer.start_syncing();
    if (log_.checkpoint_need() != storage::CheckpointNeed::kNone) parts_->writer.start_checkpoint();
}

std::size_t Partition::evict_tail(std::size_t target_bytes) {
    const std::size_t before = log_.tail_bytes_held();
    if (before > target_bytes) log_.evict_tail(target_bytes);
    const std::size_t after = log_.tail_bytes_held();
    DLOG_ASSERT(after <= before, after, before);
    services_.tail_bytes_held -= before - after;
    return after;
}

void Partition::close() {
    if (state_.is_closed) return;
    state_.is_closed = true;
    parts_->keys.forget();
    state_.notify_readers();
}

Task<void> Partition::drain(bool is_clean) {
    const std::shared_ptr<Partition> self = shared_from_this();
    DLOG_ASSERT(state_.is_closed);
    while (state_.work.held() > 0) co_await state_.work.left().wait();
    if (is_clean) {
        // Retry a truncation that failed after a rollback, so that the lost records cannot
        // reappear.
        if (log_.has_unwritten()) parts_->writer.start_writing();
        while (state_.work.held() > 0) co_await state_.work.left().wait();
        // Under write.caching the last bytes may still be unsynced.
        if (log_.unsynced_bytes() > 0) parts_->writer.start_syncing();
        while (state_.work.held() > 0) co_await state_.work.left().wait();
        const bool is_whole = log_.persisted_offset() == log_.log_end_offset();
        if (log_.log_end_offset() > Offset{0}) {
            (void)co_await parts_->writer.write_checkpoint(is_whole);
        }
    }
    parts_->times.release(is_clean);
    is_drained_ = true;
    state_.notify_readers();
}

}  // namespace dlog::partition
