/// One rule as a machine: results of its query go in, samples and notices come out. It follows
/// Prometheus' rules/alerting.go; docs/alerts.md lists the differences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "alerting/labels.h"
#include "alerting/query_response.h"
#include "alerting/rule_file.h"
#include "base/time.h"

namespace dlog::alerting {

inline constexpr char kAlertsSeries[] = "ALERTS";
inline constexpr char kForStateSeries[] = "ALERTS_FOR_STATE";

/// Alertmanager hears of an alert again after this time.
inline constexpr Duration kResendInterval = seconds(60);
/// Webhooks hear of a rule's firing alerts again after this time, if nothing has changed.
inline constexpr Duration kRepeatInterval = seconds(4 * 3'600);
/// No `limit` allows a rule more alerts.
inline constexpr std::size_t kAlertsMax = 10'000;

/// The settings that apply to all rules of a node.
struct Externals {
    /// Added to the alerts that are sent, unless these have such a label.
    Labels labels;
    std::string url;
};

enum class AlertState : std::uint8_t { kInactive, kPending, kFiring };
[[nodiscard]] std::string_view state_name(AlertState state);

struct Alert {
    /// An inactive one was resolved, and is kept to tell Alertmanager of that a few times.
    AlertState state = AlertState::kPending;
    Labels annotations = {};
    double value = 0;
    Timestamp active_at;
    Timestamp fired_at = kNoTimestamp;
    Timestamp resolved_at = kNoTimestamp;
    Timestamp keep_firing_since = kNoTimestamp;
    /// When Alertmanager last heard of it in this state.
    Timestamp sent_at = kNoTimestamp;
    /// A restored alert stays as it is until then, even if the query does not return it.
    Timestamp held_until = kNoTimestamp;
};

/// The state of an alert, as the series ALERTS and ALERTS_FOR_STATE record it.
struct SavedAlert {
    Labels labels;
    AlertState state = AlertState::kPending;
    Timestamp active_at;
    Timestamp seen_at;  ///< the time of its last sample
};

/// An alert as a receiver hears of it.
struct Notice {
    Labels labels;
    Labels annotations;
    bool is_resolved = false;
    Timestamp starts_at;
    /// If it fires, Alertmanager counts it as resolved then unless it hears of it again.
    Timestamp ends_at;
};

struct RuleSample {
    Labels labels;
    std::optional<double> value;  ///< Nothing marks the series as stale.
};

struct Effects {
    Timestamp sample_time;
    std::vector<RuleSample> samples = {};
    std::vector<Notice> for_alertmanager = {};
    /// All alerts that fire, and those that were resolved in this step; or none.
    std::vector<Notice> for_webhooks = {};
};

/// A value: a copy can take a step while the original is read.
class RuleState {
  public:
    RuleState(GroupPtr group, std::size_t index);
    /// Goes on from where `old` is, for a rule that was loaded again.
    RuleState(GroupPtr group, std::size_t index, const RuleState& old);

    /// `result` is that of the rule's query at `now` minus the group's offset. If it is an error,
    /// the alerts stay as they are.
    [[nodiscard]] Effects step(Timestamp now, Result<Vector> result, const Externals& externals);
    /// The rule was removed: resolves its alerts, and ends its series.
    [[nodiscard]] Effects retire(Timestamp now, const Externals& externals);
    /// Takes over an alert from an earlier evaluator. Its value is NaN until the query returns it.
    void restore(Timestamp now, const SavedAlert& saved, const Externals& externals);
    /// Takes over an alert that has fired earlier. Unless it fires in the next step, that step
    /// reports it as resolved, because the earlier evaluator may not have delivered that.
    void restore_fired(Timestamp now, const Labels& labels, Timestamp active_at,
                       const Externals& externals);

    [[nodiscard]] const Group& group() const { return *group_; }
    [[nodiscard]] const Rule& rule() const { return group_->rules[index_]; }
    [[nodiscard]] const std::map<Labels, Alert>& alerts() const { return alerts_; }
    /// kNoTimestamp before the first step.
    [[nodiscard]] Timestamp evaluated_at() const { return evaluated_at_; }
    /// Why the last step failed; empty if it did not.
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
    /// From `restore_fired`, until the next step.
    Alerts fired_earlier_;
    /// The series that got a value last. Those that get none next time are marked as stale.
    std::set<Labels> written_;
    /// The alerts that webhooks know as firing, and when they were told.
    std::set<Labels> told_;
    Timestamp told_at_ = kNoTimestamp;
    Timestamp evaluated_at_ = kNoTimestamp;
    std::string error_;
};

}  // namespace dlog::alerting
