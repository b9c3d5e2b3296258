/// Kafka's requests name topics. These tell whether a name still stands for the same topic.
#pragma once

#include <string>

#include "node/core.h"
#include "node/engine_directories.h"

namespace dlog::supervisor {

using node::id_text;

/// False once the topic was deleted, even if a later one has its name. For the core's thread.
[[nodiscard]] bool is_there(const node::Core& core, const std::string& name, const std::string& id);

}  // namespace dlog::supervisor
