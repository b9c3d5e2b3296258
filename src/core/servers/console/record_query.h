/// The parameters that select records, shared by a topic's stream and its pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "console/context.h"
#include "console/record_list.h"
#include "console/record_search.h"
#include "port/task.h"

namespace dlog::console {

struct RecordQuery {
    client::TopicInfoPtr topic;
    Filter filter;
    std::size_t limit = 0;
    /// Not set: all partitions.
    std::optional<std::int32_t> partition;

    /// Omits the ranges of other partitions.
    [[nodiscard]] std::vector<OffsetRange> selected(std::vector<OffsetRange> ranges) const;
};

inline constexpr std::int64_t kRecordLimitMax = 300;

/// Parses `find`, `limit` and `partition`, and checks that the user may read the topic.
[[nodiscard]] port::Task<RouteResult<RecordQuery>> record_query(const Request* request,
                                                                std::string topic,
                                                                std::int64_t default_limit);

}  // namespace dlog::console
