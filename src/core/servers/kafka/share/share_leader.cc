#include "kafka/share/share_leader.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "coordination/runtime/share_progress_calls.h"
#include "guard/memory_budget.h"
#include "kafka/compute_pool.h"
#include "kafka/encrypted_values.h"
#include "node/core.h"
#include "node/errors.h"
#include "node/log_replay.h"
#include "node/log_start.h"
#include "partition/tiered_log.h"
#include "record/batch.h"

namespace dlog::kafka {

using port::Task;
using protocol::ErrorCode;

namespace {

/// A leader stops this long after the locks of its last request have expired.
constexpr Duration kShareIdleTime = seconds(60);
constexpr Duration kShareTokenCheckInterval = seconds(5);
/// The pause after an error that is unlikely to go away by itself.
constexpr Duration kShareRejectionPause = seconds(2);
constexpr std::int64_t kShareUnthrottledBytes = 4096;
constexpr RetryPolicy kDeadLetterRetry{kRemoteRetryPause, seconds(10)};

bool is_aborted_batch(const record::BatchHeader& header,
                      std::span<const storage::AbortedTransaction> aborted) {
    return header.is_transactional() &&
           std::ranges::any_of(aborted, [&](const storage::AbortedTransaction& one) {
               return one.producer_id == header.producer_id &&
                      one.first_offset <= header.base_offset &&
                      header.base_offset < one.marker_offset;
           });
}

}  // namespace

ShareLeader::ShareLeader(node::Core& core, ShareCounters& counters, port::Gate& work,
                         std::string group_id, partition::PartitionPtr log)
    : core_(core),
      counters_(counters),
      work_(work),
      group_id_(std::move(group_id)),
      log_(std::move(log)),
      epoch_(log_->leader_epoch()),
      settings_(share_settings_of(*core.view, group_id_)),
      used_at_(core.ports.clock.now()) {}

void ShareLeader::wake_fetches() {
    ++*changes_;
    log_->progress().notify_all();
}

void ShareLeader::stop() {
    if (std::exchange(is_stopped_, true)) return;
    const auto self = shared_from_this();
    progressed_.notify_all();
    has_work_.notify_all();
    wake_fetches();
}

void ShareLeader::refresh() {
    const node::TopicView* const topic = core_.view->find(log_->key().topic_id);
    if (topic == nullptr || topic->is_hidden() || log_->is_closed() ||
        !log_->leadership().is_here || log_->leader_epoch() != epoch_) {
        return stop();
    }
    settings_ = share_settings_of(*core_.view, group_id_);
    if (state_) state_->set_limits(settings_.limits);
    has_work_.notify_all();
}

Task<std::optional<Offset>> ShareLeader::initial_offset(const access::Caller* opener) {
    const Offset start = node::visible_start(core_, *log_);
    const Offset end = log_->readable_to(settings_.isolation);
    if (settings_.starts_earliest) co_return start;
    if (!settings_.start_age) co_return end;
    const Timestamp since{
        std::max<std::int64_t>(core_.shard.wall_now().ms - settings_.start_age->ms(), 0)};
    const auto found =
        co_await log_->offset_for_timestamp(since, offload_for(core_, *opener), start);
    if (!found) co_return std::nullopt;
    co_return found->offset == kNoOffset ? end : std::min(found->offset, end);
}

Task<ErrorCode> ShareLeader::open(access::Caller opener) {
    const std::optional<Offset> initial = co_await initial_offset(&opener);
    if (!initial || is_stopped_) co_return ErrorCode::kNotLeaderOrFollower;
    const std::uint64_t checks = checks_requested_;
    const coordination::ShareProgressReply reply = co_await coordinators::write_share_progress(
        &core_, {.group_id = group_id_,
                 .topic = log_->key().topic_id,
                 .partition = log_->key().partition.value,
                 .progress = {.start_offset = initial->value}});
    if (reply.error != ErrorCode::kNone) co_return reply.error;
    if (is_stopped_) co_return ErrorCode::kNotLeaderOrFollower;
    auto progress =
        delivery::decode_progress(reply.progress.start_offset, reply.progress.share.state);
    if (!progress) {
        core_.ports.log.error(
            "the delivery state of a share group is unreadable, so records from its start offset "
            "on are delivered again",
            {{"group", group_id_}, {"partition", log_->key().partition}});
        progress = {.next_offset = std::max<std::int64_t>(reply.progress.start_offset, 0)};
    }
    Offset end = log_->log_end_offset();
    if (progress->leader_epoch != kNoEpoch) {
        const auto same = log_->end_of_epoch(progress->leader_epoch);
        if (same && same->end_offset != kNoOffset) end = std::min(end, same->end_offset);
    }
    state_.emplace(*progress, settings_.limits).truncate(end.value);
    token_ = reply.progress.share.token;
    checks_confirmed_ = checks;
    confirmed_at_ = core_.ports.clock.now();
    wake_fetches();
    co_return ErrorCode::kNone;
}

/// Returns the pause before the next write.
Task<Duration> ShareLeader::write_progress() {
    const std::uint64_t version = state_->version();
    const std::uint64_t checks = checks_requested_;
    delivery::Progress progress = state_->progress();
    if (Offset(progress.next_offset) > log_->local_log_start_offset()) {
        progress.leader_epoch = log_->epoch_of(Offset(progress.next_offset - 1));
    }
    std::string encoded = delivery::encode_progress(progress);
    const auto size = std::ssize(encoded);
    const coordination::ShareProgressReply reply = co_await coordinators::write_share_progress(
        &core_, {.group_id = group_id_,
                 .topic = log_->key().topic_id,
                 .partition = log_->key().partition.value,
                 .progress = {.start_offset = progress.start_offset(),
                              .share = {.token = token_,
                                        .sequence = static_cast<std::int64_t>(version),
                                        .state = std::move(encoded)}}});
    if (reply.error == ErrorCode::kFencedStateEpoch) stop();
    if (reply.error == ErrorCode::kInvalidCommitOffsetSize) {
        core_.ports.log.error(
            "the state of a share group is too large: raise segment.bytes of __consumer_offsets",
            {{"group", group_id_}});
        co_return kShareRejectionPause;
    }
    if (reply.error != ErrorCode::kNone) co_return kRemoteRetryPause;
    stored_version_ = version;
    confirmed_at_ = core_.ports.clock.now();
    if (std::exchange(checks_confirmed_, checks) != checks) wake_fetches();
    progressed_.notify_all();
    // A tiny acknowledgement can rewrite a large state, so large writes are limited to 1 MB/s.
    co_return size <= kShareUnthrottledBytes ? Duration{} : Duration{size * 1000};
}

Task<void> ShareLeader::run(access::Caller opener) {
    port::Clock& clock = core_.ports.clock;
    const ErrorCode error = co_await open(std::move(opener));
    const bool is_open = error == ErrorCode::kNone;
    // The next fetch starts another leader. The pause keeps it from doing so at once.
    if (!is_open && !is_stopped_) {
        const Duration pause =
            error == ErrorCode::kGroupIdNotFound ? kShareRejectionPause : kRemoteRetryPause;
        co_await progressed_.wait_until(clock, clock.now() + pause);
    }
    while (is_open && !is_stopped_) {
        const Instant idle_at = used_at_ + settings_.limits.lock_duration + kShareIdleTime;
        if (clock.now() >= idle_at) break;
        if (state_->next_expiry() <= clock.now()) {
            state_->expire_locks(clock.now());
            wake_fetches();
        }
        handle_dead_letters();
        if (is_stopped_) break;
        if (stored_version_ == state_->version() && checks_confirmed_ == checks_requested_) {
            co_await has_work_.wait_until(clock, std::min(state_->next_expiry(), idle_at));
            continue;
        }
        const Duration pause = co_await write_progress();
        if (pause > Duration{} && !is_stopped_)
            co_await progressed_.wait_until(clock, clock.now() + pause);
    }
    stop();
}

/// A record of the dead-letter topic is not written to that topic again.
bool ShareLeader::has_dead_letter_topic() const {
    if (settings_.dead_letter_topic.empty()) return false;
    const node::TopicView* const topic = core_.view->find(settings_.dead_letter_topic);
    return topic == nullptr || topic->topic->id != log_->key().topic_id;
}

void ShareLeader::handle_dead_letters() {
    if (is_draining_) return;
    const std::vector<delivery::RecordRange> ranges = state_->dead_letters();
    if (ranges.empty()) return;
    if (!has_dead_letter_topic()) {
        for (const delivery::RecordRange& range : ranges) {
            counters_.discarded += static_cast<std::uint64_t>(state_->finish_dead_letters(range));
        }
        return wake_fetches();
    }
    if (!dead_letter_writer_ || dead_letter_writer_->topic != settings_.dead_letter_topic) return;
    core_.ports.spawn.spawn(drain_dead_letters(shared_from_this()));
}

Task<void> ShareLeader::drain_dead_letters(std::shared_ptr<ShareLeader> self) {
    const port::Gate::Hold hold = self->work_.enter();
    self->is_draining_ = true;
    node::Core& core = self->core_;
    delivery::SharePartition& state = *self->state_;
    Backoff backoff;
    while (!self->is_stopped_ &&
           self->dead_letter_writer_->topic == self->settings_.dead_letter_topic) {
        state.discard_before(node::visible_start(core, *self->log_).value);
        const std::vector<delivery::RecordRange> ranges = state.dead_letters();
        if (ranges.empty()) break;
        const auto written =
            co_await write_dead_letters(&core, {.log = self->log_,
                                                .group_id = self->group_id_,
                                                .writer = *self->dead_letter_writer_,
                                                .wants_copies = self->settings_.copies_dead_letters,
                                                .ranges = ranges});
        if (self->is_stopped_) break;
        if (!written) {
            ++self->counters_.dead_letter_errors;
            core.ports.log.warn("a share group cannot write to its dead-letter topic, and retries",
                                {{"group", self->group_id_},
                                 {"topic", self->dead_letter_writer_->topic},
                                 {"error", written.error()}});
            const Instant until = core.ports.clock.now() + backoff.next(kDeadLetterRetry);
            while (!self->is_stopped_ && core.ports.clock.now() < until) {
                co_await self->progressed_.wait_until(core.ports.clock, until);
            }
            continue;
        }
        backoff.reset();
        std::int64_t finished = 0;
        for (delivery::RecordRange range : ranges) {
            range.last = std::min(range.last, written->last);
            finished += state.finish_dead_letters(range);
        }
        self->counters_.dead_lettered += static_cast<std::uint64_t>(written->count);
        // Compaction has removed the other records.
        self->counters_.discarded +=
            static_cast<std::uint64_t>(std::max<std::int64_t>(finished - written->count, 0));
        self->has_work_.notify_all();
        self->wake_fetches();
    }
    self->is_draining_ = false;
    self->has_work_.notify_all();
}

void ShareLeader::verify() {
    ++checks_requested_;
    has_work_.notify_all();
}

void ShareLeader::set_dead_letter_writer(const DeadLetterWriter& writer) {
    if (dead_letter_writer_ == writer) return;
    dead_letter_writer_ = writer;
    has_work_.notify_all();
}

Task<std::expected<Buffer, ErrorCode>> ShareLeader::load(partition::ReadResult stored,
                                                         const access::Caller* caller) {
    const node::TopicView* const topic = core_.view->find(log_->key().topic_id);
    if (topic == nullptr) co_return std::unexpected(ErrorCode::kUnknownTopicId);
    if (topic->config.encrypts_values && stored.size_bytes > 0) {
        BusyTime unmeasured;
        DLOG_CO_TRY_ASSIGN(stored.parts,
                           co_await open_values(&core_, log_, std::move(stored.parts),
                                                guard::share_of(*caller), &unmeasured));
        stored.size_bytes = 0;
        for (const port::OutPart& part : stored.parts) stored.size_bytes += port::size_of(part);
    }
    auto bytes = co_await node::gather(core_, std::move(stored));
    if (!bytes) co_return std::unexpected(ErrorCode::kKafkaStorageError);
    co_return *std::move(bytes);
}

/// Acquires records of `into.batches`, and trims those to the batches that have them.
void ShareLeader::acquire(const ShareRead& read, std::int64_t from,
                          std::span<const storage::AbortedTransaction> aborted,
                          SharedRecords& into) {
    const Buffer all = std::exchange(into.batches, {});
    std::vector<delivery::BatchSpan> spans;
    std::vector<std::size_t> starts = {0};
    record::BatchSplitter splitter(all.view());
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        const record::BatchHeader& header = (*batch)->header;
        const std::size_t end = starts.back() + header.size_bytes();
        if (end > read.bytes_max && (read.demand.has_other_records || !spans.empty())) break;
        starts.push_back(end);
        spans.push_back({.first = header.base_offset.value,
                         .last = header.last_offset().value,
                         .has_records = header.record_count > 0 && !header.is_control() &&
                                        !is_aborted_batch(header, aborted)});
    }
    if (spans.empty()) return;
    bytes_per_offset_ =
        1 + (starts.back() / static_cast<std::size_t>(spans.back().last - spans.front().first + 1));
    into.acquisition = state_->acquire(core_.ports.clock.now(), read.demand, from, spans);
    const std::vector<delivery::RecordRange>& ranges = into.acquisition.ranges;
    if (ranges.empty()) return;
    const auto index_of = [&](std::int64_t offset) {
        return static_cast<std::size_t>(
            std::ranges::lower_bound(spans, offset, {}, &delivery::BatchSpan::last) -
            spans.begin());
    };
    const std::size_t begin = starts[index_of(ranges.front().first)];
    into.batches = all.slice(begin, starts[index_of(ranges.back().last) + 1] - begin);
    for (const delivery::RecordRange& range : ranges) {
        const auto count = static_cast<std::uint64_t>(range.count());
        counters_.delivered += count;
        if (range.delivery_count > 1) counters_.redelivered += count;
    }
}

