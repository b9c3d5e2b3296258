/// The body of `dlog-functions`.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::transform {

/// The connection to the node. Both functions block.
struct Channel {
    /// Returns nothing, from then on, once the node has closed the connection.
    std::function<std::optional<std::string>()> read;
    std::function<void(std::string_view)> write;
};

/// Serves the requests for one function until the channel closes.
void serve(const Channel& channel);

}  // namespace dlog::transform
