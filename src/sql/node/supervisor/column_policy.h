/// Decides from a topic's settings whether it gets column files (Parquet copies of its records).
#pragma once

#include "contract/log.h"
#include "node/metadata_snapshot.h"

namespace dlog::supervisor {

[[nodiscard]] contract::ColumnPolicy column_policy_of(const node::TopicView& view);

/// Returns whether the topic gets column files even if no statement reads it.
[[nodiscard]] bool always_has_columns(const node::TopicView& view);

/// Whether the topic is an Iceberg table.
[[nodiscard]] bool is_iceberg_table(const node::TopicView& view);

/// Whether the topic is an Iceberg table in the object store, instead of one that the engine
/// publishes in the data directory.
[[nodiscard]] bool is_remote_iceberg_table(const node::TopicView& view);

}  // namespace dlog::supervisor
