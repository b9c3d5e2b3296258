/// Generates docs/reference/kafka-compatibility.md from the API table and the table of topic
/// settings.
#pragma once

#include <string>

namespace dlog::kafka {

[[nodiscard]] std::string compatibility_markdown();

}  // namespace dlog::kafka
