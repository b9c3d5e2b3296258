/// The topic settings that control column files, the Parquet copies of a topic's records.
#pragma once

#include <string_view>

namespace dlog::metadata {

/// `auto`, `always` or `never`.
inline constexpr std::string_view kColumnsSetting = "columns";
/// The columns by which additional copies of the topic's column files are sorted.
inline constexpr std::string_view kClusteringSetting = "clustering.columns";

}  // namespace dlog::metadata
