/// Settings of topics that older versions do not know. They are refused until the upgrade.
///
/// An older node keeps such a setting and ignores it: it would accept rows that break a constraint,
/// and leave a live view as it is. As the controller it would refuse every later change of the
/// other settings beside it.
#pragma once

#include <string>

#include "metadata/state.h"

namespace dlog::metadata {

/// Says which setting of a topic needs a higher feature level; empty if none does. Only
/// settings that `next` adds count: earlier versions stored some of them without asking.
[[nodiscard]] std::string fault_of_new_settings(const State& state, const ConfigMap& present,
                                                const ConfigMap& next);

}  // namespace dlog::metadata
