#include "telemetry/promql/alerting/rule_state.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::alerting {

namespace {

/// A resolved alert is resent for this long, in case Alertmanager missed a message.
constexpr Duration kResolvedKept = seconds(15 * 60);
/// After an outage, senders need time to resume delivering samples. Restored alerts are held for
/// the length of the outage, up to this limit.
constexpr Duration kHoldMax = seconds(120);
/// Limits the total size of the labels and annotations of a rule's alerts.
constexpr std::size_t kAlertsBytesMax = 16 << 20;

bool has_lasted(Timestamp since, Timestamp now, Duration span) {
    return now.ms - since.ms >= span.ms();
}

std::size_t bytes_of(const Labels& labels) {
    std::size_t bytes = 0;
    for (const auto& [name, value] : labels) bytes += name.size() + value.size();
    return bytes;
}

std::unexpected<std::string> over_limit(std::size_t limit, std::size_t count,
                                        std::string_view what) {
    return unexpected("exceeded limit of " + std::to_string(limit) + " with " +
                      std::to_string(count) + ' ' + std::string(what));
}

std::unexpected<std::string> same_labels(const Labels& labels) {
    return unexpected("two series have the same labels after applying the rule's labels: " +
                      labels_json(labels));
}

Labels expanded(const Templates& templates, const gotemplate::TemplateData& data) {
    Labels texts;
    for (const auto& [name, one] : templates) texts.emplace(name, one.expand(data));
    return texts;
}

void add_samples(const Labels& labels, const Alert& alert, std::vector<RuleSample>& samples) {
    if (alert.state == AlertState::kInactive) return;
    Labels& of_state = samples.emplace_back(RuleSample{labels, 1.0}).labels;
    of_state[kNameLabel] = kAlertsSeries;
    of_state[kAlertStateLabel] = state_name(alert.state);
    const std::int64_t whole_seconds = alert.active_at.ms / 1'000;
    samples.push_back({labels, static_cast<double>(whole_seconds)});
    samples.back().labels[kNameLabel] = kForStateSeries;
}

void resolve(Timestamp now, Alert& alert) {
    if (alert.state == AlertState::kFiring) alert.resolved_at = now;
    if (alert.state != AlertState::kInactive) alert.sent_at = kNoTimestamp;
    alert.state = AlertState::kInactive;
}

}  // namespace

std::string_view state_name(AlertState state) {
    constexpr std::string_view kNames[] = {"inactive", "pending", "firing"};
    return kNames[static_cast<std::size_t>(state)];
}

RuleState::RuleState(GroupPtr group, std::size_t index) : group_(std::move(group)), index_(index) {
    DLOG_ASSERT(index_ < group_->rules.size(), index_);
}

RuleState::RuleState(GroupPtr group, std::size_t index, const RuleState& old) : RuleState(old) {
    group_ = std::move(group);
    index_ = index;
    DLOG_ASSERT(index_ < group_->rules.size() && rule().is_alert == old.rule().is_alert, index_);
}

Effects RuleState::step(Timestamp now, Result<Vector> result, const Externals& externals) {
    Effects effects{.sample_time = {now.ms - group_->query_offset.ms()}};
    const Result<void> done = !result           ? unexpected(result.error())
                              : rule().is_alert ? alert(now, *result, externals, effects)
                                                : record(*std::move(result), effects);
    error_ = done ? "" : done.error();
    evaluated_at_ = now;
    notify(now, externals, effects);
    return effects;
}

Effects RuleState::retire(Timestamp now, const Externals& externals) {
    Effects effects{.sample_time = {now.ms - group_->query_offset.ms()}};
    end_alerts(now);
    write({}, effects);
    notify(now, externals, effects);
    return effects;
}

