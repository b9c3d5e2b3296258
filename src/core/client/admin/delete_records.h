/// Deletes records from the beginning of a partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Deletes the records below the offset `before`, or all records if it is not set.
[[nodiscard]] port::Task<Result<void>> delete_records(Cluster& cluster, std::string topic,
                                                      std::int32_t partition,
                                                      std::optional<Offset> before,
                                                      Instant deadline);

}  // namespace dlog::client
