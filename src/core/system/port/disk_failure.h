/// Formats disk errors as messages.
#pragma once

#include <string>
#include <string_view>

#include "port/disk.h"

namespace dlog::port {

/// `what` precedes the path, as in "cannot read /data/meta: …".
[[nodiscard]] inline std::string disk_failure(std::string_view what, std::string_view path,
                                              DiskError error) {
    return std::string(what).append(" ").append(path).append(": ").append(disk_error_name(error));
}

}  // namespace dlog::port
