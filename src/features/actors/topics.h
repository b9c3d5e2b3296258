/// Finds the topics of an actor type, and reads their partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/producer.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::actors {

/// Returns the names of all actor types, sorted.
[[nodiscard]] port::Task<client::Result<std::vector<std::string>>> list_types(
    client::Cluster& cluster);

/// Returns the type's number of shards. Fails with kRefused if `type` is not an actor type.
[[nodiscard]] port::Task<client::Result<std::int32_t>> count_shards(client::Cluster& cluster,
                                                                    std::string type);

struct PartitionRange {
    std::string topic;
    std::int32_t partition = 0;
    Offset start;
    Offset stable_end;  ///< the last stable offset
    Offset end;         ///< the high watermark
};

/// Returns the ranges of all partitions of the topic, in order.
[[nodiscard]] port::Task<client::Result<std::vector<PartitionRange>>> ranges_of(
    client::Cluster& cluster, std::string topic);

/// Visits the committed records from `range.start` to `range.stable_end`.
[[nodiscard]] port::Task<client::Result<void>> scan(
    client::Cluster& cluster, PartitionRange range,
    std::function<void(const record::Record&)> visit);

/// Keeps the first error of a producer.
struct SendOutcome final : client::DeliveryListener {
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr || error) return;
        error = *delivery.error;
        is_unknown = delivery.is_unknown;
    }
    std::optional<client::Error> error;
    bool is_unknown = false;
};

}  // namespace dlog::actors
