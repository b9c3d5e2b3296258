#include "metadata/log_replayer.h"

#include <utility>
#include <variant>

namespace dlog::metadata {

LogReplayer::Replayed LogReplayer::fold(const Record& record, Offset at, std::size_t size_bytes) {
    if (const auto* snapshot = std::get_if<SnapshotRecord>(&record)) {
        snapshot_at_ = at;
        snapshot_left_ = snapshot->records;
        news_bytes_ = 0;
        before_ = is_whole_ ? nullptr : state_.image();
        if (before_ == nullptr) return {};
        state_.apply(record);
        return snapshot_left_ == 0 ? end_snapshot() : Replayed{};
    }
    const bool is_of_snapshot = snapshot_left_ > 0;
    const bool is_news = is_of_snapshot ? before_ != nullptr : is_whole_;
    Replayed folded{.is_news = is_news};
    if (const auto* removal = std::get_if<RemoveTopicRecord>(&record); removal && is_news) {
        TopicPtr topic = state_.topic(removal->topic_id);
        if (topic != nullptr) folded.deleted.push_back(std::move(topic));
    }
    if (is_news) state_.apply(record);
    if (!is_of_snapshot) {
        news_bytes_ += size_bytes;
    } else if (--snapshot_left_ == 0 && is_news) {
        return end_snapshot();
    }
    return folded;
}

LogReplayer::Replayed LogReplayer::end_snapshot() {
    Replayed folded{.is_news = true};
    for (const auto& [name, topic] : before_->topics()) {
        if (state_.topic(topic->id) == nullptr) folded.deleted.push_back(topic);
    }
    before_.reset();
    is_whole_ = true;
    return folded;
}

void LogReplayer::skip() {
    is_whole_ = false;
    snapshot_left_ = 0;
    before_.reset();
}

bool LogReplayer::is_snapshot_due(std::uint64_t bytes_max) const {
    return news_bytes_ > bytes_max;
}

}  // namespace dlog::metadata
