/// Runs the autopilot's rounds while this node is the controller, and serves its RPCs.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "autopilot/observer.h"
#include "autopilot/planner/planner.h"
#include "node/part.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::autopilot {

/// It works only on the controller core. With `autopilot.mode=off`, it sets no timer.
class Autopilot final : public node::Part {
  public:
    explicit Autopilot(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    void close() override { woken_.notify_all(); }
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    /// Returns all sections but the decisions, as of the last round.
    [[nodiscard]] planner::StatusEntries status() const;

  private:
    [[nodiscard]] port::Task<void> run();
    [[nodiscard]] port::Task<void> run_round(Config config);
    [[nodiscard]] bool leads() const;
    void reset();
    [[nodiscard]] port::Task<void> carry_out(std::vector<planner::Decision> decisions);
    [[nodiscard]] port::Task<void> send_directives(Config config);
    /// Adds the decision to the node's log and to `unwritten_`.
    void note(const planner::Decision& decision, planner::Outcome outcome);
    /// Appends `unwritten_` to the decision log. Returns false if that fails.
    [[nodiscard]] port::Task<bool> write_records();

    /// The handlers of the RPCs. They return nullopt to reject one.
    [[nodiscard]] port::Task<std::optional<Buffer>> serve_load(Buffer body);
    [[nodiscard]] port::Task<std::optional<Buffer>> serve_directives(Buffer body);

    node::Core& core_;
    port::Notifier woken_;
    planner::Planner planner_;
    planner::Plan plan_;
    Timestamp planned_at_ = kNoTimestamp;
    std::deque<std::string> unwritten_;
    /// Why the decision log could not be written, or empty.
    std::string log_error_;
    /// The nodes that have a throttle or a limit.
    std::set<NodeId> directed_;
    /// The bytes per second that were produced to this node before its last report.
    double produce_rate_ = 0;
    std::uint64_t started_actions_ = 0;
    std::uint64_t failed_actions_ = 0;
};

/// Sends one of the autopilot's RPCs to any node, including this one. Call it on the controller
/// core. Returns nullopt if the node rejects it or does not respond.
[[nodiscard]] port::Task<std::optional<Buffer>> call_node(node::Core* home, NodeId node,
                                                          replicas::CallKind kind, Buffer body);

}  // namespace dlog::autopilot
