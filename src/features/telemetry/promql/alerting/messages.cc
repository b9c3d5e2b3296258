#include "telemetry/promql/alerting/messages.h"

#include <algorithm>
#include <span>

#include "base/assert.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"
#include "telemetry/promql/template/functions.h"

namespace dlog::alerting {

namespace {

using Notices = std::span<const Notice>;

constexpr std::size_t kNoticesMax = 256;

std::string generator_json(const Rule& rule, const Externals& externals) {
    if (externals.url.empty()) return json_string("");
    return json_string(externals.url +
                       "/api/v1/query?query=" + gotemplate::query_escaped(rule.query));
}

std::string status_json(bool is_resolved) {
    return json_string(is_resolved ? "resolved" : "firing");
}

/// Returns the labels or annotations that all notices have in common.
Labels common(Notices notices, Labels Notice::* part) {
    DLOG_ASSERT(!notices.empty());
    Labels shared = notices.front().*part;
    for (const Notice& notice : notices) {
        std::erase_if(shared, [&](const auto& label) {
            return label_of(notice.*part, label.first) != label.second;
        });
    }
    return shared;
}

template <class BodyOf>
std::vector<Message> in_pieces(const Rule& rule, Notices notices, Duration lifetime,
                               BodyOf body_of) {
    std::vector<Message> messages;
    while (!notices.empty()) {
        const Notices piece = notices.first(std::min(notices.size(), kNoticesMax));
        notices = notices.subspan(piece.size());
        messages.push_back({rule.name, std::make_shared<std::string>(body_of(piece)), lifetime});
    }
    return messages;
}

}  // namespace

std::string time_json(Timestamp time) {
    return json_string(time == kNoTimestamp ? "0001-01-01T00:00:00Z" : utc_text(time));
}

std::vector<Message> alertmanager_messages(const Rule& rule, const std::vector<Notice>& notices,
                                           const Externals& externals) {
    const std::string generator = generator_json(rule, externals);
    const auto alert_json = [&generator](const Notice& notice) {
        return json_object({{"labels", labels_json(notice.labels)},
                            {"annotations", labels_json(notice.annotations)},
                            {"startsAt", time_json(notice.starts_at)},
                            {"endsAt", time_json(notice.ends_at)},
                            {"generatorURL", generator}});
    };
    // Messages expire well before `endsAt`. Delivered after it, they would resolve a firing alert.
    return in_pieces(rule, notices, kResendInterval * 2,
                     [&](Notices piece) { return json_array(piece, alert_json); });
}

std::vector<Message> webhook_messages(const Rule& rule, const std::vector<Notice>& notices,
                                      const Externals& externals) {
    const std::string generator = generator_json(rule, externals);
    const auto alert_json = [&generator](const Notice& notice) {
        return json_object(
            {{"status", status_json(notice.is_resolved)},
             {"labels", labels_json(notice.labels)},
             {"annotations", labels_json(notice.annotations)},
             {"startsAt", time_json(notice.starts_at)},
             {"endsAt", time_json(notice.is_resolved ? notice.ends_at : kNoTimestamp)},
             {"generatorURL", generator},
             {"fingerprint", json_string(fingerprint(notice.labels))}});
    };
    // Receivers close an incident based on the group key and the status. The status therefore
    // covers all batches, and rules with the same name get distinct keys.
    const bool is_resolved = std::ranges::all_of(notices, &Notice::is_resolved);
    Labels group;
    for (const auto& [name, one] : rule.labels) {
        if (one.is_constant()) set_label(group, name, one.source());
    }
    group[kAlertNameLabel] = rule.name;
    const auto matcher = [](const auto& one) { return one.first + '=' + json_string(one.second); };
    const std::string key = "{}:{" + joined(group, ", ", matcher) + '}';
    return in_pieces(rule, notices, kRepeatInterval, [&](Notices piece) {
        return json_object({{"version", json_string("4")},
                            {"groupKey", json_string(key)},
                            {"truncatedAlerts", "0"},
                            {"status", status_json(is_resolved)},
                            {"receiver", json_string("dlog")},
                            {"groupLabels", labels_json(group)},
                            {"commonLabels", labels_json(common(piece, &Notice::labels))},
                            {"commonAnnotations", labels_json(common(piece, &Notice::annotations))},
                            {"externalURL", json_string(externals.url)},
                            {"alerts", json_array(piece, alert_json)}});
    });
}

}  // namespace dlog::alerting
