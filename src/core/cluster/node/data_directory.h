/// A node's data directory: its lock, and the node state that is stored alongside the logs.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/disk.h"
#include "port/ports.h"
#include "port/task.h"
#include "replicas/bootstrap.h"

namespace dlog::node {

/// The last unclean recovery of a cluster that had lost a majority of its controllers
/// (control/controller_recovery.h).
struct ControllerRecovery {
    /// The number of unclean recoveries of the cluster so far.
    std::int32_t count = 0;
    /// A random id of the recovery, so that two nodes that were recovered separately do not mix
    /// their logs.
    std::int64_t id = 0;
    NodeId survivor;

    bool operator==(const ControllerRecovery&) const = default;
};

/// The cluster name exchanged in peer handshakes: the cluster id and its last unclean recovery. A
/// node that missed a recovery is rejected, and learns of the recovery from the rejection.
struct ClusterName {
    std::string id;
    ControllerRecovery rescue = {};

    [[nodiscard]] std::string text() const;
    /// A string with a malformed recovery suffix is treated as a plain id.
    [[nodiscard]] static ClusterName parse(std::string_view text);
};

/// The contents of the file `meta`. docs/formats/data-directory.md describes its lines.
struct NodeMeta {
    NodeId node_id;
    /// Generated at the first start. It is local to the directory until the node joins a cluster.
    std::string cluster_id;
    /// The cluster's members when this directory joined it; empty for a node that is standalone or
    /// still waiting for the others.
    replicas::Members members;
    /// True while this directory may lack data that an earlier, lost directory of this node held.
    bool is_refilling = false;
    /// Increases with each start of this node. It is the leader epoch of everything the node writes
    /// until the next start.
    LeaderEpoch epoch;
    ControllerRecovery rescue = {};
    /// True if the unclean recovery `rescue` made this node the only controller, and it has not yet
    /// started in that role.
    bool is_taking_over = false;

    bool operator==(const NodeMeta&) const = default;
};

[[nodiscard]] Buffer encode_node_meta(const NodeMeta& meta);
/// Returns an error message if the bytes are corrupt or have an unknown version.
[[nodiscard]] std::expected<NodeMeta, std::string> decode_node_meta(ByteView bytes);

/// Returns the first start counter (`NodeMeta::epoch`) for a new data directory of a clustered
/// node: the seconds since 2020. It exceeds the counter of any earlier directory of the node,
/// unless that was started more than once per second.
[[nodiscard]] LeaderEpoch first_epoch(Timestamp now);

/// Returns the next start counter of a standalone node whose previous one was `last`. It is derived
/// from the clock, so that two starts from copies of one directory get different values. If a wrong
/// clock has left `last` far ahead, the clock is used modulo 2^20 seconds.
[[nodiscard]] LeaderEpoch next_standalone_epoch(LeaderEpoch last, Timestamp now);

/// An open data directory, locked exclusively until `lock` is released.
struct DataDirectory {
    port::FilePtr lock;
    NodeMeta meta;
};

/// The node that opens a data directory.
struct DirectoryUser {
    NodeId node_id;
    bool is_clustered = false;
    std::int64_t process_id = 0;  ///< Shown to a second node that finds the lock held.
};

/// Returns an error message if the directory has data of another `kFormatVersion`. Writes nothing.
[[nodiscard]] port::Task<std::expected<void, std::string>> check_data_format(port::Disk* disk,
                                                                             std::string path);

/// Creates the directory if needed, locks it, and advances the start epoch. Returns an error
/// message if the directory has another format or belongs to another node, another process holds
/// the lock, a clustered node is started standalone, `mark_metadata_changed` was called, or I/O
/// fails.
[[nodiscard]] port::Task<std::expected<DataDirectory, std::string>> open_data_dir(
    port::Ports ports, std::string path, DirectoryUser user);

/// Durably marks the data directory as having a metadata log that differs from the cluster's, so
/// that a clustered node refuses to start with it.
[[nodiscard]] port::Task<std::expected<void, std::string>> mark_metadata_changed(port::Ports ports,
                                                                                 std::string path);

/// Reads the file `meta` of the data directory `path`, or else its copy. Returns nullopt if neither
/// exists, and an error message if neither is intact.
[[nodiscard]] port::Task<std::expected<std::optional<NodeMeta>, std::string>> read_node_meta(
    port::Ports ports, std::string path);

/// Replaces the file `meta` and its copy, durably.
[[nodiscard]] port::Task<std::expected<void, std::string>> write_node_meta(port::Ports ports,
                                                                           std::string path,
                                                                           NodeMeta meta);

}  // namespace dlog::node
