/// The compliance findings of a whole cluster.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::assessment {

/// By the id of a control. A finding is empty if the control is met.
using Findings = std::map<std::string, std::string, std::less<>>;

/// Returns an entry for each of `compliance::kControls`, for the topics whose names have the
/// prefix. `timeout` applies to each node. Fails unless the client is a super user.
[[nodiscard]] port::Task<client::Result<Findings>> collect_findings(client::Cluster& cluster,
                                                                    std::string topic_prefix,
                                                                    Duration timeout);

}  // namespace dlog::assessment
