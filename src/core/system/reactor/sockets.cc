#include "reactor/sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "base/assert.h"

namespace dlog::reactor {

using port::NetError;

namespace {

constexpr int kBacklog = 1024;
constexpr int kKeepaliveIdleSeconds = 60;
constexpr int kKeepaliveIntervalSeconds = 10;
constexpr int kKeepaliveProbes = 6;

constexpr std::string_view kLocal = "unix:";

/// Returns no address, and sets errno, if the directory does not exist.
std::vector<SocketAddress> resolve_local(std::string path) {
    SocketAddress address;
    auto& local = reinterpret_cast<sockaddr_un&>(address.storage);
    if (path.size() >= sizeof(local.sun_path)) {
        // sun_path holds only 107 bytes (unix(7)), so address the directory by a descriptor.
        const std::size_t slash = path.rfind('/');
        const std::string dir = slash == std::string::npos ? "." : path.substr(0, slash + 1);
        const int fd = ::open(dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0) return {};
        address.dir = std::shared_ptr<const void>(nullptr, [fd](const void*) { ::close(fd); });
        path = "/proc/self/fd/" + std::to_string(fd) + "/" + path.substr(slash + 1);
        if (path.size() >= sizeof(local.sun_path)) return {};
    }
    local.sun_family = AF_UNIX;
    std::memcpy(local.sun_path, path.c_str(), path.size() + 1);
    address.length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + 1);
    return {std::move(address)};
}

/// Removes a stale socket left by an earlier process, but never another type of file.
void prepare_local(int fd, const SocketAddress& address) {
    const auto& local = reinterpret_cast<const sockaddr_un&>(address.storage);
    struct stat status{};
    const bool is_socket = ::lstat(local.sun_path, &status) == 0 && S_ISSOCK(status.st_mode);
    if (is_socket) (void)::unlink(local.sun_path);
    // `bind` creates the file with the socket's mode, so others can never access it.
    (void)::fchmod(fd, S_IRUSR | S_IWUSR);
}

void set_option(int fd, int level, int name, int value) {
    // Ignore failures, which only lose an optimization.
    (void)::setsockopt(fd, level, name, &value, sizeof(value));
}

}  // namespace

port::Endpoint SocketAddress::endpoint() const {
    if (storage.ss_family == AF_UNIX) return {.host = std::string(kLocal)};
    std::array<char, NI_MAXHOST> host{};
    std::array<char, NI_MAXSERV> service{};
    const int status = ::getnameinfo(get(), length, host.data(), host.size(), service.data(),
                                     service.size(), NI_NUMERICHOST | NI_NUMERICSERV);
    if (status != 0) return {};
    return {.host = host.data(), .port = static_cast<std::uint16_t>(std::atoi(service.data()))};
}

NetError net_error_of(int errno_value) {
    switch (errno_value) {
        case ECONNREFUSED:
            return NetError::kRefused;
        case EHOSTUNREACH:
        case ENETUNREACH:
        case ENETDOWN:
        case EADDRNOTAVAIL:
        case EAFNOSUPPORT:
            return NetError::kUnreachable;
        case EADDRINUSE:
            return NetError::kAddressInUse;
        case EMFILE:
        case ENFILE:
            return NetError::kTooManyFiles;
        case EACCES:
        case EPERM:
            return NetError::kDenied;
        case ETIMEDOUT:
            return NetError::kTimedOut;
        default:
            return NetError::kReset;
    }
}

std::string local_path(const port::Endpoint& endpoint) {
    return endpoint.host.starts_with(kLocal) ? endpoint.host.substr(kLocal.size()) : std::string();
}

std::vector<SocketAddress> resolve(const port::Endpoint& endpoint, Resolve how) {
    if (const std::string path = local_path(endpoint); !path.empty()) return resolve_local(path);
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICSERV | (how == Resolve::kNumericOnly ? AI_NUMERICHOST : 0);
    addrinfo* found = nullptr;
    const std::string service = std::to_string(endpoint.port);
    if (::getaddrinfo(endpoint.host.c_str(), service.c_str(), &hints, &found) != 0) return {};
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, &::freeaddrinfo);
    std::vector<SocketAddress> addresses;
    for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
        SocketAddress& address = addresses.emplace_back();
        DLOG_ASSERT(entry->ai_addrlen <= sizeof(address.storage), entry->ai_addrlen);
        std::memcpy(&address.storage, entry->ai_addr, entry->ai_addrlen);
        address.length = entry->ai_addrlen;
    }
    return addresses;
}

void set_stream_options(int fd) {
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    // Requests and heartbeats are too few for fast retransmit. With exponential backoff, five
    // losses in a row would pause them for over six seconds.
    set_option(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, 1);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, kKeepaliveIdleSeconds);
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepaliveIntervalSeconds);
    set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, kKeepaliveProbes);
}

int open_listening_socket(const SocketAddress& address) {
    const int fd =
        ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    // Accepted connections inherit these options, which saves system calls. SO_REUSEPORT is not
    // set, so a second node started on the same port by mistake fails.
    if (address.storage.ss_family == AF_UNIX) {
        prepare_local(fd, address);
    } else {
        set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
        set_stream_options(fd);
    }
    if (::bind(fd, address.get(), address.length) != 0 || ::listen(fd, kBacklog) != 0) {
        const int error = errno;
        ::close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

std::uint16_t local_port(int fd) {
    SocketAddress address;
    address.length = sizeof(address.storage);
    if (::getsockname(fd, address.get(), &address.length) != 0) return 0;
    return address.endpoint().port;
}

}  // namespace dlog::reactor
