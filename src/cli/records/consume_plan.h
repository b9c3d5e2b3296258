/// The options of `dlog consume`, and the offset range to read from each partition.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "cli/parse.h"
#include "cli/record_format.h"
#include "cli/session.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "client/start_point.h"
#include "port/task.h"

namespace dlog::cli {

struct ConsumePlan {
    std::vector<std::string> topics;
    std::string pattern;  ///< Used instead of `topics`; empty if topics are given.
    std::string group;    ///< Empty: reads without a group.
    client::StartPoint start;
    std::vector<std::int32_t> partitions;  ///< Partitions of the only topic; empty: all.
    RecordFormat format;
    bool follows = false;
    bool is_json = false;
    bool is_raw = false;
    bool orders_by_vlsn = false;
    client::Isolation isolation = client::Isolation::kReadUncommitted;
    std::uint64_t count_max = UINT64_MAX;
};

[[nodiscard]] std::expected<ConsumePlan, std::string> plan_consume(const Invocation& invocation,
                                                                   Timestamp now);

using TopicPartition = std::pair<std::string, std::int32_t>;

struct PartitionRange {
    Offset begin;
    Offset end;  ///< The end offset when the range was computed. Ignored with --follow.
    Offset first;
};

/// Computes the range to read from each partition of a topic, according to --from and --isolation.
/// An empty `partitions` means all partitions.
[[nodiscard]] port::Task<client::Result<std::map<TopicPartition, PartitionRange>>> find_ranges(
    Session& session, const ConsumePlan* plan, std::string topic,
    std::vector<std::int32_t> partitions);

}  // namespace dlog::cli
