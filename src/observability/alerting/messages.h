/// Builds the messages that are sent to receivers of alerts.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "alerting/rule_state.h"
#include "base/time.h"

namespace dlog::alerting {

/// The body of one POST. Copies share it.
struct Message {
    /// Messages with the same key must arrive in their order.
    std::string key;
    std::shared_ptr<const std::string> body;
    /// After this time it would mislead, or a later one has said the same.
    Duration lifetime;
};

/// Bodies for Alertmanager's `POST /api/v2/alerts`, each with up to 256 alerts.
[[nodiscard]] std::vector<Message> alertmanager_messages(const Rule& rule,
                                                         const std::vector<Notice>& notices,
                                                         const Externals& externals);

/// Bodies as Alertmanager sends them to webhooks, in version 4, each with up to 256 alerts
/// (prometheus.io/docs/alerting/latest/configuration/#webhook_config).
[[nodiscard]] std::vector<Message> webhook_messages(const Rule& rule,
                                                    const std::vector<Notice>& notices,
                                                    const Externals& externals);

/// RFC 3339. kNoTimestamp becomes the year 1, which is how programs in Go say "never".
[[nodiscard]] std::string time_json(Timestamp time);

}  // namespace dlog::alerting