void RuleState::restore(Timestamp now, const SavedAlert& saved, const Externals& externals) {
    const auto& [labels, state, active_at, seen_at] = saved;
    DLOG_ASSERT(rule().is_alert && state != AlertState::kInactive);
    const std::int64_t outage_ms =
        std::max<std::int64_t>(now.ms - seen_at.ms - group_->query_offset.ms(), 0);
    Alert alert{.state = state,
                .value = std::numeric_limits<double>::quiet_NaN(),
                .active_at = active_at,
                .held_until = {now.ms + std::min(outage_ms, kHoldMax.ms())}};
    if (state == AlertState::kFiring) {
        alert.fired_at = std::min(Timestamp{active_at.ms + rule().pending_for.ms()}, now);
    } else {
        // The alert's condition was not checked during the outage, so that time does not count
        // towards `for`.
        alert.active_at.ms += outage_ms;
    }
    alert.annotations =
        expanded(rule().annotations, {labels, alert.value, externals.labels, externals.url});
    std::vector<RuleSample> samples;
    add_samples(labels, alert, samples);
    for (RuleSample& sample : samples) written_.insert(std::move(sample.labels));
    alerts_[labels] = std::move(alert);
}

void RuleState::restore_fired(Timestamp now, const Labels& labels, Timestamp active_at,
                              const Externals& externals) {
    if (fired_earlier_.size() == kAlertsMax) return;
    const gotemplate::TemplateData data{labels, std::numeric_limits<double>::quiet_NaN(),
                                        externals.labels, externals.url};
    fired_earlier_[labels] = {
        .state = AlertState::kInactive,
        .annotations = expanded(rule().annotations, data),
        .active_at = active_at,
        .fired_at = std::min(Timestamp{active_at.ms + rule().pending_for.ms()}, now),
        .resolved_at = now};
}

Result<void> RuleState::record(Vector result, Effects& effects) {
    constexpr std::size_t kRecordedHistogramBytesMax = 800'000;  // A row holds 1,000,000 bytes.
    if (group_->limit > 0 && result.size() > group_->limit) {
        return over_limit(group_->limit, result.size(), "series");
    }
    std::vector<RuleSample> samples;
    std::set<Labels> seen;
    std::size_t bytes = 0;
    for (Element& element : result) {
        element.labels[kNameLabel] = rule().name;
        for (const auto& [name, one] : rule().labels) set_label(element.labels, name, one.source());
        if (!seen.insert(element.labels).second) return same_labels(element.labels);
        bytes += bytes_of(element.labels);
        if (bytes > kAnswerBytesMax) return unexpected<std::string>("the series exceed 16 MiB");
        if (element.histogram.size() > kRecordedHistogramBytesMax)
            return unexpected<std::string>("a histogram has too many buckets to be stored");
        samples.push_back({std::move(element.labels), element.value, std::move(element.histogram)});
    }
    write(std::move(samples), effects);
    return {};
}

Result<void> RuleState::alert(Timestamp now, const Vector& result, const Externals& externals,
                              Effects& effects) {
    if (result.size() > kAlertsMax) return over_limit(kAlertsMax, result.size(), "alerts");
    DLOG_TRY_ASSIGN(Alerts present, alerts_in(result, externals));
    advance(now, std::move(present));
    const auto count = static_cast<std::size_t>(std::ranges::count_if(
        alerts_, [](const auto& entry) { return entry.second.state != AlertState::kInactive; }));
    const std::size_t limit = group_->limit > 0 ? std::min(group_->limit, kAlertsMax) : kAlertsMax;
    if (count > limit) {
        end_alerts(now);
        write({}, effects);
        return over_limit(limit, count, "alerts");
    }
    std::vector<RuleSample> samples;
    for (const auto& [labels, one] : alerts_) add_samples(labels, one, samples);
    write(std::move(samples), effects);
    return {};
}

Result<RuleState::Alerts> RuleState::alerts_in(const Vector& result,
                                               const Externals& externals) const {
    Alerts present;
    std::size_t bytes = 0;
    for (const Element& element : result) {
        const gotemplate::TemplateData data{element.labels, element.value, externals.labels,
                                            externals.url};
        Labels labels = element.labels;
        labels.erase(kNameLabel);
        for (const auto& [name, one] : rule().labels) set_label(labels, name, one.expand(data));
        labels[kAlertNameLabel] = rule().name;
        Alert alert{.annotations = expanded(rule().annotations, data), .value = element.value};
        bytes += bytes_of(labels) + bytes_of(alert.annotations);
        if (bytes > kAlertsBytesMax) return unexpected<std::string>("the alerts exceed 16 MiB");
        if (!present.try_emplace(labels, std::move(alert)).second) return same_labels(labels);
    }
    return present;
}

