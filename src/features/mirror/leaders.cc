#include "mirror/leaders.h"

#include <cstddef>

#include "base/result.h"
#include "client/partition_text.h"

namespace dlog::mirror {

using protocol::ErrorCode;

std::string Place::text() const {
    return client::partition_text(label.empty() ? topic : label, partition);
}

port::Task<Result<client::TopicInfoPtr>> Leaders::look_up(std::string topic) {
    if (const auto found = asked_.find(topic); found != asked_.end()) {
        const auto promised = found->second;
        co_return co_await promised->get();
    }
    const auto promised = std::make_shared<Promised<client::TopicInfoPtr>>();
    asked_.emplace(topic, promised);
    auto info = co_await cluster_.shape_of(topic, cluster_.default_deadline());
    asked_.erase(topic);
    promised->keep(info);
    co_return info;
}

port::Task<Result<NodeId>> Leaders::find(const Place* place) {
    client::TopicInfoPtr info = cluster_.known_topic(place->topic);
    if (info == nullptr) {
        DLOG_CO_TRY_ASSIGN(info, co_await look_up(place->topic));
    }
    const auto index = static_cast<std::size_t>(place->partition);
    if (info->id != place->id || index >= info->partitions.size()) {
        // A node with stale metadata may not know the newest topic or partition yet.
        cluster_.forget_topic(place->topic);
        const ErrorCode code = info->id != place->id ? ErrorCode::kUnknownTopicId
                                                     : ErrorCode::kUnknownTopicOrPartition;
        co_return unexpected(client::broker_error(code, place->text()));
    }
    const NodeId leader = info->partitions[index].leader;
    if (leader.value >= 0) co_return leader;
    co_return unexpected(client::broker_error(ErrorCode::kLeaderNotAvailable, place->text()));
}

}  // namespace dlog::mirror
