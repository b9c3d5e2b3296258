/// The compliance checks of a node's startup settings (metadata/compliance/controls.h).
#pragma once

#include <vector>

#include "daemon/config.h"
#include "daemon/peer_security.h"
#include "metadata/config_definition.h"
#include "node/listener.h"

namespace dlog::daemon {

/// Returns the finding of each control, which is empty if the control is met. The first
/// `kafka_count` listeners are those of Kafka's protocol.
[[nodiscard]] metadata::ConfigMap check_node_compliance(
    const Config& config, const std::vector<node::Listener>& listeners, std::size_t kafka_count,
    const PeerSecurity& peers);

}  // namespace dlog::daemon
