/// Completes splits and merges, and keeps the barriers of sealed partitions current.
///
/// 1. The controller adds the children, and marks the parents as sealing, in one change
///    (`metadata::split_or_merge`). The children are pending, and accept no records.
/// 2. A parent's leader that knows this accepts no new transaction. Once none is open, it accepts
///    no new batch at all (write_check.h). A later leader catches up with the controller before it
///    accepts a batch, so it behaves alike.
/// 3. The sealer requests each parent's barrier (measure.h), which proves that step 2 is complete.
/// 4. The controller records the barriers, which opens the children.
///
/// All state is in the layout, and each step can be repeated, so any controller can take over.
/// Retention, a restore or an unclean recovery can remove a parent's last record, which consumers
/// would then wait for. The sealer therefore repeats steps 3 and 4 until a barrier is 0.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "port/sync.h"

namespace dlog::splits {

/// It works only on the controller core, with one task for each topic that has such partitions.
class Sealer final : public node::Part {
  public:
    explicit Sealer(node::Core& core) : core_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void close() override { changed_.notify_all(); }
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

  private:
    [[nodiscard]] port::Task<void> watch(TopicId id);
    [[nodiscard]] port::Task<void> update(TopicId id);

    node::Core& core_;
    node::MetadataPtr seen_;
    std::set<TopicId> watched_;
    port::Notifier changed_;
    std::uint64_t completed_ = 0;
};

}  // namespace dlog::splits
