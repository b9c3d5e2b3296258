/// How a node names itself in its own telemetry.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/json.h"

namespace dlog::observe {

/// The `service` of spans and log lines, and the `job` of samples.
inline constexpr std::string_view kService = "dlog";

/// Not an address: that of HTTP is the same on all machines by default, and a node may move.
[[nodiscard]] inline std::string instance_of(NodeId node) {
    return "node-" + std::to_string(node.value);
}

[[nodiscard]] inline std::string resource_of(NodeId node) {
    return json_object({{"service.instance.id", json_string(instance_of(node))},
                        {"service.name", json_string(kService)}});
}

}  // namespace dlog::observe
