/// The settings of a topic that are about its column files.
#pragma once

#include <string_view>

namespace dlog::metadata {

/// `auto`, `always` or `never`.
inline constexpr std::string_view kColumnsSetting = "columns";
/// The columns that get sorted copies.
inline constexpr std::string_view kClusteringSetting = "clustering.columns";

}  // namespace dlog::metadata
