/// Reads and writes the records of a pipeline's topic.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "client/producer/producer.h"
#include "pipelines/deployments/state.h"
#include "port/task.h"

namespace dlog::deployments {

using RecordVisitor = std::function<void(const record::Record&)>;

/// Visits the committed records from `from` on, and returns the offset at which to continue. With
/// kReadCommitted, it stops at an open transaction. With kReadUncommitted, it waits for the outcome
/// of everything that was written before the call.
[[nodiscard]] port::Task<client::Result<Offset>> read_records(client::Cluster& cluster,
                                                              std::string topic, Offset from,
                                                              client::Isolation end,
                                                              RecordVisitor visit);

/// Reads all records before the first open transaction.
[[nodiscard]] port::Task<client::Result<State>> read_state(client::Cluster& cluster,
                                                           std::string topic);

struct KeyedValue {
    std::string key;
    std::optional<std::string> value;
};

/// Writes outside any transaction. A retry may repeat a record, which compaction removes.
[[nodiscard]] port::Task<client::Result<void>> write_records(client::Cluster& cluster,
                                                             std::string topic,
                                                             std::vector<KeyedValue> records);

/// Keeps the first error of a producer.
struct FirstFailure final : client::DeliveryListener {
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr || error) return;
        error = *delivery.error;
        topic = delivery.topic;
    }
    std::optional<client::Error> error;
    std::string topic;
};

}  // namespace dlog::deployments