Task<std::expected<SharedRecords, ErrorCode>> ShareLeader::fetch(ShareRead read) {
    const auto self = shared_from_this();
    used_at_ = core_.ports.clock.now();
    const partition::Isolation isolation = settings_.isolation;
    SharedRecords shared;
    shared.watch = {.topic = log_->key().topic_id,
                    .partition = log_->key().partition.value,
                    .owner = core_.id(),
                    .readable_to = log_->readable_to(isolation),
                    .isolation = isolation,
                    .log_start_offset = node::fetch_start(core_, *log_, isolation),
                    .leader_epoch = epoch_,
                    .changes = changes_,
                    .changes_seen = *changes_};
    // The watch of a stopped leader fires at once, so that the fetch starts its successor.
    if (is_stopped_) --shared.watch.changes_seen;
    if (!state_ || is_stopped_ || checks_confirmed_ != checks_requested_) co_return shared;
    if (used_at_ >= confirmed_at_ + kShareTokenCheckInterval) {
        verify();
        co_return shared;
    }
    has_deferred_fetch_ |= is_reading_;
    state_->discard_before(shared.watch.log_start_offset.value);
    const std::optional<std::int64_t> from = state_->next_to_deliver();
    if (is_reading_ || !from || Offset(*from) >= shared.watch.readable_to) co_return shared;

    const auto offsets =
        static_cast<std::size_t>(std::min(read.demand.records_max, delivery::kUnfinishedMax));
    is_reading_ = true;
    auto stored = co_await log_->read(
        {.from = Offset(*from),
         .max_bytes = std::min(read.bytes_max, offsets * bytes_per_offset_ * 5 / 4),
         .at_least_one = true,
         .isolation = isolation,
         .waits_for_tier = false});
    std::expected<Buffer, ErrorCode> batches;
    std::vector<storage::AbortedTransaction> aborted;
    if (stored) {
        if (stored->is_pending) shared.watch.downloads = log_->tier().downloads();
        aborted = std::move(stored->aborted);
        batches = co_await load(*std::move(stored), read.caller);
    } else if (stored.error() != partition::Error::kOffsetOutOfRange) {
        // Retention causes that error, and the watch notices the new log start.
        batches = std::unexpected(node::error_code_of(stored.error()));
    }
    is_reading_ = false;
    if (batches && !is_stopped_) {
        shared.batches = std::move(*batches);
        acquire(read, *from, aborted, shared);
    }
    // A fetch that only skipped records continues at once.
    const bool has_only_skipped = shared.batches.empty() && state_->next_to_deliver() != from;
    has_work_.notify_all();
    if (std::exchange(has_deferred_fetch_, false) || has_only_skipped) wake_fetches();
    if (!batches) co_return std::unexpected(batches.error());
    co_return shared;
}

