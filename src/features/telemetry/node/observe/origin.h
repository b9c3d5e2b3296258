/// The identity of a node in its own telemetry.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/json.h"

namespace dlog::observe {

/// The `service` of spans and log lines, and the `job` of samples.
inline constexpr std::string_view kService = "dlog";

/// Returns the `instance` label. It uses the node ID, because the HTTP address is the same on all
/// hosts by default and changes if a node moves.
[[nodiscard]] inline std::string instance_of(NodeId node) {
    return "node-" + std::to_string(node.value);
}

[[nodiscard]] inline std::string resource_of(NodeId node) {
    return json_object({{"service.instance.id", json_string(instance_of(node))},
                        {"service.name", json_string(kService)}});
}

}  // namespace dlog::observe
