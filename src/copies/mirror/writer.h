/// Appends to copies for many coroutines, and gathers their appends into few requests.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/copies.h"
#include "mirror/leaders.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

/// Belongs to one core. Each leader has at most one request under way, so a slow node delays no
/// other. `co_await close()` before it is destroyed.
class Writer {
  public:
    explicit Writer(client::Cluster& cluster) : cluster_(cluster), leaders_(cluster) {}

    /// Tries once. It sets the topic and the partition of `append`.
    [[nodiscard]] port::Task<Result<client::CopyRange>> append(Place place,
                                                               client::CopyAppend append);
    [[nodiscard]] port::Task<void> close();

  private:
    struct Write {
        client::CopyAppend append;
        Promised<client::CopyRange> range = {};
    };
    struct Line {
        std::deque<std::shared_ptr<Write>> queue;
        bool is_served = false;
    };

    port::Task<void> serve(port::Gate::Hold hold, Line* line);

    client::Cluster& cluster_;
    Leaders leaders_;
    std::map<NodeId, Line> lines_;
    port::Gate gate_;
};

}  // namespace dlog::mirror
