/// What a copy of a pipeline tells those who resume it. See docs/formats/pipelines.md.
#pragma once

#include <string_view>

namespace dlog::schema {

/// The value of `pipeline.enabled` in a copy whose progress, input and outputs are not from one
/// snapshot. Such a pipeline is paused, and only a forced resume enables it.
inline constexpr std::string_view kUnalignedPipeline = "unaligned";

}  // namespace dlog::schema