ErrorCode ShareLeader::acknowledge(std::string_view member_id,
                                   std::span<const delivery::Acknowledgement> all) {
    if (!state_ || is_stopped_) return ErrorCode::kInvalidRecordState;
    const auto self = shared_from_this();
    used_at_ = core_.ports.clock.now();
    const std::optional<std::int64_t> before = state_->next_to_deliver();
    const ErrorCode error = state_->acknowledge(used_at_, member_id, all);
    has_work_.notify_all();
    if (state_->next_to_deliver() != before) wake_fetches();
    return error;
}

void ShareLeader::release_locks_of(std::string_view member_id) {
    if (!state_ || is_stopped_) return;
    const auto self = shared_from_this();
    const std::uint64_t version = state_->version();
    state_->release_locks_of(member_id);
    if (state_->version() == version) return;
    has_work_.notify_all();
    wake_fetches();
}

Task<ErrorCode> ShareLeader::sync(Instant deadline) {
    const auto self = shared_from_this();
    const std::uint64_t version = state_->version();
    while (stored_version_ < version) {
        if (is_stopped_) co_return ErrorCode::kNotLeaderOrFollower;
        if (core_.ports.clock.now() >= deadline) co_return ErrorCode::kCoordinatorNotAvailable;
        co_await progressed_.wait_until(core_.ports.clock, deadline);
    }
    co_return ErrorCode::kNone;
}

}  // namespace dlog::kafka
