/// Asks for a topic's compaction strategy, for programs that read its records as a table.
#pragma once

#include <string>
#include <string_view>

#include "base/compaction_strategy.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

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
