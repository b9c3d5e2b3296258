/// The state of a partition's tiered storage, for `dlog tier status` and the console.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::node {
struct Core;
}
namespace dlog::partition {
class Partition;
}
namespace dlog::tier {
struct SegmentList;
}

namespace dlog::tiermanager {

struct Status {
    /// False until this replica has read the remote segment list. The next three are then 0.
    bool is_known = false;
    Offset uploaded_end;  ///< The end of the last listed segment.
    std::uint64_t remote_bytes = 0;
    std::uint64_t remote_segments = 0;
    /// The size of the committed records that are not listed yet, and the age of the oldest.
    std::uint64_t lag_bytes = 0;
    Duration lag_age;
    /// Names the object and the next step. Empty once the failed step has succeeded.
    std::string last_error = {};
};

/// Returns nullopt if the partition's topic is not tiered. Call it on the partition's core. It
/// never waits, and also works on a node without an object store.
[[nodiscard]] std::optional<Status> status_of(const node::Core& core,
                                              const partition::Partition& partition);

/// True while the leader must reject producers, because an unclean recovery may have left its log
/// shorter than the list. New records would reuse the offsets of listed ones. It ends once the log
/// continues behind the list, or after 30 s without a coordinator.
[[nodiscard]] bool awaits_list(const node::Core& core, const partition::Partition& partition);

/// Shows why a topic with remote.source cannot follow its source. An empty `text` clears it.
void report_source_error(const node::Core& core, const partition::Partition& partition,
                         std::string text);
/// Shows why the topic's Iceberg table cannot be published. An empty `text` clears it.
void report_table_error(const node::Core& core, const partition::Partition& partition,
                        std::string text);
/// Shows the remote segment list of a read-only topic, which the manager does not read itself.
void report_source_list(const node::Core& core, const partition::Partition& partition,
                        std::shared_ptr<const tier::SegmentList> list);

}  // namespace dlog::tiermanager
