/// The log's answers and the engine's questions as messages. What is made of views is encoded while
/// its source lives.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "ipc/messages/log.h"
#include "contract/error.h"
#include "contract/log.h"

namespace dlog::ipc {

/// `error` outlives the message.
[[nodiscard]] Failed to_message(const contract::Error& error);
[[nodiscard]] contract::Error error_in(const Failed& message);

/// By topic and partition, as `contract::Log::ranges` returns them.
using TopicRanges = std::vector<std::vector<contract::OffsetRange>>;
[[nodiscard]] RangeList to_message(const TopicRanges& ranges);
[[nodiscard]] TopicRanges ranges_in(const RangeList& message);

/// Reads the topic's schema: an invalid one was refused when it was set, and counts as none.
[[nodiscard]] contract::TopicPtr topic_in(const TopicList::TopicData& message);
/// The text of a topic's setting `schema`.
[[nodiscard]] std::string schema_text(const std::vector<contract::Field>& fields);

/// In WriteRecords, a record that expects nothing of its key.
constexpr std::int64_t kNoExpectation = -2;
/// Without the writer's number. `records` outlive the message.
[[nodiscard]] WriteRecords to_message(std::span<const contract::NewRecord> records);

}  // namespace dlog::ipc
