/// Writes telemetry's batches to their topics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/time.h"
#include "client/error.h"
#include "node/core.h"
#include "port/task.h"
#include "telemetry/tables.h"

namespace dlog::otlp {

/// Belongs to one core. Call it only once the node serves.
class Store {
  public:
    /// Exporters wait for ten seconds unless they are told otherwise.
    static constexpr Duration kPatience = seconds(8);

    explicit Store(node::Core& core) : core_(core) {}

    /// The node itself, which may do everything.
    [[nodiscard]] static access::Caller node_caller() { return {.is_owner = true}; }

    /// Whether the rules let the caller write to the table.
    [[nodiscard]] bool may_write(const access::Caller& caller, telemetry::Table table) const;

    /// Makes the topic if there is none, and returns when the batches are committed. They go to one
    /// partition, which is another one each time. After an error some may be written. A batch may
    /// be written twice if its leader changes meanwhile.
    [[nodiscard]] port::Task<client::Result<void>> write(access::Caller caller,
                                                         telemetry::Table table,
                                                         std::vector<Buffer> batches);

    /// Succeeds also if the topic exists, with or without verification.
    [[nodiscard]] port::Task<client::Result<void>> make_topic(telemetry::Table table,
                                                              bool is_verified = false);

    /// How long the caller's quota asks it to wait before its next write.
    [[nodiscard]] Duration throttle_of(const access::Caller& caller);

  private:
    node::Core& core_;
    std::uint32_t write_count_ = 0;
    /// By user. Each write has a connection of its own, so the node cannot hold that back.
    std::map<std::string, Instant> throttled_until_;
};

}  // namespace dlog::otlp
