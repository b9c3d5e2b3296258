/// Serves HTTP/2 (RFC 9113) on one connection, using nghttp2 for framing.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "http/incoming.h"
#include "http/server.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::http {

/// The maximum number of concurrent requests per connection. A cancelled request counts until its
/// handler finishes.
inline constexpr std::uint32_t kStreamsMax = 8;
/// Longer than the HTTP/1.1 idle timeout, because gRPC clients reuse a connection for calls made
/// once a minute.
inline constexpr Duration kHttp2IdleMax = seconds(300);

/// Serves the connection until it closes. `incoming` holds the client's first bytes. Each request
/// gets a handler from `handler->for_stream()`, whose responses must not set `stream`. The limits
/// of `Server` apply, and a client can send only 64 KiB of a body until its request is admitted.
[[nodiscard]] port::Task<void> serve_http2(const port::Ports* ports, port::Connection* connection,
                                           Incoming* incoming, Handler* handler);

}  // namespace dlog::http
