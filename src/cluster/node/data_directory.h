/// The data folder of a node: who may use it, and what it remembers beside the logs.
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

/// The last rescue of a cluster that had lost most of its controllers (control/controller_recovery.h).
struct ClusterRescue {
    /// Counts the cluster's rescues; 0 if it had none.
    std::int32_t count = 0;
    /// Drawn at random: two nodes that were each made the survivor do not mix their logs.
    std::int64_t id = 0;
    NodeId survivor;

    bool operator==(const ClusterRescue&) const = default;
};

/// The name by which the nodes of a cluster greet each other: its id, and its last rescue. So nodes
/// that have missed a rescue are refused, and learn of it by the refusal.
struct ClusterName {
    std::string id;
    ClusterRescue rescue = {};

    [[nodiscard]] std::string text() const;
    /// Text with a malformed rescue is taken for an id.
    [[nodiscard]] static ClusterName parse(std::string_view text);
};

/// The contents of the file `meta`. docs/formats/data-folder.md describes its lines.
struct NodeMeta {
    NodeId node_id;
    /// Drawn at the first start, and the folder's own until it is in a cluster.
    std::string cluster_id;
    /// The members of the cluster when this folder came to it; empty for a node that is alone, or
    /// waits for the others.
    replicas::Members members;
    /// An earlier folder of the node may have held what this one does not hold yet.
    bool is_refilling = false;
    /// Grows with each start of this node; the leader epoch of everything it writes until the next
    /// start.
    LeaderEpoch epoch;
    ClusterRescue rescue = {};
    /// This node is the survivor of `rescue`, and has not started as such yet.
    bool is_taking_over = false;

    bool operator==(const NodeMeta&) const = default;
};

[[nodiscard]] Buffer encode_node_meta(const NodeMeta& meta);
/// The reason in words when the bytes are damaged or of another version.
[[nodiscard]] std::expected<NodeMeta, std::string> decode_node_meta(ByteView bytes);

/// Where a folder of a cluster's node begins to count its starts, in seconds since 2020: later than
/// wherever an earlier folder of the node has come to, unless that was started more than once a
/// second.
[[nodiscard]] LeaderEpoch first_epoch(Timestamp now);

/// The epoch of a standalone node's start after one with `last`. It follows the clock, so that two
/// starts from copies of one directory get different epochs. If a wrong clock has left `last` far
/// ahead, it follows the clock modulo 2^20 seconds.
[[nodiscard]] LeaderEpoch next_standalone_epoch(LeaderEpoch last, Timestamp now);

/// An opened data folder. It is nobody else's until `lock` is dropped.
struct DataFolder {
    port::FilePtr lock;
    NodeMeta meta;
};

/// The node that opens a data folder.
struct FolderUser {
    NodeId node_id;
    bool is_clustered = false;
    std::int64_t process_id = 0;  ///< told to a second node on the folder
};

/// Makes the folder when it is not there, locks it, and counts this start. The reason in words when
/// another process has it, when it is another node's, when a cluster's node is started standalone,
/// after `mark_metadata_changed`, and when it cannot be read or written.
[[nodiscard]] port::Task<std::expected<DataFolder, std::string>> open_data_folder(port::Ports ports,
                                                                                  std::string path,
                                                                                  FolderUser user);

/// Records durably that the metadata log here differs from the cluster's.
[[nodiscard]] port::Task<std::expected<void, std::string>> mark_metadata_changed(port::Ports ports,
                                                                                 std::string path);

/// Replaces the file `meta`, durably.
[[nodiscard]] port::Task<std::expected<void, std::string>> write_node_meta(port::Ports ports,
                                                                           std::string path,
                                                                           NodeMeta meta);

}  // namespace dlog::node
