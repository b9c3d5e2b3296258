/// The records of a mirror's journal (docs/formats/mirror-journal.md), and the decisions that
/// depend only on them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "client/copies.h"
#include "client/error.h"
#include "client/messages/journal_records.h"

namespace dlog::client {

[[nodiscard]] std::string source_cluster_of(std::string_view journal);
[[nodiscard]] bool is_journal_of(std::string_view topic, std::string_view source_cluster);
/// Returns the topic with the cuts at which SQL reads the mirror tables of this source.
[[nodiscard]] std::string served_cuts_topic(std::string_view source_cluster);

using TopicCut = RoundCommit::TopicCut;
using DefinitionChange = RoundCommit::DefinitionChange;
using PartitionCut = RoundCommit::PartitionCut;
/// A `StagedAppend` is a view into the bytes from which it was decoded.
using JournalEntry = std::variant<StagedAppend, RoundCommit, UserInventory>;

[[nodiscard]] Buffer encode_entry(const JournalEntry& entry);
/// Decodes the records of one whole batch. The input is untrusted.
[[nodiscard]] Result<std::vector<JournalEntry>> decode_entries(ByteView batch);
/// Returns nothing if the batch has staged appends. A `RoundCommit` is alone in its batch.
[[nodiscard]] Result<std::optional<RoundCommit>> decode_round(ByteView batch);

/// Returns the part of `staged` that a log that ends at `end` lacks. Returns nothing if there is no
/// such part, or if the log ends before it.
[[nodiscard]] std::optional<StagedAppend> remainder_of(StagedAppend staged, Offset end);

/// Returns null if the round does not have the topic.
[[nodiscard]] const TopicCut* find_cut(const RoundCommit& round, TopicId target_id);
/// Adds the topics of `more` to `round`, and sorts them by target id. Of two cuts of one topic, the
/// later one stays. Returns true if anything but a time has changed.
bool merge_cuts(RoundCommit& round, std::vector<TopicCut> more);

}  // namespace dlog::client
