/// Finishes pending changes whose committer has failed.
///
/// 1. The controller's node watches the pending changes. One is *abandoned* if its process has
///    ended, its node is down, or it has been pending for a minute.
/// 2. If it has rows, the coordinator of its transactional id aborts the transaction unless that is
///    decided, and reports the outcome with its commit timestamp.
/// 3. The change is finished accordingly. One without rows is discarded.
///
/// A false suspicion is safe. With rows, every finisher gets the same outcome from the coordinator:
/// the committer does not reuse the id, and the coordinator does not delete it, while the change is
/// pending. Without rows, the first Finish decides.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "coordination/runtime/transaction_calls.h"
#include "metadata/catalog/changes.h"
#include "node/part.h"

namespace dlog::definitions {

/// Returns the partition of __transaction_state that coordinates the committer's transaction.
[[nodiscard]] std::optional<coordinators::LogPlace> coordinator_of(
    const node::Core& core, const metadata::Committer& committer);

/// Step 2. Returns the request that finishes the change, or nullopt if the coordinator is
/// unavailable. Callable on any core.
[[nodiscard]] port::Task<std::optional<metadata::Finish>> resolve(node::Core* home,
                                                                  metadata::ChangeId change,
                                                                  metadata::Committer committer);

/// Works only on the controller core, and only while changes are pending.
class Recovery final : public node::Part {
  public:
    explicit Recovery(node::Core& core) : core_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

  private:
    [[nodiscard]] port::Task<void> watch();
    [[nodiscard]] bool is_abandoned(const metadata::NodeProcess& process, Duration age) const;
    [[nodiscard]] port::Task<void> recover(metadata::PendingChangePtr change);

    node::Core& core_;
    bool is_watching_ = false;
    std::uint64_t recovered_ = 0;
};

}  // namespace dlog::definitions
