/// The text that a node prints to standard output when it is ready.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/listener.h"

namespace dlog::daemon {

/// The listeners have their bound ports. Disabled listeners are absent.
struct StartSummary {
    std::string program;  ///< The absolute path of `dlog`.
    std::vector<node::Listener> kafka;
    std::optional<port::Endpoint> postgres;
    std::optional<node::Listener> http;
    bool is_sql_compiling = false;
    /// Further addresses by name, which only the log shows.
    std::vector<std::pair<std::string, std::string>> others = {};

    /// Lists the addresses, and a shell command that works from any directory of this machine.
    [[nodiscard]] std::string text() const;
};

}  // namespace dlog::daemon
