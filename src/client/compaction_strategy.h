/// Asks for a topic's compaction strategy, for programs that read its records as a table.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/compaction_strategy.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

using SettingValues = std::map<std::string, std::string, std::less<>>;
/// Returns the strategy's settings and those in `names`. DLog shows `cleanup.policy`,
/// `delete.retention.ms`, `encryption` and `schema` to all readers of the topic. The result is
/// empty if the broker denies the request or does not support it.
[[nodiscard]] port::Task<Result<SettingValues>> describe_table_settings(
    Cluster& cluster, std::string topic, std::vector<std::string> names, Instant deadline);

/// DLog tells it to all who may read or write the topic. Brokers that refuse have only the default.
[[nodiscard]] port::Task<Result<CompactionStrategy>> describe_strategy(Cluster& cluster,
                                                                       std::string topic,
                                                                       Instant deadline);

/// The error of an operation that needs the last record of a key to win. `advice` ends its text.
[[nodiscard]] Error ranked_topic_error(std::string_view topic, std::string_view advice);

/// Fails if a key's records are not all changes of its value.
[[nodiscard]] port::Task<Result<void>> check_watch(Cluster& cluster, std::string topic,
                                                   Instant deadline);
/// The error of a put, whose record could lose.
[[nodiscard]] Error ranked_put_error(std::string_view topic);

}  // namespace dlog::client
