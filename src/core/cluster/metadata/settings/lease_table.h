/// Rules for the settings of lease tables.
#pragma once

#include <expected>
#include <string>

#include "metadata/topic_spec.h"

namespace dlog::metadata {

struct TopicConfig;

/// Returns an error message if a lease table has a setting under which it could lose a lease, or
/// which its leader would not apply to the rows. `config` holds the effective settings.
[[nodiscard]] std::expected<void, std::string> check_lease_table(TopicSpec topic,
                                                                 const TopicConfig& config);

}  // namespace dlog::metadata
