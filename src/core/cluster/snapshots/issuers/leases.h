/// Serves the lease tables whose partitions this core leads.
#pragma once

#include <memory>
#include <vector>

#include "node/part.h"
#include "port/task.h"
#include "primitives/lease.h"
#include "snapshots/issuers/generators.h"

namespace dlog::node {
struct TopicView;
}

namespace dlog::issuers {

/// A partition's leases are loaded when this node becomes its leader, so that they expire even if
/// no client sends a request.
class Leases final : public node::Part {
  public:
    explicit Leases(node::Core& core);
    ~Leases() override;

    /// Moves to the core of the name's partition. `table` must outlive the call. After an outer
    /// error, the request may have taken effect.
    [[nodiscard]] port::Task<Outcome<primitives::Lease>> serve(const node::TopicView* table,
                                                               primitives::LeaseRequest request);

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    void measure(node::MetricSums& sums) const override;

  private:
    class Machine;
    struct State;

    [[nodiscard]] port::Task<Outcome<primitives::Lease>> serve_here(
        TopicId table, PartitionId partition, const primitives::LeaseRequest* request);
    /// Starts and stops the shards of one topic, according to its leaders.
    void match_leaders(TopicId id);

    node::Core& core_;
    std::unique_ptr<State> state_;
};

}  // namespace dlog::issuers
