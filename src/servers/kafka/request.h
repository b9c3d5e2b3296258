/// A request on its way to its handler, and the response on its way back.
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

/// One request with the frame that its views point into. Its core is that of the connection.
struct Request {
    node::Core* core = nullptr;
    Gateway* gateway = nullptr;
    const ApiEntry* api = nullptr;
    std::int16_t version = 0;
    std::int32_t correlation_id = 0;
    std::string_view client_id;
    /// The peer's address; lives as long as the connection.
    std::string_view peer;
    /// The listener that the client came in by; null for requests that another node passes on.
    const node::Listener* listener = nullptr;
    /// The caller; lives as long as the connection.
    const access::Caller* caller = nullptr;
    /// The audit trail of a request that changes something; null for others.
    Trail* trail = nullptr;
    /// The session of a client that has signed in; null for others.
    Member* member = nullptr;
    ByteView body;
    Frame frame;
    /// When its last byte was there.
    Instant received;
    /// The connection's affinity, for the handler to fill in before it first waits.
    Affinity* affinity = nullptr;
    /// Where the handler of a Fetch leaves the id of its session; lives as long as the connection.
    std::int32_t* fetch_session_id = nullptr;
    /// The quotas' verdict on this request; lives until it is answered.
    RequestQuota* quota = nullptr;
    /// The place of its trace, which is empty if the request is not measured; lives until it is
    /// answered. Null if the connection is not traced at all.
    std::unique_ptr<RequestTrace>* trace = nullptr;
};

/// The bytes that are written back.
struct Response {
    std::vector<port::OutPart> parts;
    /// Why the request cannot be answered at all: the connection is closed with this in its log
    /// line.
    std::string broken;
    /// The connection ends when it is written.
    bool is_last = false;
    /// The connection speaks SQL when it is written.
    bool begins_sql = false;

    [[nodiscard]] std::size_t size_bytes() const;
};

[[nodiscard]] Response broken_request(std::string why);

}  // namespace dlog::kafka
