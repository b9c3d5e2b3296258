/// HTTP/2 (RFC 9113) on one connection. nghttp2 reads and writes its frames.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "http/incoming.h"
#include "http/server.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::http {

/// The requests of one connection that are under way at once. One that its client has cancelled
/// counts until its handler is done.
inline constexpr std::uint32_t kStreamsMax = 8;
/// Longer than HTTP/1.1's, since gRPC's clients keep a connection for calls that come once a
/// minute.
inline constexpr Duration kHttp2IdleMost = seconds(300);

/// Serves the connection until it ends. `incoming` has the client's first bytes. Each request gets
/// a handler from `handler->for_stream()`, whose answers have no `stream`. A request has the limits
/// of `Server`, and until it is accepted, its client can send only 64 KiB of its body.
[[nodiscard]] port::Task<void> serve_http2(const port::Ports* ports, port::Connection* connection,
                                           Incoming* incoming, Handler* handler);

}  // namespace dlog::http
