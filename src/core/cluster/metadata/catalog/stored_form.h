/// Converts between the catalog's data and its records in the metadata log.
#pragma once

#include "metadata/catalog/definition.h"
#include "metadata/records.h"

namespace dlog::metadata {

[[nodiscard]] schema::SharedDescriptor descriptor_in(const std::string& stored);

/// False for the entry that a TopicRecord alone creates.
[[nodiscard]] bool needs_entry_record(const CatalogEntry& entry);

/// The record omits `pending`, which a PrepareRecord sets.
[[nodiscard]] CatalogEntryRecord entry_record(TopicId topic, const CatalogEntry& entry);
/// The record must have a version.
[[nodiscard]] CatalogEntry entry_of(const CatalogEntryRecord& record);

[[nodiscard]] PrepareRecord prepare_record(const PendingChange& change);
[[nodiscard]] PendingChange pending_change_of(const PrepareRecord& record);

[[nodiscard]] FinishRecord finish_record(const FinishedChange& change);
[[nodiscard]] RemoveTopicRecord removal_record(TopicId topic);
[[nodiscard]] ExpireHistoryRecord expiry_record(TopicId topic, std::int64_t first_version);

}  // namespace dlog::metadata
