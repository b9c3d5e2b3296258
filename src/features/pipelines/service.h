/// Runs the functions and triggers whose topics this node leads.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/ids.h"
#include "node/core.h"
#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "pipelines/context.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::pipelines {

class Planner;
class Run;
struct Assignment;

/// Only the part of core 0 serves. Two nodes may run one pipeline during a failover, which is safe
/// (attempt.h).
class Service final : public node::Part {
  public:
    Service(node::Core& home, Settings settings);
    ~Service() override;

    /// Call it once the node serves clients.
    void serve();
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void measure(node::MetricSums& sums) const override;

  private:
    port::Task<void> supervise(port::Gate::Hold hold);
    void reconcile();
    [[nodiscard]] Assignment assignment_of(const node::TopicView& topic);
    port::Task<void> keep(port::Gate::Hold hold, TopicId id, std::shared_ptr<Run> run);

    Context context_;
    /// The snapshot that the members below describe. Null unless the service is serving.
    node::MetadataPtr view_;
    std::set<TopicId> enabled_;
    std::set<TopicId> writers_;         ///< the enabled pipelines, and all live views
    std::unique_ptr<Planner> planner_;  ///< created on demand
    /// The runs whose assignments were compared with this snapshot.
    std::set<TopicId> checked_;
    /// A run stays here until it has ended, so that the next one cannot overlap it.
    std::map<TopicId, std::shared_ptr<Run>> runs_;
    port::Gate work_;
    port::Notifier changed_;
    bool is_serving_ = false;
    bool is_stopping_ = false;
};

/// Adds the parts to a node that has not started yet, and returns that of core 0.
Service& add_service(node::Core& home, const Settings& settings);

}  // namespace dlog::pipelines
