/// Kafka requests identify topics by name. This checks that a name still refers to the same topic.
#pragma once

#include <string>

#include "node/core.h"
#include "node/engine_directories.h"

namespace dlog::supervisor {

using node::id_text;

/// Returns false once the topic is deleted, even if it was recreated. Call it on the core's thread.
[[nodiscard]] bool is_there(const node::Core& core, const std::string& name, const std::string& id);

}  // namespace dlog::supervisor
