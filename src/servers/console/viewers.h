/// The users who look at the cluster, each with the text of what that user sees.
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
#include "monitor/report.h"
#include "monitor/visible_scope.h"
#include "node/core.h"

namespace dlog::console {

/// What the rules let the caller see now. The sight may be used on any thread.
[[nodiscard]] monitor::Sight sight_of(const node::Core& core, const access::Caller& caller);

/// The object of `/v1/cluster`, in pieces. Streams share the long ones, and see by their blocks
/// whether they have changed.
struct ClusterText {
    /// From the opening brace on.
    std::string head;
    /// Each is one member, with the comma before it.
    Buffer topics;
    Buffer groups;
};

/// One user at one address, in any number of windows. Belongs to core 0.
class Viewer {
  public:
    Viewer(const node::Core& core, access::Caller caller)
        : core_(core), caller_(std::move(caller)) {}

    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    /// Long lists are written anew only now and then, and may be of an earlier look.
    [[nodiscard]] const ClusterText& text_of(const monitor::Looks& looks);

  private:
    /// When a list was written, and how many rows it had.
    struct List {
        Instant written;
        std::size_t rows = 0;
    };

    const node::Core& core_;
    const access::Caller caller_;
    monitor::Sight sight_;
    std::optional<std::uint64_t> view_version_;  ///< of `sight_`
    /// The topics or the rules have changed since the topics were written.
    bool is_outdated_ = true;
    monitor::LookPtr look_;  ///< of `text_`
    ClusterText text_;
    List topics_;
    List groups_;
};

class Viewers {
  public:
    explicit Viewers(const node::Core& core) : core_(core) {}

    /// The viewer is shared until nobody holds it any more.
    [[nodiscard]] std::shared_ptr<Viewer> find(const access::Caller& caller);

  private:
    const node::Core& core_;
    std::vector<std::weak_ptr<Viewer>> all_;
};

}  // namespace dlog::console
