/// Converts log requests and responses to and from IPC messages. A message that points into its
/// source must be encoded while the source is alive.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "contract/error.h"
#include "contract/log.h"
#include "wire/ipc/messages/log.h"

namespace dlog::ipc {

/// `error` must outlive the message.
[[nodiscard]] Failed to_message(const contract::Error& error);
[[nodiscard]] contract::Error error_in(const Failed& message);

[[nodiscard]] RangeList to_message(const contract::SnapshotRanges& cuts);
[[nodiscard]] contract::SnapshotRanges ranges_in(const RangeList& message);

/// Also parses the topic's schema. Invalid schemas are rejected when set, and are treated as
/// absent.
[[nodiscard]] contract::TopicPtr topic_in(const TopicList::TopicData& message);
/// Formats `fields` as the value of the topic setting `schema`.
[[nodiscard]] std::string schema_text(const std::vector<contract::Field>& fields,
                                      const contract::DroppedColumns& dropped);

/// In WriteRecords, marks an unconditional record: the write does not depend on the latest offset
/// of its key.
constexpr std::int64_t kNoExpectation = -2;
/// The caller sets the writer id. `records` must outlive the message.
[[nodiscard]] WriteRecords to_message(std::span<const contract::NewRecord> records);
/// Stores the change's columns among its settings. `change` must outlive the message.
void add_change(WriteRecords& message, contract::CatalogChange& change);

}  // namespace dlog::ipc
