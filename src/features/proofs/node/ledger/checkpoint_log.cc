#include "proofs/node/ledger/checkpoint_log.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "control/internal_topic.h"
#include "integrity/leaves/batch_leaves.h"
#include "merkle/tiles.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/builder.h"
#include "replicas/partition_owner.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// The timeout of one write attempt. It can also delay node shutdown by this long.
constexpr Duration kWriteTimeout = seconds(2);
constexpr std::size_t kEntriesOfBatch = 100;

bool say_the_same(const SignedHeadPtr& one, const SignedHeadPtr& other) {
    return one != nullptr && one->head == other->head && one->chain == other->chain;
}

}  // namespace

void CheckpointLog::note(const Ledger& ledger, SignedHeadPtr head) {
    const bool is_kept = core_.config.proofs.checkpoints_interval > Duration{0};
    if (!is_kept || ledger.hashing() == merkle::Hashing::kSha256) return;
    Log& log = logs_[{ledger.log()->key().topic_id, ledger.log()->key().partition}];
    if (say_the_same(log.written, head)) return;
    log.waiting = std::move(head);
    if (std::exchange(is_running_, true)) return;
    core_.ports.spawn.spawn(run(this));
}

void CheckpointLog::forget(TopicId topic) {
    auto log = logs_.lower_bound({topic, PartitionId(0)});
    while (log != logs_.end() && log->first.first == topic) {
        log = is_over(*log) ? logs_.erase(log) : std::next(log);
    }
}

/// Returns true if the log's topic is deleted and no checkpoint is queued. Always false for the
/// metadata log, which has no topic.
bool CheckpointLog::is_over(const Logs::value_type& log) const {
    const TopicId topic = log.first.first;
    return log.second.waiting == nullptr && topic != replicas::kMetadataGroup.topic &&
           core_.view->find(topic) == nullptr;
}

Task<void> CheckpointLog::run(CheckpointLog* self) {
    node::Core& core = self->core_;
    port::Clock& clock = core.ports.clock;
    const port::Gate::Hold hold = core.work.enter();
    while (!core.stopping.is_raised()) {
        Instant next = kNever;
        std::vector<Logs::iterator> due;
        for (auto log = self->logs_.begin(); log != self->logs_.end(); ++log) {
            if (log->second.waiting == nullptr) continue;
            if (log->second.next > clock.now()) {
                next = std::min(next, log->second.next);
            } else if (due.size() < kEntriesOfBatch) {
                due.push_back(log);
            }
        }
        if (due.empty() && next == kNever) break;
        if (due.empty()) {
            if (!co_await core.stopping.pause_until(clock, next)) break;
            continue;
        }
        std::vector<SignedHeadPtr> heads;
        for (const Logs::iterator log : due) heads.push_back(log->second.waiting);
        const bool is_written = co_await self->write(heads);
        for (std::size_t i = 0; i < due.size(); ++i) {
            Log& log = due[i]->second;
            // `forget` keeps logs with a queued checkpoint, so the iterator is still valid.
            DLOG_ASSERT(log.waiting != nullptr);
            log.next = clock.now() + core.config.proofs.checkpoints_interval;
            if (!is_written) continue;
            log.written = heads[i];
            if (log.waiting == heads[i]) log.waiting.reset();
            if (self->is_over(*due[i])) self->logs_.erase(due[i]);
        }
    }
    self->is_running_ = false;
}

Task<bool> CheckpointLog::write(std::vector<SignedHeadPtr> heads) {
    record::BatchBuilder checkpoints(record::BatchSpec{});
    for (const SignedHeadPtr& head : heads) {
        // Only a checkpoint with hundreds of signatures could exceed the entry size limit.
        if (head->checkpoint.size() > merkle::kEntryBytesMax) continue;
        checkpoints.append(core_.shard.wall_now(), std::nullopt, as_bytes(head->checkpoint));
    }
    if (checkpoints.record_count() == 0) co_return true;
    metadata::NewTopic topic = control::internal_topic_spec(
        core_.config, kCheckpointsTopicName, {{"retention.ms", "-1"}, {"retention.bytes", "-1"}});
    const auto written = co_await control::append_internal_topic(
        &core_, std::move(topic), std::move(checkpoints), core_.ports.clock.now() + kWriteTimeout);
    if (!written) {
        core_.ports.log.warn("cannot write to the checkpoint log; will retry",
                             {{"reason", written.error()}});
    }
    co_return written.has_value();
}

Task<Result<std::vector<std::uint8_t>>> read_entries(node::Core& core, LedgerPtr ledger,
                                                     merkle::TileId tile) {
    constexpr std::size_t kReadBytes = 1 << 20;
    if (merkle::tile_hashes(0, tile.index, ledger->head().size) < tile.hashes) {
        co_return unexpected(std::string("there is no such tile yet"));
    }
    Offset next(static_cast<std::int64_t>(tile.index * merkle::kTileHashes));
    const Offset end = next + tile.hashes;
    std::vector<std::uint8_t> bundle;
    while (next < end) {
        const auto bytes = co_await ledger->log()->read_records(
            {.from = next, .max_bytes = kReadBytes, .at_least_one = true});
        if (!bytes) co_return unexpected(std::string(partition::error_name(bytes.error())));
        DLOG_CO_TRY_ASSIGN(const Offset reached, leaves::append_entries(bytes->view(), {next, end},
                                                                        core.scratch, bundle));
        if (reached == next) co_return unexpected(std::string("the tile's records were deleted"));
        next = reached;
    }
    co_return bundle;
}

}  // namespace dlog::ledger
