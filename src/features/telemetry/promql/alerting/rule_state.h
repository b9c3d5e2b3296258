/// The state machine of one rule: it consumes query results and produces samples and notifications.
/// It follows Prometheus' rules/alerting.go; docs/guides/telemetry/alerting.md lists the
/// differences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "telemetry/promql/alerting/labels.h"
#include "telemetry/promql/alerting/query_response.h"
#include "telemetry/promql/alerting/rule_file.h"

namespace dlog::alerting {

inline constexpr char kAlertsSeries[] = "ALERTS";
inline constexpr char kForStateSeries[] = "ALERTS_FOR_STATE";

/// The interval at which an alert is resent to Alertmanager.
inline constexpr Duration kResendInterval = seconds(60);
/// The interval at which a rule's unchanged firing alerts are resent to webhooks.
inline constexpr Duration kRepeatInterval = seconds(4 * 3'600);
/// Hard cap on the alerts of one rule, regardless of the group's `limit`.
inline constexpr std::size_t kAlertsMax = 10'000;

/// The settings that apply to all rules of a node.
struct Externals {
    /// Added to outgoing alerts. An alert's own label with the same name takes precedence.
    Labels labels;
    std::string url;
};

enum class AlertState : std::uint8_t { kInactive, kPending, kFiring };
[[nodiscard]] std::string_view state_name(AlertState state);

struct Alert {
    /// An inactive alert is resolved. It is kept so that the resolution is resent to Alertmanager.
    AlertState state = AlertState::kPending;
    Labels annotations = {};
    double value = 0;
    Timestamp active_at;
    Timestamp fired_at = kNoTimestamp;
    Timestamp resolved_at = kNoTimestamp;
    Timestamp keep_firing_since = kNoTimestamp;
    /// When the alert was last sent to Alertmanager in its current state.
    Timestamp sent_at = kNoTimestamp;
    /// A restored alert keeps its state until this time, even if the query does not return it.
    Timestamp held_until = kNoTimestamp;
};

/// The state of an alert, as the series ALERTS and ALERTS_FOR_STATE record it.
struct SavedAlert {
    Labels labels;
    AlertState state = AlertState::kPending;
    Timestamp active_at;
    Timestamp seen_at;  ///< the time of its last sample
};

/// An alert as it is sent to a receiver.
struct Notice {
    Labels labels;
    Labels annotations;
    bool is_resolved = false;
    Timestamp starts_at;
    /// Alertmanager treats a firing alert as resolved at this time, unless the alert is resent.
    Timestamp ends_at;
};

struct RuleSample {
    Labels labels;
    std::optional<double> value;  ///< An empty value is a stale marker.
    std::string histogram = {};   ///< JSON. If set, it is stored instead of the value.
};

struct Effects {
    Timestamp sample_time;
    std::vector<RuleSample> samples = {};
    std::vector<Notice> for_alertmanager = {};
    /// Either empty, or all firing alerts plus those resolved in this step.
    std::vector<Notice> for_webhooks = {};
};

/// Has value semantics, so a copy can be advanced while the original is being read.
class RuleState {
  public:
    RuleState(GroupPtr group, std::size_t index);
    /// Continues from the state `old` after the rule was reloaded.
    RuleState(GroupPtr group, std::size_t index, const RuleState& old);

    /// `result` is the rule's query result at `now` minus the group's query offset. If it is an
    /// error, the alerts are unchanged.
    [[nodiscard]] Effects step(Timestamp now, Result<Vector> result, const Externals& externals);
    /// Resolves the alerts of a removed rule and marks its series as stale.
    [[nodiscard]] Effects retire(Timestamp now, const Externals& externals);
    /// Restores an alert from a previous evaluator. Its value is NaN until the query returns it.
    void restore(Timestamp now, const SavedAlert& saved, const Externals& externals);
    /// Restores an alert that fired earlier. Unless it fires in the next step, that step reports it
    /// as resolved, because the previous evaluator may not have delivered the resolution.
    void restore_fired(Timestamp now, const Labels& labels, Timestamp active_at,
                       const Externals& externals);

    [[nodiscard]] const Group& group() const { return *group_; }
    [[nodiscard]] const Rule& rule() const { return group_->rules[index_]; }
    [[nodiscard]] const std::map<Labels, Alert>& alerts() const { return alerts_; }
    /// kNoTimestamp before the first step.
    [[nodiscard]] Timestamp evaluated_at() const { return evaluated_at_; }
    /// The error of the last step; empty if it succeeded.
    [[nodiscard]] const std::string& error() const { return error_; }

  private:
    using Alerts = std::map<Labels, Alert>;

    [[nodiscard]] Result<void> record(Vector result, Effects& effects);
    [[nodiscard]] Result<void> alert(Timestamp now, const Vector& result,
                                     const Externals& externals, Effects& effects);
    [[nodiscard]] Result<Alerts> alerts_in(const Vector& result, const Externals& externals) const;
    void advance(Timestamp now, Alerts present);
    void advance_absent(Timestamp now, Alert& alert) const;
    void end_alerts(Timestamp now);
    void write(std::vector<RuleSample> samples, Effects& effects);
    void notify(Timestamp now, const Externals& externals, Effects& effects);

    GroupPtr group_;
    std::size_t index_;
    Alerts alerts_;
    /// Alerts added by `restore_fired`. The next step clears them.
    Alerts fired_earlier_;
    /// The series written by the last step. Any that the next step omits are marked as stale.
    std::set<Labels> written_;
    /// The alerts last reported to webhooks as firing, and the time of that report.
    std::set<Labels> told_;
    Timestamp told_at_ = kNoTimestamp;
    Timestamp evaluated_at_ = kNoTimestamp;
    std::string error_;
};

}  // namespace dlog::alerting
