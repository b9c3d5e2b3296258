/// The status of a member, for people and for monitoring.
#pragma once

#include <string>
#include <vector>

#include "federation/member/member.h"

namespace dlog::member {

/// The JSON document of `dlog federation status --json`
/// (docs/guides/verification/federated-topics.md, "Monitoring"). `problems` are those of the
/// process around the member.
[[nodiscard]] std::string status_json(const Member& member, Now now,
                                      std::vector<std::string> problems);

/// In Prometheus' text format.
[[nodiscard]] std::string status_metrics(const Member& member, Now now,
                                         std::vector<std::string> problems);

}  // namespace dlog::member
