/// The topic setting that controls column files, the Parquet copies of a topic's records.
#pragma once

#include <string_view>

namespace dlog::metadata {

/// `auto`, `always` or `never`.
inline constexpr std::string_view kColumnsSetting = "columns";

}  // namespace dlog::metadata
