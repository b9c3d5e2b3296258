/// Checks Kafka requests that create or write the topics of live views.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "metadata/controller.h"
#include "node/metadata_snapshot.h"
#include "record/reader.h"

namespace dlog::kafka {

struct Request;

[[nodiscard]] bool is_live(const node::TopicView& topic);

/// The message for clients that write to such a topic, with INVALID_TOPIC_EXCEPTION.
inline constexpr std::string_view kLiveTopicText =
    "The topic holds the answer of a query, and only the node writes to it.";

/// Makes the caller the owner of a new topic that has a query. Returns false if the topic names
/// another owner, as only a super user may, who copies a cluster. Removes empty `live.` settings.
[[nodiscard]] bool name_owner(const Request& request, metadata::NewTopic& topic);

/// Returns the text of a conflict if the batch expects to begin at another offset than `log_end`.
/// The batch was checked before.
[[nodiscard]] std::optional<std::string> find_other_end(ByteView batch, Offset log_end,
                                                        record::ReaderScratch& scratch);

}  // namespace dlog::kafka
