/// Decisions about the definitions that a backup saves from a source with a catalog
/// (docs/decisions/0044-versioned-catalog.md).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/manifest.h"
#include "base/time.h"
#include "transfer/catalog.h"
#include "transfer/stored/selection.h"

namespace dlog::backup {

/// Returns the topic without partitions. A dropped one is named by its address, since another topic
/// may have its last name.
[[nodiscard]] SavedTopic saved_topic_of(transfer::TopicHistory history);

/// Returns the topics that a backup needs besides `chosen`: those that had a selected name at some
/// time, and their conflict tables and sequences.
[[nodiscard]] std::vector<const transfer::TopicHistory*> further_topics(
    const transfer::Catalog& catalog, const stored::Selection& selection, std::set<TopicId> chosen);

/// Removes the group offsets of these topics. To Kafka's clients, a renamed topic is a new one.
void forget_group_offsets(Manifest& manifest, const std::set<std::string>& topics);

/// Gives the topics their definitions as of `time`, or as of the snapshot, and removes those that
/// were not visible then. With `keeps_later`, a topic that was created later stays as it is at the
/// snapshot, if its name is free. Returns the names of the topics whose definition of that time had
/// expired; they get their oldest one.
std::vector<std::string> select_versions(Manifest& manifest, std::optional<Timestamp> time,
                                         bool keeps_later);

/// Adds an empty conflict table for each table that lacks its own. DROP deletes it at once, because
/// its rows matter only to open transactions.
void add_conflict_tables(Manifest& manifest);

}  // namespace dlog::backup
