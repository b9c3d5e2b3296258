/// The compliance checks of a node's startup settings (metadata/compliance/controls.h).
#pragma once

#include <vector>

#include "metadata/config_definition.h"
#include "node/listener.h"
#include "server/config.h"
#include "server/peer_security.h"

namespace dlog::server {

/// Returns the finding of each control, which is empty if the control is met. The first
/// `kafka_count` listeners are those of Kafka's protocol.
[[nodiscard]] metadata::ConfigMap check_node_compliance(
    const Config& config, const std::vector<node::Listener>& listeners, std::size_t kafka_count,
    const PeerSecurity& peers);

}  // namespace dlog::server
