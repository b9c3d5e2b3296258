#include "tiers/node/manager/tiered_partition.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "partition/tiered_log.h"
#include "tiers/node/reader/tier_reader.h"

namespace dlog::tiermanager {

using port::Task;

namespace {

constexpr Duration kListWaitMax = seconds(30);

bool leads(const partition::Partition& log) {
    return log.leadership().is_here && log.leadership().knows_committed;
}

}  // namespace

bool is_freshly_rescued(const node::Core& core, const partition::Partition& log) {
    const storage::LogConfig& config = log.config();
    if (!config.tier.is_enabled || config.compacts || config.is_copy) return false;
    const node::TopicView* const topic = core.view->find(log.key().topic_id);
    if (topic == nullptr || topic->config.verification) return false;
    const auto& rescue = topic->partition(log.key().partition.value).rescue;
    return rescue.id.value != 0 && log.log_end_offset() <= rescue.end;
}

TieredPartition::TieredPartition(Context& context, partition::PartitionPtr log)
    : context_(context),
      log_(std::move(log)),
      epoch_(log_->leader_epoch()),
      is_leader_(leads(*log_)),
      awaited_until_(context.now() + kListWaitMax) {}

bool TieredPartition::is_current() const {
    return !context_.stopping.is_raised() && !log_->is_closed() && log_->leader_epoch() == epoch_ &&
           leads(*log_) == is_leader_;
}

void TieredPartition::topic_changed() {
    // Tiering may have been turned off and on again, which deletes the objects.
    drop_limit_ = {};
    log_->keep_from(partition::Holder::kTier, drop_limit_);
    poll_.reset();
    is_disabled_ = false;
    needs_topic_manifest_ = true;
    retention_at_ = {};
}

node::TierStatus TieredPartition::status() const {
    node::TierStatus status{.is_known = list_ != nullptr, .uploaded_end = {}, .lag_age = {}};
    if (list_ != nullptr) {
        const tiers::Extent total = list_->total();
        status.uploaded_end = list_->end;
        status.remote_bytes = total.log_bytes;
        status.remote_segments = static_cast<std::uint64_t>(total.segment_count);
    }
    const Offset from = unlisted_from();
    if (is_leader_ && is_writable() && from < log_->high_watermark() &&
        !log_->config().tier.is_copy_disabled) {
        const tiers::LocalLog log = local();
        status.lag_bytes = log.estimate_bytes(from, log_->high_watermark());
        status.lag_age = log.upload_lag(
            from, from == aged_offset_ ? aged_time_ : log.segment_with(from).last_append);
    }
    status.last_error = context_.core.part<tierreader::TierReader>().last_error(
        log_->key(), log_->log_start_offset());
    if (!status.last_error.empty()) return status;
    status.last_error = context_.conflict.empty() ? table_error_ : context_.conflict;
    for (const std::string* error : {&source_error_, &retention_job_.error, &store_job_.error}) {
        if (!error->empty()) status.last_error = *error;
    }
    return status;
}

tiers::LocalLog TieredPartition::local() const {
    return {.config = log_->config(),
            .segments = log_->tier().segments(),
            .log_start = log_->log_start_offset(),
            .local_start = log_->local_log_start_offset(),
            .now = context_.core.shard.expiry_now()};
}

tiers::PartitionKey TieredPartition::key() const {
    return {log_->key().topic_id, log_->key().partition};
}

Offset TieredPartition::unlisted_from() const {
    return std::max(log_->log_start_offset(),
                    list_ == nullptr ? log_->local_log_start_offset() : list_->end);
}

void TieredPartition::end_job(Job& job, Result<void> outcome) {
    if (outcome || !is_current()) {
        job = {};
        return;
    }
    context_.extend(job.backoff);
    job.error = std::move(outcome.error());
    ++context_.counters.errors;
    const node::TopicView* const topic = context_.core.view->find(key().topic);
    context_.core.ports.log.warn(
        "tiered storage failed and will be retried",
        {{"topic", topic == nullptr ? log_->key().topic : topic->topic->name},
         {"partition", key().partition},
         {"reason", job.error}});
}

Result<void> TieredPartition::adopt(tiercoordinator::Result<tiercoordinator::ListPtr> list) {
    if (list) {
        // The two jobs can get their responses in either order.
        if (list_ == nullptr || !claim_ || (*list)->sequence >= list_->sequence) list_ = *list;
        if (is_checked_ && is_current()) log_->tier().set_listed_end(list_->end);
        return {};
    }
    using enum tiers::ListFault;
    const tiers::ListFault fault = list.error().fault;
    if (fault == kFenced || fault == kConflict || fault == kRetired) {
        claim_.reset();
        change_.reset();
        is_checked_ = false;
    }
    return unexpected(std::move(list.error().text));
}

TieredPartition::Step TieredPartition::move_start(Offset start) {
    if (start <= log_->log_start_offset() || !is_current()) co_return Result<void>();
    const auto moved = co_await log_->delete_records(start);
    if (moved) co_return Result<void>();
    co_return unexpected("cannot move the log start offset to " + std::to_string(start.value) +
                         ": " + std::string(partition::error_name(moved.error())));
}

}  // namespace dlog::tiermanager
