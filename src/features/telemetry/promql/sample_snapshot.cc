#include "telemetry/promql/sample_snapshot.h"

#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/cut_pins.h"

namespace dlog::promql {

contract::Result<void> SampleSnapshot::take(contract::Log& log, const contract::TopicPtr& topic) {
    std::string id = topic == nullptr ? "" : topic->id;
    if (topic_id_) {
        // The cache drops truncated samples, although the snapshot still has them.
        if (*topic_id_ == id && (topic == nullptr || topic->start_offsets == start_offsets_))
            return {};
        is_outdated_ = true;
        return contract::fail(
            sqlstate::kSerializationFailure,
            "the topic of the samples was replaced or truncated during the request",
            "Send the request again.");
    }
    // The other kinds of tables are not read by offsets.
    if (topic != nullptr && topic->is_readable && !topic->is_keyed() && topic->view.empty() &&
        !topic->external) {
        auto* const pins = dynamic_cast<contract::CutPins*>(&log);
        // An earlier attempt of the request may have pinned its snapshot.
        if (pins != nullptr) pins->unpin(id);
        DLOG_TRY_ASSIGN(contract::TopicCuts all, log.ranges({&topic, 1}));
        cuts_ = std::move(all.front());
        if (pins != nullptr) pins->pin(id, cuts_);
    }
    if (topic != nullptr) start_offsets_ = topic->start_offsets;
    topic_id_ = std::move(id);
    return {};
}

contract::Result<std::vector<contract::OffsetRange>> SampleSnapshot::latest_cuts(
    contract::Log& log, const contract::TopicPtr& topic) {
    const bool is_first = !topic_id_;
    DLOG_TRY(take(log, topic));
    if (is_first && !cuts_.empty()) return cuts_;
    DLOG_TRY_ASSIGN(contract::SnapshotRanges latest, log.ranges_at({&topic, 1}, std::nullopt));
    return std::move(latest.ranges.front());
}

}  // namespace dlog::promql
