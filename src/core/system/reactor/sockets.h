/// Helpers for socket addresses and socket options.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "port/net.h"

namespace dlog::reactor {

struct SocketAddress {
    sockaddr_storage storage{};
    socklen_t length = 0;
    /// Keeps open the directory through which a Unix socket with a long path is addressed.
    std::shared_ptr<const void> dir;

    [[nodiscard]] const sockaddr* get() const {
        return reinterpret_cast<const sockaddr*>(&storage);
    }
    [[nodiscard]] sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
    /// Returns the numeric host and port, or "unix:" for a Unix socket.
    [[nodiscard]] port::Endpoint endpoint() const;
};

/// Maps the errno value of a socket call to a NetError.
[[nodiscard]] port::NetError net_error_of(int errno_value);

enum class Resolve : std::uint8_t {
    kNumericOnly,  ///< Never blocks, and does not resolve host names.
    kNames,        ///< May block for seconds.
};
/// Returns the endpoint's addresses in the order to try. Empty if the host is unknown.
[[nodiscard]] std::vector<SocketAddress> resolve(const port::Endpoint& endpoint, Resolve how);

/// Sets TCP_NODELAY, and enables keepalive to detect a dead peer within about two minutes.
void set_stream_options(int fd);

/// Returns PATH for a "unix:PATH" endpoint, and an empty string otherwise.
[[nodiscard]] std::string local_path(const port::Endpoint& endpoint);

/// Returns a non-blocking listening socket, or -1 with errno set. A Unix socket replaces any stale
/// socket file, and only its owner can access it.
[[nodiscard]] int open_listening_socket(const SocketAddress& address);

/// The port that a socket is bound to.
[[nodiscard]] std::uint16_t local_port(int fd);

}  // namespace dlog::reactor
