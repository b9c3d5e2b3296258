/// Reads a topic's compaction strategy, for programs that read its records as a table.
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

/// DLog reports the strategy to every user who may read or write the topic. If the broker denies
/// the request, the default strategy is assumed.
[[nodiscard]] port::Task<Result<CompactionStrategy>> describe_strategy(Cluster& cluster,
                                                                       std::string topic,
                                                                       Instant deadline);

/// Returns the error for an operation that requires the last record of a key to win. `advice` ends
/// the message.
[[nodiscard]] Error ranked_topic_error(std::string_view topic, std::string_view advice);

/// Fails if the strategy can discard a key's newest record, which a watch would report as a change.
[[nodiscard]] port::Task<Result<void>> check_watch(Cluster& cluster, std::string topic,
                                                   Instant deadline);
/// Returns the error for a put whose record could lose to an earlier record.
[[nodiscard]] Error ranked_put_error(std::string_view topic);

}  // namespace dlog::client
