/// Writes telemetry batches to their topics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "access/principal.h"
#include "access/tenant.h"
#include "base/buffer.h"
#include "base/time.h"
#include "client/error.h"
#include "node/core.h"
#include "port/task.h"
#include "telemetry/tables.h"

namespace dlog::otlp {

/// Whether the sender should retry after this error.
[[nodiscard]] inline bool is_temporary(const client::Error& error) {
    return error.is_retriable() || error.kind == client::ErrorKind::kClosed;
}

/// A tenant's telemetry goes to the tables of its own database.
[[nodiscard]] inline std::string topic_for(const access::Caller& caller, telemetry::Table table) {
    return access::in_tenant(access::tenant_of(caller), topic_of(table));
}

/// Confined to one core. Use it only once the node is serving.
class Store {
  public:
    /// The write timeout. It is below the exporters' default timeout of ten seconds.
    static constexpr Duration kPatience = seconds(8);

    explicit Store(node::Core& core) : core_(core) {}

    /// Returns the node's own identity, which has all privileges.
    [[nodiscard]] static access::Caller node_caller() { return {.is_owner = true}; }

    /// Returns whether the ACLs allow the caller to write to the table.
    [[nodiscard]] bool may_write(const access::Caller& caller, telemetry::Table table) const;

    /// Creates the topic if needed, and returns once the batches are committed. Each call writes to
    /// one partition, chosen round-robin. After an error, some batches may have been written. A
    /// batch may be duplicated if the partition's leader changes during the write.
    [[nodiscard]] port::Task<client::Result<void>> write(access::Caller caller,
                                                         telemetry::Table table,
                                                         std::vector<Buffer> batches);

    /// Creates the topic. Also succeeds if it already exists, with or without verification.
    [[nodiscard]] port::Task<client::Result<void>> make_topic(telemetry::Table table,
                                                              bool is_verified = false,
                                                              std::string tenant = {});

    /// Returns how long the caller must wait before its next write because of its quota.
    [[nodiscard]] Duration throttle_of(const access::Caller& caller);

  private:
    node::Core& core_;
    std::uint32_t write_count_ = 0;
    /// Keyed by user. Each write uses a new connection, so the node cannot throttle per connection.
    std::map<std::string, Instant> throttled_until_;
};

}  // namespace dlog::otlp
