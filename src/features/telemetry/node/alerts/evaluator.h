/// Evaluates each group of rules at its interval.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "telemetry/node/alerts/sender.h"
#include "telemetry/node/alerts/settings.h"
#include "telemetry/node/otlp/store.h"
#include "telemetry/promql/alerting/rule_file.h"
#include "telemetry/promql/alerting/rule_set.h"

namespace dlog::alerts {

/// Runs on core 0. The constructor's arguments must outlive it.
class Evaluator {
  public:
    Evaluator(const node::Core& home, supervisor::Service& sql, otlp::Store& store,
              const Settings& settings);

    /// Restores alert state from the stored series if necessary, then evaluates rules until `halt`.
    void run();
    /// Cancels the running queries.
    void interrupt();
    [[nodiscard]] port::Task<void> halt();
    /// Halts evaluation and discards the queued messages.
    [[nodiscard]] port::Task<void> stop();

    // Call `replace` and `forget` only while the evaluator is halted.

    /// Replaces the rules. Rules that remain keep their alerts; the alerts of removed rules are
    /// resolved.
    [[nodiscard]] port::Task<void> replace(std::vector<alerting::GroupPtr> groups);
    /// Drops this node's state of the alerts. Call it when a different node takes over.
    void forget();

    [[nodiscard]] bool is_running() const { return halted_ != nullptr; }
    [[nodiscard]] bool knows_alerts() const { return knows_alerts_; }
    [[nodiscard]] const alerting::RuleSet& rules() const { return rules_; }
    void measure(node::MetricSums& sums) const;

  private:
    using Signal = std::shared_ptr<port::StopSignal>;
    struct Output;

    [[nodiscard]] port::Task<void> begin(Signal halted);
    [[nodiscard]] port::Task<alerting::Result<void>> restore(Signal halted);
    [[nodiscard]] port::Task<alerting::Result<void>> restore_fired(Signal halted);
    [[nodiscard]] port::Task<void> run_group(std::size_t group, Signal halted);
    [[nodiscard]] port::Task<void> evaluate(alerting::GroupState::Entry* entry, Timestamp now,
                                            Signal halted);
    [[nodiscard]] port::Task<alerting::Result<alerting::Vector>> query(std::string text,
                                                                       Timestamp time,
                                                                       Signal halted);
    /// May be called on any thread.
    [[nodiscard]] Output output_of(const alerting::Rule& rule,
                                   const alerting::Effects& effects) const;
    [[nodiscard]] port::Task<void> emit(Output output);

    const node::Core& home_;
    supervisor::Service& sql_;
    otlp::Store& store_;
    const Settings& settings_;
    std::list<Sender> senders_;
    alerting::RuleSet rules_;
    bool knows_alerts_ = false;
    /// Null while the evaluator is halted.
    Signal halted_;
    port::Gate work_;
    std::uint64_t evaluations_ = 0;
    std::uint64_t failures_ = 0;
    std::uint64_t missed_ = 0;
    std::uint64_t write_failures_ = 0;
    bool has_write_failed_ = false;
};

}  // namespace dlog::alerts
