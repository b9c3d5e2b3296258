/// Requests that write to one partition or read from it.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "clients.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/produce.h"

namespace dlog::simtest {

/// `batch` outlives the request.
[[nodiscard]] inline protocol::ProduceRequest produce_request(const Target& target,
                                                              ByteView batch) {
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 5000;
    auto& data = request.topic_data.emplace_back();
    data.name = target.topic;
    data.partition_data.push_back({.index = target.partition, .records = batch});
    return request;
}

/// The last version that only leaders answer (KIP-392), so that an empty answer tells the log's
/// end.
inline constexpr std::int16_t kFetchFromLeader = 10;

[[nodiscard]] inline protocol::FetchRequest fetch_request(const Target& target, std::int64_t offset,
                                                          std::int32_t bytes_max) {
    protocol::FetchRequest request;
    request.min_bytes = 1;
    request.max_bytes = bytes_max;
    auto& topic = request.topics.emplace_back();
    topic.topic = target.topic;
    auto& asked = topic.partitions.emplace_back();
    asked.partition = target.partition;
    asked.fetch_offset = offset;
    asked.partition_max_bytes = bytes_max;
    return request;
}

}  // namespace dlog::simtest
