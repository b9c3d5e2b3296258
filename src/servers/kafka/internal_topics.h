/// The topics that brokers write for themselves: who may change them, and what may be written
/// there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/metadata_snapshot.h"
#include "record/reader.h"

namespace dlog::kafka {

struct Request;

/// False for clients that name such a topic by mistake. Clients that mean it say so by their client
/// id, which is Kafka's for tools that repair internal topics (AdminUtils.ADMIN_CLIENT_ID).
[[nodiscard]] bool may_change_internal_topics(const Request& request);

/// The message for other clients, with INVALID_TOPIC_EXCEPTION.
inline constexpr std::string_view kInternalTopicText =
    "The topic is the brokers' own. Only a client with the client id __admin_client may change it "
    "(dlog: --internal).";

/// The reason in words when the node could not read `record` when it folds the partition again.
/// Kafka takes such records, and its coordinator then fails to load.
[[nodiscard]] std::optional<std::string> find_foreign(const node::TopicView& topic,
                                                      std::int32_t partition,
                                                      const record::Record& record);

}  // namespace dlog::kafka