void RuleState::advance(Timestamp now, Alerts present) {
    for (auto& [labels, alert] : alerts_) {
        if (!present.contains(labels)) advance_absent(now, alert);
    }
    for (auto& [labels, seen] : present) {
        const auto [place, is_new] = alerts_.try_emplace(labels);
        Alert& alert = place->second;
        if (is_new || alert.state == AlertState::kInactive) alert = {.active_at = now};
        alert.annotations = std::move(seen.annotations);
        alert.value = seen.value;
        alert.keep_firing_since = kNoTimestamp;
        alert.held_until = kNoTimestamp;
        if (alert.state == AlertState::kPending &&
            has_lasted(alert.active_at, now, rule().pending_for)) {
            alert.state = AlertState::kFiring;
            alert.fired_at = now;
        }
    }
}

void RuleState::advance_absent(Timestamp now, Alert& alert) const {
    if (now < alert.held_until) return;
    if (alert.state == AlertState::kFiring && rule().keep_firing_for > Duration{}) {
        if (alert.keep_firing_since == kNoTimestamp) alert.keep_firing_since = now;
        if (!has_lasted(alert.keep_firing_since, now, rule().keep_firing_for)) return;
    }
    resolve(now, alert);
}

void RuleState::end_alerts(Timestamp now) {
    // An alert that began firing in this step was never sent, so it needs no resolution.
    std::erase_if(alerts_, [](const auto& entry) {
        const Alert& alert = entry.second;
        return alert.state == AlertState::kFiring && alert.sent_at == kNoTimestamp &&
               alert.held_until == kNoTimestamp;
    });
    for (auto& [labels, alert] : alerts_) resolve(now, alert);
}

void RuleState::write(std::vector<RuleSample> samples, Effects& effects) {
    std::set<Labels> series;
    for (const RuleSample& sample : samples) series.insert(sample.labels);
    for (const Labels& labels : written_) {
        if (!series.contains(labels)) samples.push_back({labels, std::nullopt});
    }
    written_ = std::move(series);
    effects.samples = std::move(samples);
}

void RuleState::notify(Timestamp now, const Externals& externals, Effects& effects) {
    // A firing alert stays valid in Alertmanager even if three consecutive messages are lost.
    const Timestamp valid_until{now.ms + 4 * std::max(group_->interval, kResendInterval).ms()};
    const auto notice_of = [&](const Labels& labels, const Alert& alert) {
        const bool is_resolved = alert.state == AlertState::kInactive;
        Notice notice{labels, alert.annotations, is_resolved, alert.fired_at,
                      is_resolved ? alert.resolved_at : valid_until};
        notice.labels.insert(externals.labels.begin(), externals.labels.end());
        return notice;
    };
    std::set<Labels> firing;
    std::vector<Notice> for_webhooks;
    bool has_resolved = false;
    for (auto& [labels, alert] : alerts_) {
        if (alert.fired_at == kNoTimestamp) continue;
        fired_earlier_.erase(labels);
        const bool is_news = alert.sent_at == kNoTimestamp;
        if (is_news || has_lasted(alert.sent_at, now, kResendInterval)) {
            alert.sent_at = now;
            effects.for_alertmanager.push_back(notice_of(labels, alert));
        }
        const bool fires = alert.state == AlertState::kFiring;
        if (fires) firing.insert(labels);
        if (fires || is_news) for_webhooks.push_back(notice_of(labels, alert));
        has_resolved = has_resolved || (!fires && is_news);
    }
    // Only webhooks need these resolutions: Alertmanager resolves alerts that are not resent.
    for (const auto& [labels, alert] : std::exchange(fired_earlier_, {})) {
        for_webhooks.push_back(notice_of(labels, alert));
        has_resolved = true;
    }
    if (has_resolved || firing != told_ || has_lasted(told_at_, now, kRepeatInterval)) {
        effects.for_webhooks = std::move(for_webhooks);
        told_ = std::move(firing);
        told_at_ = now;
    }
    // A rule whose labels change constantly must not accumulate resolved alerts.
    const bool is_crowded = alerts_.size() > 2 * kAlertsMax;
    std::erase_if(alerts_, [&](const auto& entry) {
        const Alert& alert = entry.second;
        return alert.state == AlertState::kInactive &&
               (is_crowded || alert.fired_at == kNoTimestamp ||
                has_lasted(alert.resolved_at, now, kResolvedKept));
    });
}

}  // namespace dlog::alerting
