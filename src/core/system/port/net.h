/// The Net port: stream connections.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::port {

enum class NetError : std::uint8_t {
    kClosed,  ///< This side closed it, or the node is stopping.
    kReset,   ///< The peer reset the connection, or the network dropped it.
    kRefused,
    kUnreachable,
    kUnknownHost,
    kAddressInUse,
    kTooManyFiles,
    kDenied,
    kTimedOut,
    kFile,  ///< A file range being sent could not be read.
};

[[nodiscard]] std::string_view net_error_name(NetError error);

template <class T>
using NetResult = std::expected<T, NetError>;

struct Endpoint {
    std::string host;  ///< A name or address. "0.0.0.0" means all, "unix:PATH" a Unix socket.
    std::uint16_t port = 0;

    bool operator==(const Endpoint&) const = default;
    [[nodiscard]] std::string text() const;
};

/// Parses "host:port", "[v6]:port" or ":port" (host "0.0.0.0"). Returns false if malformed.
[[nodiscard]] bool parse_endpoint(std::string_view text, Endpoint& endpoint);

/// Bytes [position, position + length) of a file, sent with zero-copy where possible.
struct FileRange {
    FilePtr file;
    std::uint64_t position = 0;
    std::uint64_t length = 0;
};

/// One segment of a write to a connection.
using OutPart = std::variant<Buffer, FileRange>;
[[nodiscard]] std::size_t size_of(const OutPart& part);

/// Returns a buffer unchanged, or reads a file range. Fails with kIo if the file is too short.
Task<DiskResult<Buffer>> load(Disk& disk, OutPart part);

/// A byte stream. At most one read and one write may be pending at a time. `close` fails pending
/// operations with kClosed. The destructor closes the stream, and requires that none is pending.
class Connection {
  public:
    virtual ~Connection() = default;
    /// Reads at least one byte into `into`; 0 means that the peer has finished sending.
    virtual Task<NetResult<std::size_t>> read(MutableBytes into) = 0;
    /// Sends all parts in order. Returns when the kernel has accepted the last byte.
    virtual Task<NetResult<void>> write(std::vector<OutPart> parts) = 0;
    virtual void close() = 0;
    /// Detaches the connection from its core. No operation may be pending. Afterwards it must be
    /// destroyed or adopted by another core of the node.
    virtual void leave() = 0;
    /// The peer's address, such as "127.0.0.1:40312".
    [[nodiscard]] virtual const std::string& peer() const = 0;
};
using ConnectionPtr = std::unique_ptr<Connection>;

class Listener {
  public:
    virtual ~Listener() = default;
    virtual Task<NetResult<ConnectionPtr>> accept() = 0;
    /// The bound address, with the assigned port if port 0 was requested.
    [[nodiscard]] virtual Endpoint endpoint() const = 0;
    /// A pending accept fails with kClosed.
    virtual void close() = 0;
};
using ListenerPtr = std::unique_ptr<Listener>;

class Net {
  public:
    virtual ~Net() = default;
    /// Several cores of a node may listen on the same endpoint. Each new connection is delivered to
    /// one of them.
    virtual Task<NetResult<ListenerPtr>> listen(Endpoint endpoint) = 0;
    virtual Task<NetResult<ConnectionPtr>> connect(Endpoint endpoint) = 0;
    /// Attaches a connection that was detached from another core of this node. Returns false if it
    /// has been closed or this core cannot take it; the caller must then destroy it.
    [[nodiscard]] virtual bool adopt(Connection& connection) = 0;
};

/// Reads exactly into.size() bytes. Returns false at end of stream before the first byte, and fails
/// with kReset at end of stream after it.
Task<NetResult<bool>> read_exactly(Connection& connection, MutableBytes into);

}  // namespace dlog::port
