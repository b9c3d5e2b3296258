/// Schedules the publication of the Iceberg tables that this node leads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "node/part.h"
#include "port/sync.h"
#include "supervisor/service.h"
#include "tiers/node/publisher/context.h"

namespace dlog::publisher {

class TablePublisher;

/// Every core has one, but only that of the first core does any work.
class Publisher final : public node::Part {
  public:
    Publisher(node::Core& core, Settings settings, supervisor::InternalAccess access);
    ~Publisher() override;

    /// Starts publishing. Call it on the first core, once the node serves SQL.
    void serve();
    /// Ends the visits soon. Call it before the SQL service stops, whose errors they would report.
    void interrupt();
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void measure(node::MetricSums& sums) const override;

  private:
    [[nodiscard]] port::Task<void> schedule(port::Gate::Hold hold);
    [[nodiscard]] port::Task<void> visit(TablePublisher* table, port::Gate::Hold hold);

    Context context_;
    bool is_serving_ = false;
    node::MetadataPtr seen_;
    std::set<TopicId> tiered_;
    std::map<TopicId, std::unique_ptr<TablePublisher>> tables_;
    std::uint64_t errors_ = 0;
    port::Notifier wake_;
    port::Gate work_;
};

/// Adds the part to all cores, before the node starts. Returns that of `first`, the first core.
Publisher& add_publisher(node::Core& first, Settings settings, supervisor::InternalAccess access,
                         supervisor::Service& sql);

}  // namespace dlog::publisher
