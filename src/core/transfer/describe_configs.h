/// Reads the settings of many topics or groups in few requests.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/topics.h"

namespace dlog::transfer {

struct Described {
    /// The values set explicitly on the topic or group, or cluster-wide for nodes.
    Settings own;
    /// The values in effect. Brokers hide sensitive ones.
    Settings all;
};

/// Returns the settings by resource name. Topics that do not exist are omitted.
[[nodiscard]] port::Task<Result<std::map<std::string, Described>>> describe_all(
    client::Cluster& cluster, client::ConfigTarget::Kind kind, std::vector<std::string> names,
    Instant deadline);

/// Like `describe_all`, for one topic. Retries briefly in case the topic is new, and then fails
/// with UNKNOWN_TOPIC_OR_PARTITION.
[[nodiscard]] port::Task<Result<Described>> describe_topic(client::Cluster& cluster,
                                                           std::string topic, Instant deadline);

/// Returns an empty string if the setting is absent.
[[nodiscard]] std::string_view value_in(const Settings& settings, std::string_view name);
[[nodiscard]] bool is_verified(const Settings& settings);
[[nodiscard]] bool is_encrypted(const Settings& settings);

/// Returns true if the cluster rejected the request, and a retry would fail too.
[[nodiscard]] bool is_rejection(const client::Error& error);

}  // namespace dlog::transfer
