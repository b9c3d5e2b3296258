/// Appends to mirror topics for many coroutines, and batches their appends into few requests.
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

/// Belongs to one core. Each leader has at most one request in flight, so a slow node does not
/// delay the others. Call `co_await close()` before destroying it.
class Writer {
  public:
    explicit Writer(client::Cluster& cluster) : cluster_(cluster), leaders_(cluster) {}

    /// Appends without retries. Fills in the topic and partition of `append` from `place`.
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
