#include "tiers/node/publisher/table_publisher.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "control/catalog_calls.h"
#include "metadata/topic_config.h"
#include "node/cross_core.h"
#include "node/engine_directories.h"
#include "node/singleton_leader.h"
#include "node/subjects/topic_subjects.h"
#include "node/tier_settings.h"
#include "port/entropy.h"
#include "supervisor/column_policy.h"
#include "tiers/node/coordinator/cluster_objects.h"
#include "tiers/node/manager/tier_manager.h"
#include "tiers/node/manager/tier_store.h"
#include "tiers/node/publisher/export_transfer.h"
#include "tiers/node/publisher/table_location.h"

namespace dlog::publisher {

using port::Task;
using publication::Job;
using publication::Range;
using publication::Step;

namespace {

constexpr Duration kClusterTimeout = seconds(10);
/// A step starts no export after this time, so that a backlog is committed in parts.
constexpr Duration kStepTimeMax = seconds(20);
/// A keyed table is exported in full, so the pause between exports grows with its rows.
constexpr Duration kPausePerRow = microseconds(50);

static_assert(Job::kAllRows == columnar::kAllRows);

/// Returns the records that the last layer should have. A rebuild stops where the table ends,
/// because incremental readers skip its `overwrite` snapshot, and would miss any later records.
std::vector<Range> wanted_ranges(const publication::Layers& layers, std::vector<Range> log) {
    if (layers.size() == 1 || layers.back().is_keyed) return log;
    const std::vector<std::int64_t> ends = layers.front().ends(log);
    for (std::size_t i = 0; i < log.size(); ++i)
        log[i].end = std::min(log[i].end, std::max(ends[i], log[i].first));
    return log;
}

}  // namespace

bool TablePublisher::is_led() const {
    const node::Core& core = context_.core;
    const node::TopicView* const topic = context_.is_stopping ? nullptr : core.view->find(topic_);
    return topic != nullptr && topic->log_config.tier.is_enabled &&
           node::first_leader(core, topic_) == core.config.node_id;
}

bool TablePublisher::is_wanted() const {
    if (!is_led()) return false;
    const node::TopicView& topic = *context_.core.view->find(topic_);
    return !topic.is_hidden() && supervisor::is_remote_iceberg_table(topic);
}

Result<void> TablePublisher::check_wanted() const {
    if (is_wanted()) return {};
    return unexpected("this node no longer publishes the table");
}

Duration TablePublisher::lag() const {
    return is_wanted() ? context_.now() - complete_at_ : Duration();
}

tiercoordinator::SegmentLists& TablePublisher::lists() const {
    return context_.core.part<tiercoordinator::SegmentLists>();
}

columnar::ExportRequest TablePublisher::request_for(std::int32_t partition, Range range) const {
    return {name_, node::id_text(topic_), partition, {range.first, range.end}};
}

void TablePublisher::note(Result<void> outcome) {
    if (!outcome && error_.empty()) error_ = std::move(outcome.error());
}

template <class Work>
Task<void> TablePublisher::with_first_partition(Work work) {
    if (!is_led()) co_return;
    node::Core& core = context_.core;
    co_await node::on(&core, &core.other(core.view->find(topic_)->owner(0)), [&](node::Core& at) {
        const auto log = at.shard.find(topic_, PartitionId(0));
        if (log != nullptr && log->leadership().is_here) work(at, *log);
    });
}

Task<bool> TablePublisher::visit() {
    is_running_ = true;
    const Instant began = context_.now();
    const bool was_wanted = is_wanted();
    // Once the topic is known to have no table, only a change of the topic needs another visit.
    due_ = was_wanted ? began + context_.settings.commit_interval : kNever;
    if (!was_wanted || (pointer_.bytes.empty() && !backoff_.has_failed())) complete_at_ = began;
    error_.clear();
    has_more_ = false;
    note(co_await run());
    layers_.clear();
    if (is_wanted() != was_wanted || !is_led()) error_.clear();
    if (!error_.empty()) {
        context_.core.ports.log.warn("cannot publish an Iceberg table; it will be retried",
                                     {{"topic", name_}, {"reason", error_}});
        error_ = "cannot publish the Iceberg table: " + error_;
        orphans_at_ = {};
        const RetryPolicy policy{context_.core.config.tier->interval,
                                 context_.settings.commit_interval};
        due_ = std::min(due_, context_.now() + backoff_.next(policy));
    } else {
        backoff_.reset();
        if (has_more_) due_ = {};
    }
    co_await with_first_partition([this](node::Core& core, const partition::Partition& log) {
        tiermanager::report_table_error(core, log, error_);
    });
    is_running_ = false;
    co_return error_.empty();
}

TablePublisher::Outcome TablePublisher::run() {
    const Instant began = context_.now();
    name_ = context_.core.view->find(topic_)->topic->name;
    std::optional<tiers::LeaderTerm> term;
    co_await with_first_partition([&](node::Core& core, const partition::Partition& log) {
        term = tiermanager::leader_term(core, log);
    });
    const auto found = co_await lists().get({topic_, PartitionId(0)});
    if (!found) co_return unexpected(found.error().text);
    const tiers::SegmentList& list = **found;
    // The tier manager claims the list, and reports it if that fails.
    has_more_ = list.state != tiers::ListState::kActive || list.leader != term;
    if (has_more_ || (list.table.version == 0 && !is_wanted())) co_return Result<void>();
    if (list.claim != claim_ && list.table.version > 0) {
        // The last publisher may have known of settings or partitions that this node does not.
        if (!co_await control::catch_up_with_controller(&context_.core, began + kClusterTimeout))
            co_return unexpected("no controller confirms the topic's settings");
    }
    if (!is_led()) co_return Result<void>();
    if (std::exchange(claim_, list.claim) != list.claim || list.table != pointer_) orphans_at_ = {};
    const std::string wanted = is_wanted() ? list.table.bytes : "";
    if (wanted != pointer_.bytes) DLOG_CO_TRY(co_await load(wanted));
    pointer_ = {list.table.version, wanted};
    if (wanted.empty() || began >= orphans_at_) {
        DLOG_CO_TRY(co_await set_pointer(wanted));
        orphans_at_ = began + context_.core.config.tier->orphan_age;
        note(co_await remove_orphans());
    }
    if (!is_wanted()) co_return Result<void>();
    DLOG_CO_TRY(co_await follow_log());
    DLOG_CO_TRY(co_await follow_schema());
    for (const Step step : {Step::kTrim, Step::kAppend, Step::kMerge})
        DLOG_CO_TRY(co_await run_step(step));
    if (layers_.size() == 1 && publication::plan(layers_[0], Step::kAppend, log_).empty())
        complete_at_ = began;
    co_return Result<void>();
}

TablePublisher::Outcome TablePublisher::load(std::string pointer) {
    const auto unreadable =
        unexpected("the table's state has an unknown format; upgrade this node");
    publication::State state;
    if (!pointer.empty()) {
        if (!publication::decode(as_bytes(pointer), state.pointer)) co_return unreadable;
        DLOG_CO_TRY_ASSIGN(const Buffer bytes,
                           co_await read_verified(&context_.core, topic_, state.pointer.state));
        if (!publication::decode(bytes.view(), state)) co_return unreadable;
    }
    for (std::vector<publication::Page>& pages : state.pages) {
        for (publication::Page& page : pages) {
            DLOG_CO_TRY_ASSIGN(const Buffer bytes,
                               co_await read_verified(&context_.core, topic_, page.reference));
            if (!publication::load_page(bytes.view(), page)) co_return unreadable;
        }
    }
    publication::index_files(state);
    state_ = std::move(state);
    definitions_version_ = -1;
    co_return Result<void>();
}

TablePublisher::Outcome TablePublisher::set_pointer(std::string pointer) {
    tiers::TablePointer next{pointer_.version + 1, std::move(pointer)};
    const auto set = co_await lists().set_table({{topic_, PartitionId(0)}, claim_}, next);
    if (!set) co_return unexpected(set.error().text);
    pointer_ = std::move(next);
    co_return Result<void>();
}

TablePublisher::Outcome TablePublisher::remove_orphans() {
    objects::Store& store = *tiermanager::store_of(context_.core);
    const std::string prefix = prefix_of(context_.core, topic_);
    // This comes right after the claim was confirmed, because it aborts the uploads of any writer.
    note(from_store(co_await store.remove_unfinished(prefix)));
    DLOG_CO_TRY_ASSIGN(const auto listed, from_store(co_await store.list(prefix)));
    std::vector<std::string> orphans;
    std::set<std::string> missing;
    co_await context_.core.ports.spawn.offload([&] {
        const std::set<std::string> used = state_.objects();
        missing = used;
        for (const objects::Entry& entry : listed) {
            std::string name = entry.name.substr(prefix.size());
            missing.erase(name);
            if (!used.contains(name) && publication::is_written_by(name, pointer_.version))
                orphans.push_back(std::move(name));
        }
    });
    if (!missing.empty())
        note(unexpected(damage_text(store, prefix + *missing.begin(), "missing")));
    co_return co_await remove(std::move(orphans));
}

TablePublisher::Outcome TablePublisher::remove(std::vector<std::string> names) {
    objects::Store& store = *tiermanager::store_of(context_.core);
    const std::string prefix = prefix_of(context_.core, topic_);
    if (names.empty()) co_return Result<void>();
    DLOG_CO_TRY(from_store(co_await tiercoordinator::check_no_conflict(
        &store, context_.core.view->state().cluster_id())));
    for (std::size_t i = 0; i < names.size() && !context_.is_stopping; ++i)
        DLOG_CO_TRY(from_store(co_await store.remove(prefix + names[i])));
    co_return Result<void>();
}

Task<Result<std::vector<client::RangeResponse>>> TablePublisher::query_log(
    std::vector<std::int32_t> epochs) {
    DLOG_CO_TRY(check_wanted());
    if (context_.client == nullptr) {
        context_.client = std::make_unique<supervisor::InternalClient>(
            context_.core, context_.access, access::Caller{.is_owner = true});
    }
    const port::Gate::Hold hold = context_.client->users().enter();
    auto found = co_await client::list_epoch_ends(
        context_.client->cluster(), name_, std::vector<LeaderEpoch>(epochs.begin(), epochs.end()),
        context_.now() + kClusterTimeout);
    if (!found) co_return unexpected("cannot read the topic's offsets: " + found.error().text());
    for (const client::RangeResponse& range : *found) {
        if (range.topic_id != topic_) co_return unexpected("another topic now has its name");
    }
    co_return *std::move(found);
}

TablePublisher::Outcome TablePublisher::follow_log() {
    const node::TopicView& topic = *context_.core.view->find(topic_);
    name_ = topic.topic->name;
    const std::vector<std::int32_t> no_epochs(topic.topic->partitions.size(), -1);
    DLOG_CO_TRY_ASSIGN(const auto ranges, co_await query_log(no_epochs));
    log_.clear();
    for (const client::RangeResponse& one : ranges) log_.push_back({one.first, one.end, one.epoch});
    layers_ = state_.layers;
    for (publication::Layer& layer : layers_) {
        publication::drop_deleted(layer, log_);
        std::vector<std::int64_t> ends(log_.size());
        do {
            const std::vector<std::int32_t> epochs = publication::epochs_to_check(layer, log_);
            if (epochs == no_epochs) continue;
            DLOG_CO_TRY_ASSIGN(const auto found, co_await query_log(epochs));
            std::ranges::transform(found, ends.begin(), &client::RangeResponse::epoch_end);
        } while (publication::drop_lost(layer, log_, ends));
    }
    co_return co_await commit(false);
}

TablePublisher::Outcome TablePublisher::follow_schema() {
    DLOG_CO_TRY(check_wanted());
    node::Core& core = context_.core;
    const std::int64_t version = core.part<subjects::TopicSubjects>().definitions_version();
    if (version == definitions_version_ && !layers_.empty()) co_return Result<void>();
    const bool is_keyed = core.view->find(topic_)->descriptor().is_keyed();
    Result<columnar::ExportResponse> response;
    {
        ExportTransfer transfer(context_, topic_, request_for(is_keyed ? Job::kAllRows : 0, {}),
                                [this] { return is_wanted(); });
        response = co_await transfer.start();
    }
    DLOG_CO_TRY(response);
    publication::adopt_schema(layers_, std::move(response->schema), is_keyed, log_);
    DLOG_CO_TRY(co_await commit(false));
    definitions_version_ = version;
    co_return Result<void>();
}

TablePublisher::Outcome TablePublisher::run_step(Step step) {
    publication::Layer& layer = layers_.back();
    if (layer.is_keyed && !layer.partitions[0].empty() && context_.now() < rows_at_)
        co_return Result<void>();
    std::vector<Job> jobs = publication::plan(layer, step, wanted_ranges(layers_, log_));
    if (jobs.empty()) co_return Result<void>();
    const bool is_rebuild = layers_.size() > 1;
    const Instant deadline = context_.now() + kStepTimeMax;
    Result<bool> added = true;
    while (!jobs.empty() && added && context_.now() < deadline) {
        // In a random order, a partition that fails or has a backlog does not starve the others.
        std::swap(jobs.back(), jobs[context_.core.ports.entropy.next() % jobs.size()]);
        Job& job = jobs.back();
        do {
            added = co_await export_file(&job);
        } while (added.value_or(false) && job.next().first < job.next().end &&
                 (step != Step::kAppend || context_.now() < deadline));
        if (!publication::apply(layer, job) && !job.files.empty()) orphans_at_ = {};
        jobs.pop_back();
    }
    if (!added) note(unexpected(std::move(added.error())));
    if (context_.now() >= deadline && !layer.is_keyed) has_more_ = true;
    DLOG_CO_TRY(co_await commit(step == Step::kMerge));
    if (is_rebuild && layers_.size() == 1) has_more_ = true;
    co_return Result<void>();
}

Task<Result<bool>> TablePublisher::export_file(Job* job) {
    ExportTransfer transfer(context_, topic_, request_for(job->partition, job->next()),
                            [this] { return is_wanted(); });
    DLOG_CO_TRY_ASSIGN(const columnar::ExportResponse response, co_await transfer.start());
    if (response.schema.id != layers_.back().schema.id) {
        definitions_version_ = -1;
        co_return false;
    }
    std::vector<Range> sources;
    for (const auto& [offsets, epoch] : response.sources) {
        if (offsets.first < 0 || offsets.first > offsets.end)
            co_return unexpected("the column builder sent an invalid offset range");
        sources.push_back({offsets.first, offsets.end, epoch});
    }
    const bool is_keyed = job->partition == Job::kAllRows;
    if (sources.size() != (is_keyed ? log_.size() : 1)) co_return false;
    if (!is_keyed && !job->accepts(sources[0].first, sources[0].end)) co_return false;
    if (!is_keyed && response.row_count > sources[0].end - sources[0].first)
        co_return unexpected("the column builder sent more rows than offsets");
    DLOG_CO_TRY_ASSIGN(iceberg::DataFile data,
                       co_await transfer.upload(publication::data_file_name(
                           pointer_.version + 1, context_.core.ports.entropy.next())));
    if (is_keyed) {
        rows_at_ = context_.now() + kPausePerRow * response.row_count;
        // The next visit exports the rows again if the log start differs from this one.
        for (std::size_t i = 0; i < sources.size(); ++i)
            sources[i].first = std::min(log_[i].first, sources[i].end);
        job->add_rows(sources, std::move(data));
    } else {
        job->add(sources[0].first, sources[0].end, std::move(data));
    }
    co_return true;
}

TablePublisher::Outcome TablePublisher::commit(bool is_merge) {
    DLOG_CO_TRY(check_wanted());
    node::Core& core = context_.core;
    publication::finish_rebuild(layers_, log_);
    const publication::CommitContext context{
        .version = pointer_.version + 1,
        .random = core.ports.entropy.next(),
        .now_ms = core.shard.wall_now().ms,
        .retention_ms = context_.settings.snapshot_retention.ms(),
        .topic = name_,
        .topic_id = node::id_text(topic_),
        .location = location_of(core, topic_),
        .log = log_,
        .is_merge = is_merge};
    std::optional<publication::Commit> next;
    co_await core.ports.spawn.offload(
        [&] { next = publication::prepare_commit(state_, layers_, context); });
    if (!next) co_return Result<void>();
    for (const auto& [name, contents] : next->objects) {
        DLOG_CO_TRY(from_store(co_await tiermanager::store_of(core)->put(
            prefix_of(core, topic_) + name, Buffer::copy_of(as_bytes(contents)))));
    }
    // After a failure the outcome is unknown, so the visit ends, and the next one reads the
    // pointer.
    DLOG_CO_TRY(co_await set_pointer(publication::encode(next->state.pointer)));
    state_ = std::move(next->state);
    note(co_await remove(std::move(next->garbage)));
    co_return Result<void>();
}

}  // namespace dlog::publisher
