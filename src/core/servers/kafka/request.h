/// The request that a handler receives, and the response that it returns.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "base/bytes.h"
#include "base/time.h"
#include "kafka/frame_reader.h"
#include "port/net.h"

namespace dlog::access {
struct Caller;
}
namespace dlog::node {
struct Core;
struct Listener;
}  // namespace dlog::node

namespace dlog::kafka {

class Affinity;
struct ApiEntry;
class Gateway;
struct Member;
struct RequestQuota;
struct RequestTrace;
struct Trail;

/// The client library, as the client names it in ApiVersions (KIP-511).
struct ClientSoftware {
    std::string name = "unknown";
    std::string version = "unknown";
};

/// Names a share session (share/share_service.h), which ends with the connection that opened it.
struct ShareSessionKey {
    std::string group_id;
    std::string member_id;
    /// Distinguishes the session from a later one of the same member.
    std::uint64_t serial = 0;
};

/// One request, with the frame that its string and byte views point into. `core` is the
/// connection's core.
struct Request {
    node::Core* core = nullptr;
    Gateway* gateway = nullptr;
    const ApiEntry* api = nullptr;
    std::int16_t version = 0;
    std::int32_t correlation_id = 0;
    std::string_view client_id;
    /// The peer's address; lives as long as the connection.
    std::string_view peer;
    /// Null for requests forwarded by another node.
    const port::Connection* connection = nullptr;
    /// The listener that accepted the client; null for requests forwarded by another node.
    const node::Listener* listener = nullptr;
    /// The caller; lives as long as the connection.
    const access::Caller* caller = nullptr;
    /// The audit trail of a request that changes something; null for others.
    Trail* trail = nullptr;
    /// The session of an authenticated client; null for other clients.
    Member* member = nullptr;
    ByteView body;
    Frame frame;
    /// When the request's last byte was received.
    Instant received;
    /// The connection's core affinity. The handler must update it before it first suspends.
    Affinity* affinity = nullptr;
    /// The Fetch handler stores its session id here; lives as long as the connection.
    std::int32_t* fetch_session_id = nullptr;
    /// The share sessions that the connection has opened; lives as long as the connection.
    std::vector<ShareSessionKey>* share_sessions = nullptr;
    /// The request's quota accounting; lives until the response is ready.
    RequestQuota* quota = nullptr;
    /// Points to the request's trace, which is empty if the request is not sampled; lives until the
    /// response is ready. Null if the connection is not traced at all.
    std::unique_ptr<RequestTrace>* trace = nullptr;
    /// Lives as long as the connection. Null for requests forwarded by another node.
    ClientSoftware* software = nullptr;
};

/// The encoded response.
struct Response {
    std::vector<port::OutPart> parts;
    /// If not empty, no response is possible: the connection is closed and this reason is logged.
    std::string broken;
    /// Close the connection after writing this response.
    bool is_last = false;
    /// Switch the connection to SQL after writing this response.
    bool begins_sql = false;
    /// If set, it is released on the connection's core once the response is written.
    std::shared_ptr<void> memory = {};

    [[nodiscard]] std::size_t size_bytes() const;
};

[[nodiscard]] Response broken_request(std::string why);

}  // namespace dlog::kafka
