/// Parses the path or URL of a store. No I/O.
#pragma once

#include <string>
#include <string_view>

#include "objects/store.h"

namespace dlog::objects {

struct Location {
    std::string scheme;  ///< "s3", "gs" or "az", or empty for a directory.
    /// The directory's path, or the URL without its parameters and final slash.
    std::string text;
    std::string bucket = {};
    std::string prefix = {};    ///< Empty, or ends with a slash.
    std::string endpoint = {};  ///< This and the following ones are empty if they are not set.
    std::string region = {};
    std::string account = {};
    std::string ca_file = {};
};

/// open.h lists the forms. Errors never repeat a password or a parameter's value.
[[nodiscard]] Result<Location> parse_location(std::string_view text);

}  // namespace dlog::objects
