#include "pipelines/service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "access/caller_text.h"
#include "node/metric_sums.h"
#include "node/singleton_leader.h"
#include "pipelines/plan.h"
#include "pipelines/run.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "schema/live.h"

namespace dlog::pipelines {

namespace {

/// How often a node in a cluster checks which pipelines' topics it leads.
constexpr Duration kLeadInterval = milliseconds(100);
/// How long a shutdown waits for deliveries and commits in progress.
constexpr Duration kShutdownGrace = seconds(2);

}  // namespace

Service::Service(node::Core& home, Settings settings)
    : context_{.core = home, .settings = std::move(settings)} {}

Service::~Service() = default;

Service& add_service(node::Core& home, const Settings& settings) {
    for (node::Core* const core : home.shared.cores) core->parts.add<Service>(*core, settings);
    return home.part<Service>();
}

void Service::serve() {
    if (std::exchange(is_serving_, true) || is_stopping_) return;
    view_changed({});
    context_.core.ports.spawn.spawn(supervise(work_.enter()));
}

void Service::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (!is_serving_ || is_stopping_) return;
    planner_.reset();
    checked_.clear();
    const node::MetadataPtr previous = std::exchange(view_, context_.core.view);
    view_->visit_changes(previous.get(), [this](const auto* before, const node::TopicView* after) {
        const TopicId id = (after != nullptr ? after : before)->topic->id;
        enabled_.erase(id);
        writers_.erase(id);
        if (after == nullptr) return;
        if (is_enabled(*after)) enabled_.insert(id);
        if (is_enabled(*after) || after->descriptor().is_live()) writers_.insert(id);
    });
    if (!enabled_.empty() || !runs_.empty()) changed_.notify_all();
}

port::Task<void> Service::supervise([[maybe_unused]] port::Gate::Hold hold) {
    node::Core& core = context_.core;
    port::Clock& clock = core.ports.clock;
    while (!is_stopping_) {
        reconcile();
        const bool may_move = core.shared.cluster != nullptr && !enabled_.empty();
        (void)co_await changed_.wait_until(clock, may_move ? clock.now() + kLeadInterval : kNever);
        // The notification may come from within a metadata update or a run.
        co_await port::yield(core.ports.spawn);
    }
}

void Service::reconcile() {
    node::Core& core = context_.core;
    const auto is_ours = [&](TopicId id) {
        return enabled_.contains(id) && node::first_leader(core, id) == core.config.node_id;
    };
    // A run ends only after a yield, so stopping one does not change `runs_`.
    for (const auto& [id, run] : runs_) {
        const bool is_wanted =
            is_ours(id) &&
            (!checked_.insert(id).second || assignment_of(*view_->find(id)) == run->assignment());
        if (!is_wanted) run->stop(false);
    }
    for (const TopicId id : enabled_) {
        if (runs_.contains(id) || !is_ours(id)) continue;
        const auto run = std::make_shared<Run>(context_, id, assignment_of(*view_->find(id)));
        runs_.emplace(id, run);
        checked_.insert(id);
        core.ports.spawn.spawn(keep(work_.enter(), id, run));
    }
}

Assignment Service::assignment_of(const node::TopicView& topic) {
    const std::string revision = revision_of(topic);
    const auto owner = access::parse_caller(topic.descriptor().pipeline_owner);
    const auto is_sibling = [&](const auto& entry) {
        const PlanResult& plan = entry.second->assignment().plan;
        return entry.first != topic.topic->id && plan && plan->owner.principal == owner->principal;
    };
    const std::size_t most = context_.settings.per_user_max;
    if (owner && static_cast<std::size_t>(std::ranges::count_if(runs_, is_sibling)) >= most) {
        return {revision, unexpected("its owner already has " + std::to_string(most) +
                                     " functions and triggers on this node: delete one, or raise "
                                     "the node setting pipelines.per.user.max")};
    }
    if (planner_ == nullptr) {
        planner_ = std::make_unique<Planner>(*view_, context_.core.config.access,
                                             context_.settings.allowed_hosts, writers_);
    }
    return {revision, planner_->plan(topic)};
}

port::Task<void> Service::keep([[maybe_unused]] port::Gate::Hold hold, TopicId id,
                               std::shared_ptr<Run> run) {
    co_await run->run();
    runs_.erase(id);
    // Another pipeline may have been waiting for this one's place.
    if (run->assignment().plan) checked_.clear();
    changed_.notify_all();
}

port::Task<void> Service::stop() {
    port::Clock& clock = context_.core.ports.clock;
    is_stopping_ = true;
    changed_.notify_all();
    for (const auto& [id, run] : runs_) run->stop(false);
    const Instant deadline = clock.now() + kShutdownGrace;
    while (!runs_.empty() && clock.now() < deadline)
        (void)co_await changed_.wait_until(clock, deadline);
    for (const auto& [id, run] : runs_) run->stop(true);
    while (work_.held() > 0) co_await work_.left().wait();
    planner_.reset();
    view_.reset();
}

void Service::measure(node::MetricSums& sums) const {
    const auto is_failing = [](const auto& entry) { return entry.second->is_failing(); };
    const auto count = [](std::int64_t value) { return static_cast<std::uint64_t>(value); };
    const deployments::Counts& counts = context_.counts;
    sums.gauge("dlog_pipelines", "Functions and triggers that this node runs.", runs_.size());
    sums.gauge("dlog_pipelines_failing", "Functions and triggers that are invalid or retrying.",
               count(std::ranges::count_if(runs_, is_failing)));
    sums.counter("dlog_pipeline_failures_total", "Failed attempts of functions and triggers.",
                 context_.failures);
    sums.counter("dlog_pipeline_records_delivered_total",
                 "Input records that a function, an output topic or a webhook has received.",
                 count(counts.delivered));
    sums.counter("dlog_pipeline_records_written_total",
                 "Output records that functions and triggers have committed.",
                 count(counts.written));
    sums.counter("dlog_pipeline_offsets_missed_total",
                 "Input offsets that were deleted before a function or trigger read them.",
                 count(counts.missed));
    sums.counter("dlog_pipeline_rule_errors_total",
                 "Input records that were skipped because a pipeline's rule has failed.",
                 count(counts.errors));
}

}  // namespace dlog::pipelines
