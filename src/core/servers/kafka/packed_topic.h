/// Protects `dlog_metrics` from an erasure that would leave its packed samples readable.
#pragma once

#include <cstdint>

#include "kafka/request.h"
#include "node/core.h"
#include "schema/metric_packs.h"

namespace dlog::kafka {

/// True if the topic has packs, and the request is not from the packer. The offset 0 deletes
/// nothing: TRUNCATE uses it to check its privilege.
[[nodiscard]] inline bool would_leave_packs(const Request& request, const node::TopicView& topic,
                                            std::int64_t before) {
    return before != 0 && topic.topic->name == schema::kPackedTopic && !topic.config.is_copy &&
           topic.topic->configs.contains(schema::kPackSourceSetting) &&
           request.core->view->find(schema::kPackTopic) != nullptr &&
           request.client_id != schema::kPackerClientId;
}

}  // namespace dlog::kafka
