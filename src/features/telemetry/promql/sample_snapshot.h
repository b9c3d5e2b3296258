/// The snapshot of `dlog_metrics` that all selectors and statements of one request read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "contract/log.h"

namespace dlog::promql {

/// The first call of `take` or `latest_cuts` takes the snapshot, and pins it in the log for the
/// request's statements. Both fail with 40001 if `topic` is not the topic of the first call, or has
/// been truncated since.
class SampleSnapshot {
  public:
    /// `topic` may be null.
    [[nodiscard]] contract::Result<void> take(contract::Log& log, const contract::TopicPtr& topic);
    /// Returns the present cuts, which may be newer than the snapshot.
    [[nodiscard]] contract::Result<std::vector<contract::OffsetRange>> latest_cuts(
        contract::Log& log, const contract::TopicPtr& topic);

    /// A partition that was added after the snapshot is empty.
    [[nodiscard]] contract::OffsetRange cut(std::size_t partition) const {
        return partition < cuts_.size() ? cuts_[partition] : contract::OffsetRange();
    }
    /// True if the topic was created, dropped, replaced or truncated during the request.
    [[nodiscard]] bool is_outdated() const { return is_outdated_; }

  private:
    std::optional<std::string> topic_id_;  ///< an empty string if the topic did not exist
    std::vector<std::int64_t> start_offsets_;
    std::vector<contract::OffsetRange> cuts_;
    bool is_outdated_ = false;
};

}  // namespace dlog::promql
