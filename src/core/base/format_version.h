/// The one number for all of DLog's own file and message formats.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog {

/// Until the first tagged release, raise this with every incompatible change of a format, or of
/// what stored data means. Data directories, backups, tier manifests and peers with another number
/// are rejected. Between releases, metadata/features.h applies instead.
inline constexpr std::uint8_t kFormatVersion = 13;

/// The remedy in an error about data of another format.
inline constexpr std::string_view kOtherFormatHint =
    "open it with the dlog that wrote it, and follow \"Move data between formats\" in "
    "docs/guides/cluster/install.md";

}  // namespace dlog
