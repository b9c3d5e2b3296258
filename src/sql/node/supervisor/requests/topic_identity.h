/// Kafka requests identify topics by name. This checks that a name still refers to the same topic.
#pragma once

#include <cstdint>
#include <string>

#include "contract/error.h"
#include "node/core.h"
#include "node/engine_directories.h"

namespace dlog::supervisor {

using node::id_text;

/// Returns false once the topic is deleted, even if it was recreated. Call it on the core's thread.
[[nodiscard]] bool is_there(const node::Core& core, const std::string& name, const std::string& id);

/// Returns the topic to which a statement was bound, unless this core knows that it has another
/// name or a later version. A negative version is not checked.
[[nodiscard]] contract::Result<const node::TopicView*> find_expected(const node::Core& core,
                                                                     const std::string& name,
                                                                     const std::string& id,
                                                                     std::int64_t version);
/// Returns the present name of the topic that had `name`, which is reserved if it is hidden.
[[nodiscard]] contract::Result<std::string> present_name(const node::Core& core,
                                                         const std::string& name,
                                                         const std::string& id);
/// Returns the name by which a Kafka request refers to a topic. That is its reserved name, because
/// the leader may already know of a rename that this node does not.
[[nodiscard]] std::string topic_address(TopicId id);

}  // namespace dlog::supervisor
