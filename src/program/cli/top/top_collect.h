/// Collects the data that `dlog top` shows.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/error.h"
#include "monitor/snapshot.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::cli {

struct Session;

/// The address at which a node answers HTTP.
struct HttpPlace {
    /// Not set for the cluster's only node.
    std::optional<NodeId> node;
    port::Endpoint endpoint;
};

/// Reads "HOST:PORT" or "ID=HOST:PORT". The error says what is wrong.
[[nodiscard]] std::expected<HttpPlace, std::string> parse_http_place(std::string_view text);

/// Leaves out parts that vanish or do not answer, and adds a complaint for each. Returns an error
/// only if nothing is known of the cluster.
[[nodiscard]] port::Task<client::Result<monitor::LookPtr>> take_look(Session& session,
                                                                     std::vector<HttpPlace> places);

}  // namespace dlog::cli
