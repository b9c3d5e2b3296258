/// The compliance checks of a cluster's metadata.
#pragma once

#include <string_view>

#include "base/time.h"
#include "metadata/state.h"

namespace dlog::compliance {

/// Returns the finding of each control, which is empty if the control is met. It checks the topics
/// whose names start with `prefix`, except internal ones and those that hold no records. `broker`
/// has the defaults of their settings.
[[nodiscard]] metadata::ConfigMap check_cluster(const metadata::State& state,
                                                const metadata::ConfigMap& broker,
                                                std::string_view prefix, Timestamp now);

}  // namespace dlog::compliance
