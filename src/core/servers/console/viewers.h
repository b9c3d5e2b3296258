/// Per-user caches of the cluster JSON, filtered by each user's privileges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/time.h"
#include "console/monitor/report.h"
#include "console/monitor/visible_scope.h"
#include "node/core.h"

namespace dlog::console {

/// Returns the resources that the caller's current ACLs make visible. Usable on any thread.
[[nodiscard]] monitor::VisibleScope scope_of(const node::Core& core, const access::Caller& caller);

/// The JSON object of `/v1/cluster`, in pieces. Streams share the large buffers, and detect changes
/// by comparing their memory blocks.
struct ClusterText {
    /// The start of the object, including the opening brace.
    std::string head;
    /// Each buffer holds one JSON member with a leading comma.
    Buffer topics;
    Buffer groups;
};

/// One user at one client address, with any number of browser windows. Used only on core 0.
class Viewer {
  public:
    Viewer(const node::Core& core, access::Caller caller)
        : core_(core), caller_(std::move(caller)) {}

    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    /// Long lists are regenerated less often, so they may come from an earlier snapshot.
    [[nodiscard]] const ClusterText& text_of(const monitor::Snapshots& looks);

  private:
    /// When a list was last generated, and its row count.
    struct List {
        Instant written;
        std::size_t rows = 0;
    };

    const node::Core& core_;
    const access::Caller caller_;
    monitor::VisibleScope scope_;
    std::optional<std::uint64_t> view_version_;  ///< metadata version of `scope_`
    /// True if topics or ACLs have changed since the topic list was generated.
    bool is_outdated_ = true;
    monitor::SnapshotPtr look_;  ///< the snapshot that `text_` shows
    ClusterText text_;
    List topics_;
    List groups_;
};

class Viewers {
  public:
    explicit Viewers(const node::Core& core) : core_(core) {}

    /// Returns the caller's shared viewer, which lives until its last reference is released.
    [[nodiscard]] std::shared_ptr<Viewer> find(const access::Caller& caller);

  private:
    const node::Core& core_;
    std::vector<std::weak_ptr<Viewer>> all_;
};

}  // namespace dlog::console
