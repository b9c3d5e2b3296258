#include "telemetry/node/alerts/evaluator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "base/time_text.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "telemetry/node/api_route.h"
#include "telemetry/promql/alerting/messages.h"
#include "telemetry/promql/alerting/query_response.h"
#include "telemetry/rows.h"

namespace dlog::alerts {

using alerting::Result;
using alerting::RuleState;
using alerting::Vector;
using port::Task;

namespace {

constexpr int kRestoreAttempts = 5;
constexpr Duration kRestorePause = seconds(1);
/// Group start times are staggered, so that their queries do not all run at once.
constexpr Duration kStagger = milliseconds(50);

std::vector<Buffer> batches_of(const alerting::Effects& effects) {
    if (effects.samples.empty()) return {};
    telemetry::Rows rows(telemetry::Table::kMetrics);
    std::vector<telemetry::Label> labels;
    std::string json;
    for (const alerting::RuleSample& sample : effects.samples) {
        labels.clear();
        for (const auto& [name, value] : sample.labels) {
            if (name != alerting::kNameLabel) labels.push_back({name, value});
        }
        json.clear();
        telemetry::append_labels(json, labels);
        rows.add(telemetry::Sample{.time = effects.sample_time,
                                   .name = alerting::label_of(sample.labels, alerting::kNameLabel),
                                   .labels = json,
                                   .value = sample.value,
                                   .is_stale = !sample.value,
                                   .histogram = sample.histogram});
    }
    return rows.finish();
}

}  // namespace

struct Evaluator::Output {
    std::vector<Buffer> batches;
    std::vector<alerting::Message> for_alertmanager;
    std::vector<alerting::Message> for_webhooks;
};

Evaluator::Evaluator(const node::Core& home, supervisor::Service& sql, otlp::Store& store,
                     const Settings& settings)
    : home_(home), sql_(sql), store_(store), settings_(settings) {
    for (const web::Receiver& receiver : settings.receivers)
        senders_.emplace_back(home_.ports, receiver);
}

void Evaluator::run() {
    DLOG_ASSERT(!is_running() && work_.held() == 0, work_.held());
    halted_ = std::make_shared<port::StopSignal>();
    home_.ports.spawn.spawn(begin(halted_));
}

void Evaluator::interrupt() {
    if (const Signal halted = std::exchange(halted_, nullptr)) halted->raise();
}

Task<void> Evaluator::halt() {
    interrupt();
    while (work_.held() > 0) co_await work_.left().wait();
}

Task<void> Evaluator::stop() {
    co_await halt();
    for (Sender& sender : senders_) co_await sender.stop();
}

Task<void> Evaluator::replace(std::vector<alerting::GroupPtr> groups) {
    DLOG_ASSERT(!is_running() && work_.held() == 0, work_.held());
    const Timestamp now = home_.shard.wall_now();
    alerting::Reloaded next;
    std::vector<Output> outputs;
    co_await home_.ports.spawn.offload([&] {
        next = alerting::reload(rules_, groups);
        for (const alerting::RuleStatePtr& removed : next.removed) {
            RuleState state = *removed;
            outputs.push_back(output_of(state.rule(), state.retire(now, settings_.externals)));
        }
    });
    rules_ = std::move(next.rules);
    for (Output& output : outputs) co_await emit(std::move(output));
}

void Evaluator::forget() {
    DLOG_ASSERT(!is_running() && work_.held() == 0, work_.held());
    std::vector<alerting::GroupPtr> groups;
    for (const alerting::GroupState& state : rules_) groups.push_back(state.group);
    rules_ = alerting::reload({}, groups).rules;
    knows_alerts_ = false;
}

Task<void> Evaluator::begin(Signal halted) {
    const port::Gate::Hold hold = work_.enter();
    // Wait for the SQL engine. Without it, the earlier alert state could not be restored and every
    // rule would fail.
    if (sql_.is_compiling())
        home_.ports.log.info("alert rules wait until the SQL engine is compiled");
    while (sql_.is_compiling()) {
        if (!co_await halted->pause_for(home_.ports.clock, kRestorePause)) co_return;
    }
    for (int attempt = 1; !knows_alerts_; ++attempt) {
        Result<void> restored = co_await restore(halted);
        if (restored) restored = co_await restore_fired(halted);
        if (restored) break;
        if (halted->is_raised()) co_return;
        if (attempt == kRestoreAttempts) {
            home_.ports.log.warn("cannot restore the alert state", {{"reason", restored.error()}});
            break;
        }
        if (!co_await halted->pause_for(home_.ports.clock, kRestorePause)) co_return;
    }
    knows_alerts_ = true;
    for (std::size_t group = 0; group < rules_.size(); ++group) {
        home_.ports.spawn.spawn(run_group(group, halted));
    }
}

Task<Result<void>> Evaluator::restore(Signal halted) {
    const Timestamp now = home_.shard.wall_now();
    DLOG_CO_TRY_ASSIGN(const Vector last_seen,
                       co_await query(std::string(alerting::kLastSeenQuery), now, halted));
    const std::optional<Timestamp> time = alerting::restore_time(last_seen, now);
    if (!time) co_return {};
    DLOG_CO_TRY_ASSIGN(const Vector active_at,
                       co_await query(std::string(alerting::kActiveAtQuery), *time, halted));
    DLOG_CO_TRY_ASSIGN(const Vector seen_at,
                       co_await query(std::string(alerting::kSeenAtQuery), *time, halted));
    alerting::RuleSet rules = rules_;
    const Timestamp later = home_.shard.wall_now();
    co_await home_.ports.spawn.offload([&] {
        rules =
            alerting::restored(std::move(rules), active_at, seen_at, later, settings_.externals);
    });
    rules_ = std::move(rules);
    co_return {};
}

Task<Result<void>> Evaluator::restore_fired(Signal halted) {
    const Timestamp now = home_.shard.wall_now();
    DLOG_CO_TRY_ASSIGN(const Vector fired,
                       co_await query(std::string(alerting::kFiredQuery), now, halted));
    alerting::RuleSet rules = rules_;
    co_await home_.ports.spawn.offload(
        [&] { rules = alerting::with_fired(std::move(rules), fired, now, settings_.externals); });
    rules_ = std::move(rules);
    co_return {};
}

Task<void> Evaluator::run_group(std::size_t group, Signal halted) {
    const port::Gate::Hold hold = work_.enter();
    port::Clock& clock = home_.ports.clock;
    const std::int64_t interval_ms = rules_[group].group->interval.ms();
    const std::int64_t stagger_ms = kStagger.ms() * static_cast<std::int64_t>(group);
    // Each evaluation uses its scheduled time, so a `for` of three intervals takes exactly three
    // evaluations even if the timer fires late.
    Timestamp due{home_.shard.wall_now().ms + stagger_ms % interval_ms};
    while (co_await halted->pause_for(clock, milliseconds(due.ms - home_.shard.wall_now().ms))) {
        for (alerting::GroupState::Entry& entry : rules_[group].rules) {
            if (!halted->is_raised()) co_await evaluate(&entry, due, halted);
        }
        const Timestamp now = home_.shard.wall_now();
        // The clock was set back.
        if (now.ms < due.ms - interval_ms) due = now;
        const std::int64_t passed = std::max<std::int64_t>((now.ms - due.ms) / interval_ms, 1);
        missed_ += static_cast<std::uint64_t>(passed - 1);
        due.ms += passed * interval_ms;
    }
}

Task<void> Evaluator::evaluate(alerting::GroupState::Entry* entry, Timestamp now, Signal halted) {
    const Instant began = home_.ports.clock.exact_now();
    alerting::RuleStatePtr old = entry->state;
    const Timestamp time{now.ms - old->group().query_offset.ms()};
    Result<Vector> result = co_await query(old->rule().query, time, halted);
    if (halted->is_raised()) co_return;
    std::shared_ptr<RuleState> next;
    Output output;
    co_await home_.ports.spawn.offload([&] {
        next = std::make_shared<RuleState>(*old);
        output = output_of(next->rule(), next->step(now, std::move(result), settings_.externals));
    });
    *entry = {next, home_.ports.clock.exact_now() - began};
    ++evaluations_;
    if (!next->error().empty()) ++failures_;
    if (!next->error().empty() && old->error().empty()) {
        home_.ports.log.warn("rule evaluation failed", {{"group", next->group().name},
                                                        {"rule", next->rule().name},
                                                        {"reason", next->error()}});
    }
    // The next rule of the group may read what this one has recorded.
    co_await emit(std::move(output));
}

Task<Result<Vector>> Evaluator::query(std::string text, Timestamp time, Signal halted) {
    api::Request request{.path = "/api/v1/query", .now = home_.shard.wall_now()};
    request.parameters = {
        {"query", std::move(text)}, {"time", utc_text(time)}, {"histograms", "stored"}};
    const api::Response response =
        co_await telemetry::ask_api(&sql_, &home_.ports.spawn, otlp::Store::node_caller(),
                                    std::move(request), std::move(halted));
    Result<Vector> result;
    co_await home_.ports.spawn.offload(
        [&] { result = alerting::parse_query_response(response.body); });
    co_return result;
}

Evaluator::Output Evaluator::output_of(const alerting::Rule& rule,
                                       const alerting::Effects& effects) const {
    const auto has = [this](web::Receiver::Kind kind) {
        return std::ranges::count(settings_.receivers, kind, &web::Receiver::kind) > 0;
    };
    Output output{.batches = batches_of(effects)};
    if (has(web::Receiver::Kind::kAlertmanager)) {
        output.for_alertmanager =
            alerting::alertmanager_messages(rule, effects.for_alertmanager, settings_.externals);
    }
    if (has(web::Receiver::Kind::kWebhook)) {
        output.for_webhooks =
            alerting::webhook_messages(rule, effects.for_webhooks, settings_.externals);
    }
    return output;
}

Task<void> Evaluator::emit(Output output) {
    // Send notifications first: the write may fail for the very reason that the alert reports.
    for (Sender& sender : senders_) {
        const bool is_webhook = sender.kind() == web::Receiver::Kind::kWebhook;
        sender.send(is_webhook ? output.for_webhooks : output.for_alertmanager);
    }
    if (output.batches.empty()) co_return;
    const auto written = co_await store_.write(
        otlp::Store::node_caller(), telemetry::Table::kMetrics, std::move(output.batches));
    if (!written) ++write_failures_;
    if (!std::exchange(has_write_failed_, !written) && !written && is_running()) {
        home_.ports.log.warn("cannot write the samples that rules produced",
                             {{"reason", written.error().text()}});
    }
}

void Evaluator::measure(node::MetricSums& sums) const {
    std::uint64_t rule_count = 0;
    for (const alerting::GroupState& group : rules_) rule_count += group.rules.size();
    sums.gauge("dlog_alerts_rules", "Rules that this node has loaded.", rule_count);
    sums.gauge("dlog_alerts_evaluating", "1 on the node that evaluates the rules.",
               is_running() ? 1 : 0);
    sums.counter("dlog_alerts_evaluations_total", "Rule evaluations.", evaluations_);
    sums.counter("dlog_alerts_evaluation_failures_total", "Failed rule evaluations.", failures_);
    sums.counter("dlog_alerts_evaluations_missed_total",
                 "Group evaluations skipped because an earlier one took too long.", missed_);
    sums.counter("dlog_alerts_write_failures_total",
                 "Evaluations whose samples could not be written.", write_failures_);
    alerting::Outbox::Counts all;
    std::uint64_t waiting = 0;
    for (const Sender& sender : senders_) {
        all.sent += sender.outbox().counts().sent;
        all.failures += sender.outbox().counts().failures;
        all.dropped += sender.outbox().counts().dropped;
        waiting += sender.outbox().size();
    }
    sums.counter("dlog_alerts_messages_sent_total", "Messages that a receiver accepted.", all.sent);
    sums.counter("dlog_alerts_send_failures_total", "Failed attempts to send a message.",
                 all.failures);
    sums.counter("dlog_alerts_messages_dropped_total",
                 "Messages dropped: permanently rejected, expired, or queue full.", all.dropped);
    sums.gauge("dlog_alerts_messages_waiting", "Messages queued for delivery to a receiver.",
               waiting);
}

}  // namespace dlog::alerts
