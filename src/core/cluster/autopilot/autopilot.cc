#include "autopilot/autopilot.h"

#include <algorithm>
#include <map>
#include <utility>

#include "autopilot/actions.h"
#include "autopilot/load_report.h"
#include "autopilot/status.h"
#include "base/decimal.h"
#include "base/json.h"
#include "base/log.h"
#include "base/system_topics.h"
#include "base/time_text.h"
#include "control/cluster_side.h"
#include "control/controller.h"
#include "control/internal_topic.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/run_all.h"
#include "replicas/call_body.h"

namespace dlog::autopilot {

using planner::Action;
using planner::Decision;
using planner::Mode;
using planner::Outcome;
using port::Task;

namespace {

constexpr Duration kAutopilotCallTimeout = seconds(3);
constexpr Duration kLeaseMax = seconds(86'400);
constexpr std::size_t kUnwrittenMax = 5000;
constexpr std::size_t kRecordsPerBatchMax = 500;
constexpr std::size_t kPendingShownMax = 100;

/// A throttle or limit outlasts two missed rounds.
Duration lease_of(const Config& config) {
    return config.interval * 3 + kAutopilotCallTimeout * 3;
}

bool is_lease(std::int64_t lease_ms) {
    return lease_ms >= 0 && lease_ms <= kLeaseMax.ms();
}

Task<void> collect_report(node::Core* home, NodeId node, Duration lease,
                          std::map<NodeId, LoadReport>* reports) {
    const auto body = co_await call_node(home, node, replicas::kLoadCall,
                                         replicas::encode_body(LoadCall{.lease_ms = lease.ms()}));
    auto report = body ? replicas::decode_body<LoadReport>(body->view()) : std::nullopt;
    if (report) reports->emplace(node, *std::move(report));
}

Task<void> direct_node(node::Core* home, NodeId node, DirectivesCall directives) {
    (void)co_await call_node(home, node, replicas::kDirectivesCall,
                             replicas::encode_body(std::move(directives)));
}

Outcome pending_outcome(const Decision& decision) {
    return decision.action == Action::kNone ? Outcome::kBlocked : Outcome::kProposed;
}

std::string node_json(const planner::NodeSummary& node) {
    constexpr std::string_view kHealths[] = {"up", "flapping", "down", "lost"};
    const auto& clients = node.busiest_core.clients;
    const planner::ClientLoad top = clients.empty() ? planner::ClientLoad() : clients.front();
    return json_object({{"node", std::to_string(node.id.value)},
                        {"state", json_string(kHealths[std::to_underlying(node.health)])},
                        {"traffic_bytes_per_second", decimal(node.traffic, 0)},
                        {"disk_used", decimal(node.disk, 4)},
                        {"replicas", std::to_string(node.replicas)},
                        {"core_busy", decimal(node.busiest_core.busy, 4)},
                        {"top_client", json_string(top.name)},
                        {"top_client_share", decimal(top.share, 4)}});
}

std::string limit_json(const planner::ClientLimit& limit) {
    return json_object({{"client", json_string(limit.client)},
                        {"node", std::to_string(limit.node.value)},
                        {"core", std::to_string(limit.core.value)},
                        {"share", decimal(limit.share, 4)}});
}

}  // namespace

Task<std::optional<Buffer>> call_node(node::Core* home, NodeId node, replicas::CallKind kind,
                                      Buffer body) {
    if (node == home->config.node_id)
        co_return co_await home->parts.find_call(kind)->answer(*home, std::move(body));
    if (home->cluster_side == nullptr) co_return std::nullopt;
    co_return co_await home->cluster_side->ask(node, kind, std::move(body),
                                               home->ports.clock.now() + kAutopilotCallTimeout);
}

Task<std::expected<void, std::string>> Autopilot::start() {
    if (core_.id() == node::kControllerCore) core_.ports.spawn.spawn(run());
    co_return {};
}

void Autopilot::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    woken_.notify_all();
}

std::vector<node::Call> Autopilot::calls() {
    using Handler = Task<std::optional<Buffer>> (Autopilot::*)(Buffer);
    const auto at_home = [](Handler handler) {
        return [handler](node::Core& core, Buffer body) {
            return node::on(&core, &core.other(node::kControllerCore),
                            [handler, body = std::move(body)](node::Core& home) {
                                return (home.part<Autopilot>().*handler)(body);
                            });
        };
    };
    return {{replicas::kLoadCall, at_home(&Autopilot::serve_load)},
            {replicas::kDirectivesCall, at_home(&Autopilot::serve_directives)},
            {replicas::kAutopilotStatusCall, serve_status_call}};
}

Task<std::optional<Buffer>> Autopilot::serve_load(Buffer body) {
    const auto call = replicas::decode_body<LoadCall>(body.view());
    if (!call || !is_lease(call->lease_ms) || core_.view == nullptr) co_return std::nullopt;
    LoadReport report = co_await report_load(&core_, milliseconds(call->lease_ms));
    double produced = 0;
    for (const auto& load : report.partitions) produced += static_cast<double>(load.produced_bytes);
    produce_rate_ = produced / seconds_of(report);
    co_return replicas::encode_body(std::move(report));
}

Task<std::optional<Buffer>> Autopilot::serve_directives(Buffer body) {
    auto call = replicas::decode_body<DirectivesCall>(body.view());
    if (!call || !is_lease(call->lease_ms) || core_.view == nullptr) co_return std::nullopt;
    co_await apply_directives(&core_, *std::move(call), produce_rate_);
    co_return Buffer();
}

bool Autopilot::leads() const {
    return !core_.stopping.is_raised() && core_.shared.controller->leader() == core_.config.node_id;
}

void Autopilot::reset() {
    planner_ = {};
    plan_ = {};
    planned_at_ = kNoTimestamp;
}

Task<void> Autopilot::run() {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    Instant last_round = clock.now();
    while (!core_.stopping.is_raised()) {
        const Config config = read_config(core_);
        if (config.settings.mode == Mode::kOff) {
            reset();
            if (directed_.empty()) {
                co_await woken_.wait();
            } else {
                co_await send_directives(config);
            }
        } else if (const Instant due = last_round + config.interval; clock.now() < due) {
            (void)co_await woken_.wait_until(clock, due);
        } else {
            last_round = clock.now();
            if (leads()) {
                co_await run_round(config);
            } else {
                reset();
                directed_.clear();
            }
            if (!core_.stopping.is_raised()) (void)co_await write_records();
        }
    }
}

Task<void> Autopilot::run_round(Config config) {
    std::map<NodeId, LoadReport> reports;
    std::vector<Task<void>> calls;
    for (const auto& [node, state] : core_.view->state().nodes())
        calls.push_back(collect_report(&core_, node, lease_of(config), &reports));
    co_await port::run_all(&core_.ports.spawn, std::move(calls));
    if (!leads()) co_return;
    const planner::Observation seen = co_await observe(&core_, &reports);
    planner::Plan plan;
    co_await core_.ports.spawn.offload([&] { plan = planner_.plan(seen, config.settings); });
    // An operator who has just stopped the autopilot expects no further action.
    if (!leads() || read_config(core_).settings.mode != config.settings.mode) co_return;

    std::vector<Decision> actions;
    plan_ = std::move(plan);
    planned_at_ = core_.ports.clock.wall_now();
    for (Decision& decision : std::exchange(plan_.decisions, {})) {
        if (decision.action == Action::kLiftLimit ||
            (decision.action != Action::kNone && config.settings.mode == Mode::kAct)) {
            actions.push_back(std::move(decision));
            continue;
        }
        if (decision.is_new) note(decision, pending_outcome(decision));
        plan_.decisions.push_back(std::move(decision));
    }
    // The throttle must be in place before a move starts.
    co_await send_directives(config);
    if (!actions.empty()) co_await carry_out(std::move(actions));
}

Task<void> Autopilot::carry_out(std::vector<Decision> decisions) {
    const auto can_wait = [](const Decision& decision) { return !is_urgent(decision.action); };
    if (!log_error_.empty()) std::erase_if(decisions, can_wait);
    for (const Decision& decision : decisions) note(decision, Outcome::kStarted);
    const auto fail = [&](Decision decision, std::string error) {
        ++failed_actions_;
        decision.reason = std::move(error);
        note(decision, Outcome::kFailed);
    };
    if (!co_await write_records()) {
        for (const Decision& decision : decisions) {
            if (can_wait(decision)) fail(decision, "Its record could not be written in time.");
        }
        std::erase_if(decisions, can_wait);
    }
    const std::vector<std::string> errors = co_await start_actions(&core_, &decisions);
    for (std::size_t i = 0; i < errors.size(); ++i) {
        if (errors[i].empty()) {
            ++started_actions_;
        } else {
            fail(std::move(decisions[i]), errors[i]);
        }
    }
}

Task<void> Autopilot::send_directives(Config config) {
    std::map<NodeId, DirectivesCall> by_node;
    for (const planner::NodeSummary& node : plan_.nodes) {
        if (plan_.is_copying) by_node[node.id].move_rate = config.move_bytes_per_second;
    }
    for (const planner::ClientLimit& limit : plan_.limits) {
        by_node[limit.node].limits.push_back({static_cast<std::int32_t>(limit.core.value),
                                              limit.client,
                                              static_cast<std::int32_t>(limit.share * 1e6)});
    }
    const std::set<NodeId> before = std::exchange(directed_, {});
    for (const auto& [node, directives] : by_node) directed_.insert(node);
    for (const NodeId node : before) by_node.try_emplace(node);
    std::vector<Task<void>> calls;
    for (auto& [node, directives] : by_node) {
        directives.lease_ms = lease_of(config).ms();
        calls.push_back(direct_node(&core_, node, std::move(directives)));
    }
    co_await port::run_all(&core_.ports.spawn, std::move(calls));
}

void Autopilot::note(const Decision& decision, Outcome outcome) {
    core_.ports.log.info("autopilot decision", {{"state", planner::outcome_name(outcome)},
                                                {"subject", decision.subject},
                                                {"change", decision.change},
                                                {"reason", decision.reason}});
    if (unwritten_.size() == kUnwrittenMax) unwritten_.pop_front();
    unwritten_.push_back(planner::decision_json(decision, outcome, core_.ports.clock.wall_now(),
                                                core_.config.node_id));
}

Task<bool> Autopilot::write_records() {
    metadata::NewTopic topic = control::internal_topic_spec(core_.config, kAutopilotTopicName,
                                                            {{"retention.ms", "7776000000"},
                                                             {"retention.bytes", "268435456"},
                                                             {"segment.bytes", "16777216"}});
    // A Merkle tree would grow for ever.
    std::erase_if(topic.configs,
                  [](const auto& setting) { return setting.first == "verification"; });
    port::Clock& clock = core_.ports.clock;
    while (!unwritten_.empty()) {
        const std::size_t count = std::min(unwritten_.size(), kRecordsPerBatchMax);
        record::BatchBuilder batch(record::BatchSpec{});
        for (std::size_t i = 0; i < count; ++i)
            batch.append(core_.shard.wall_now(), std::nullopt, as_bytes(unwritten_[i]));
        const auto written = co_await control::append_internal_topic(
            &core_, topic, std::move(batch), clock.now() + kAutopilotCallTimeout);
        if (!written) {
            if (std::exchange(log_error_, written.error()).empty())
                core_.ports.log.warn(
                    "the autopilot cannot write its decision log, so it only repairs",
                    {{"topic", topic.name}, {"reason", log_error_}});
            co_return false;
        }
        unwritten_.erase(unwritten_.begin(),
                         unwritten_.begin() + static_cast<std::ptrdiff_t>(count));
    }
    log_error_.clear();
    co_return true;
}

planner::StatusEntries Autopilot::status() const {
    constexpr std::string_view kModes[] = {"off", "propose", "act"};
    const Config config = read_config(core_);
    std::string pause = plan_.pause;
    if (planned_at_ == kNoTimestamp) pause = "the first round has not run yet";
    if (!log_error_.empty()) pause = "the topic __autopilot cannot be written: " + log_error_;
    if (config.settings.mode == Mode::kOff) pause.clear();
    planner::StatusEntries entries;
    entries.emplace_back(
        planner::kSummarySection,
        json_object({{"mode", json_string(kModes[std::to_underlying(config.settings.mode)])},
                     {"controller", std::to_string(core_.config.node_id.value)},
                     {"interval_ms", std::to_string(config.interval.ms())},
                     {"last_round",
                      planned_at_ == kNoTimestamp ? "null" : json_string(utc_text(planned_at_))},
                     {"paused", pause.empty() ? "null" : json_string(pause)},
                     {"moves", std::to_string(plan_.moves)},
                     {"pending", std::to_string(plan_.decisions.size())}}));
    for (const auto& node : plan_.nodes)
        entries.emplace_back(planner::kNodesSection, node_json(node));
    for (const auto& limit : plan_.limits)
        entries.emplace_back(planner::kLimitsSection, limit_json(limit));
    for (std::size_t i = 0; i < std::min(plan_.decisions.size(), kPendingShownMax); ++i) {
        const Decision& one = plan_.decisions[i];
        entries.emplace_back(
            planner::kPendingSection,
            planner::decision_json(one, pending_outcome(one), planned_at_, core_.config.node_id));
    }
    return entries;
}

void Autopilot::measure(node::MetricSums& sums) const {
    const auto problems = static_cast<std::size_t>(
        std::ranges::count(plan_.decisions, Action::kNone, &Decision::action));
    sums.counter("dlog_autopilot_actions_total",
                 "Actions that the autopilot has started while this node was the controller.",
                 started_actions_);
    sums.counter("dlog_autopilot_failed_actions_total",
                 "Actions of the autopilot that could not be started.", failed_actions_);
    sums.gauge("dlog_autopilot_proposals", "Actions that the autopilot proposes now.",
               plan_.decisions.size() - problems);
    sums.gauge("dlog_autopilot_problems", "Problems that the autopilot cannot solve.", problems);
    sums.gauge("dlog_autopilot_client_limits", "Limits of clients that are in force.",
               plan_.limits.size());
}

}  // namespace dlog::autopilot
