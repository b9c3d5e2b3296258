/// Deletes the records that TRUNCATE has removed, once time travel can no longer reach them.
///
/// The controller expires a topic's old definitions (catalog_sweeper.h). The leader of each
/// partition then deletes the records below the start offset of the oldest remaining one, and its
/// followers adopt the new log start.
///
/// A log can lose its end, in an unclean recovery or in a power failure with write.caching. If it
/// then ends before TRUNCATE's start offset, its leader rejects appends, which would be hidden,
/// until it has lowered that offset.
#pragma once

#include <expected>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::control {

/// One per core.
class Reclaimer final : public node::Part {
  public:
    explicit Reclaimer(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;

  private:
    static port::Task<void> run(Reclaimer* self);
    /// Returns true if no replica on this core ends before its start offset.
    [[nodiscard]] port::Task<bool> follow_lost_records(const node::TopicView* topic);
    /// Returns true if no replica on this core has expired records left.
    [[nodiscard]] port::Task<bool> delete_expired(const node::TopicView* topic);

    node::Core& core_;
    node::MetadataPtr seen_;
    /// The truncated topics for which one of these functions may return false.
    std::set<TopicId> watched_;
};

}  // namespace dlog::control
