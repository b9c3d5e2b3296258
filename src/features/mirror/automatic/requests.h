/// The requests of automatic failover: those for the records at the target and the witness, and
/// those for the leases of the source's nodes (docs/formats/failover-record.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/cluster.h"
#include "mirror/automatic/decisions.h"
#include "mirror/clusters.h"
#include "port/task.h"

namespace dlog::mirror {

/// The record of the target with the cluster id `target_id`, in the target or in the witness.
struct RecordPlace {
    client::Cluster* cluster = nullptr;
    std::string target_id;

    [[nodiscard]] std::string topic() const;
};

/// Succeeds if the record's topic exists already.
[[nodiscard]] port::Task<Result<void>> create_record_topic(RecordPlace place);
/// Returns an empty record if there is none.
[[nodiscard]] port::Task<Result<StoredRecord>> load_record(RecordPlace place);
/// Replaces the record of `next.version`, and fails with a retriable error if that is not the
/// current version. After other errors, the outcome is unknown.
[[nodiscard]] port::Task<Result<void>> replace_record(RecordPlace place, StoredRecord next);
/// Loads, changes and replaces the record, and retries for one request timeout.
[[nodiscard]] port::Task<Result<void>> update_record(
    RecordPlace place, std::function<Result<void>(FailoverRecord&)> change);

struct SourceNodes {
    std::string cluster;
    std::vector<NodeId> ids;  ///< Includes the nodes that are down.
};

/// Also stores the nodes' addresses in `source`.
[[nodiscard]] port::Task<Result<SourceNodes>> list_source_nodes(client::Cluster* source);

/// A reading of a node's monotonic clock.
struct NodeReading {
    std::string incarnation;
    std::int64_t clock_ns = 0;
};

struct LeaseGrant {
    std::string id;
    NodeReading start;
    std::int32_t lease_ms = 0;
};

struct NodeLease {
    std::string id;  ///< The lease that the node requires. Empty if it is not armed.
    NodeReading reading;
    bool is_controller = false;
};

/// Delivers `grant`, if any, and returns the node's state. Makes one attempt. A negative `node`
/// means any node.
[[nodiscard]] port::Task<Result<NodeLease>> call_source_node(client::Cluster* source, NodeId node,
                                                             std::optional<LeaseGrant> grant = {});

}  // namespace dlog::mirror
