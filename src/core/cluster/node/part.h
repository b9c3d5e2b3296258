/// A "part" is the per-core instance of one component of a node, such as the group coordinators.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "coordination/deleted_topic.h"
#include "port/task.h"
#include "replicas/call_kinds.h"

namespace dlog::node {

struct Core;
class MetricSums;

/// A part's handler for one kind of RPC from other nodes. It runs on the core that receives the
/// RPC.
struct Call {
    replicas::CallKind kind;
    /// Returns nullopt to reject the RPC.
    std::function<port::Task<std::optional<Buffer>>(Core& core, Buffer question)> answer;
};

/// Each core of a node has one instance of each part, and calls it on that core. A part overrides
/// only what it needs; the defaults do nothing. `node/parts.h` describes when each method is
/// called.
class Part {
  public:
    Part() = default;
    Part(const Part&) = delete;
    Part& operator=(const Part&) = delete;
    virtual ~Part() = default;

    /// Called once the node has its metadata, before it serves clients. An error aborts startup,
    /// and its message is shown to the operator.
    [[nodiscard]] virtual port::Task<std::expected<void, std::string>> start();
    /// Called on all parts before any of them stops. Fails the requests to other systems for which
    /// a part could wait indefinitely.
    virtual void cancel();
    /// Called at shutdown while clients are still connected. Responds to all pending requests,
    /// rejects later ones, and returns when the part has no work in progress.
    [[nodiscard]] virtual port::Task<void> stop();
    /// Starts closing this part's connections. `Core::stopping` is already raised.
    virtual void close();
    /// Called when the core has no work in progress. Frees resources that must be freed on this
    /// core, such as listeners.
    virtual void release();

    /// Called when the core has a new metadata snapshot, from which `deleted_topics` were removed.
    virtual void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics);
    /// Called when this node gains or loses leadership of one of the topic's partitions on this
    /// core.
    virtual void leadership_changed(TopicId topic);

    /// Returns the RPCs that this part handles. Called once, when the part is added to its core.
    [[nodiscard]] virtual std::vector<Call> calls();
    /// Adds this core's metrics to the node's totals.
    virtual void measure(MetricSums& sums) const;
};

}  // namespace dlog::node
