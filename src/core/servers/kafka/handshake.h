/// Handles a client's requests before authentication. As in Kafka, only ApiVersions and the SASL
/// requests are allowed; any other request closes the connection.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "kafka/authentication.h"
#include "kafka/request.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::kafka {

class Gateway;

struct Authenticated {
    access::Caller caller;
    Session session;
    /// Bytes that were received but not yet handled.
    Buffer unread;
    ClientSoftware software = {};
};

/// Authenticates the client. On failure or timeout it logs the reason and returns nothing, and the
/// caller must drop the connection. Memory use is small regardless of what the client sends.
[[nodiscard]] port::Task<std::optional<Authenticated>> authenticate_client(
    Gateway* gateway, port::Connection* connection, bool is_private);

}  // namespace dlog::kafka
