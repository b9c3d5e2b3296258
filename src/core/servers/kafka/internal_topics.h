/// Internal topics: which clients may change them, and which records they accept.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/metadata_snapshot.h"
#include "record/reader.h"

namespace dlog::kafka {

struct Request;

/// Guards against accidental changes. A client opts in with the client id that Kafka reserves for
/// tools that repair internal topics (AdminUtils.ADMIN_CLIENT_ID).
[[nodiscard]] bool may_change_internal_topics(const Request& request);
/// True for an internal topic that the client may not change. No client may change `__tiers`,
/// because a lost list entry would hide records that are only in the object store.
[[nodiscard]] bool is_protected(const node::TopicView& topic, bool may_change_internal);

/// The INVALID_TOPIC_EXCEPTION message for all other clients.
inline constexpr std::string_view kInternalTopicText =
    "The topic is internal. Only a client with the client id __admin_client may change it (dlog: "
    "--internal), and no client may change __tiers.";

/// Returns an error message if the node could not read `record` when it replays the partition.
/// Kafka accepts such records, and its coordinator then fails to load.
[[nodiscard]] std::optional<std::string> check_internal_record(const node::TopicView& topic,
                                                               std::int32_t partition,
                                                               const record::Record& record);

}  // namespace dlog::kafka
