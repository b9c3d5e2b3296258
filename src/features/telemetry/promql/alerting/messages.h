/// Builds the messages that are sent to receivers of alerts.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "telemetry/promql/alerting/rule_state.h"

namespace dlog::alerting {

/// One POST request to a receiver. Copies of the message share its body.
struct Message {
    /// Messages with the same key must be delivered in order.
    std::string key;
    std::shared_ptr<const std::string> body;
    /// The message is dropped after this time, because it is stale or superseded.
    Duration lifetime;
};

/// Builds bodies for Alertmanager's `POST /api/v2/alerts`, each with up to 256 alerts.
[[nodiscard]] std::vector<Message> alertmanager_messages(const Rule& rule,
                                                         const std::vector<Notice>& notices,
                                                         const Externals& externals);

/// Builds bodies in Alertmanager's webhook format, version 4, each with up to 256 alerts
/// (prometheus.io/docs/alerting/latest/configuration/#webhook_config).
[[nodiscard]] std::vector<Message> webhook_messages(const Rule& rule,
                                                    const std::vector<Notice>& notices,
                                                    const Externals& externals);

/// Formats as RFC 3339. kNoTimestamp becomes the year 1, Go's zero time, which means "never".
[[nodiscard]] std::string time_json(Timestamp time);

}  // namespace dlog::alerting
