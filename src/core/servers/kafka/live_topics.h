/// Checks Kafka requests that write to the topics of live views.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "node/metadata_snapshot.h"
#include "record/reader.h"

namespace dlog::kafka {

[[nodiscard]] bool is_live(const node::TopicView& topic);
/// Whether writes can be conditional on the end offset: those to a view, to its state table, and
/// to the schema registry's topic.
[[nodiscard]] bool checks_end_offset(const node::TopicView& topic);

/// The INVALID_TOPIC_EXCEPTION message for clients that write to a live view's topic.
inline constexpr std::string_view kLiveTopicText =
    "The topic holds the result of a live query, and only the node writes to it.";

/// Returns a conflict message if the batch expects to start at an offset other than `log_end`. The
/// batch must already be validated.
[[nodiscard]] std::optional<std::string> find_end_conflict(ByteView batch, Offset log_end,
                                                           record::ReaderScratch& scratch);

}  // namespace dlog::kafka
