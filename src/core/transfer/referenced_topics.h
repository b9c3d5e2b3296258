/// The topics that belong to another topic, or that its settings name.
#pragma once

#include <string>

#include "transfer/topics.h"

namespace dlog::transfer {

/// Returns the topic that a continuous query appends to, or an empty string for any other topic.
[[nodiscard]] std::string target_of(const TopicDefinition& definition);

/// Whether the topic has the packed samples of `dlog_metrics`. A copy of it must not end earlier
/// than at the pack that precedes the log start offset of that topic. Later packs are harmless.
[[nodiscard]] bool is_pack_topic(const TopicDefinition& definition);

/// Returns true if `needed`, a dependency of `topic`, belongs to it: it is one of its
/// `attached_topics`, its pack topic, or the sequence of one of its columns. Other dependencies
/// must not be selected automatically, because a topic's owner can name any topic in its settings,
/// without a privilege on it.
[[nodiscard]] bool is_part_of(const TopicDefinition& needed, const std::string& topic);

}  // namespace dlog::transfer
