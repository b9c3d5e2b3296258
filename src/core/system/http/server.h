/// Serves HTTP on connections that the caller has accepted.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/time.h"
#include "http/incoming.h"
#include "http/request_head.h"
#include "http/response.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::http {

struct Request {
    RequestHead head;
    std::string body;
    std::string peer;
    /// Raised if the client disconnects before it has received the whole response.
    std::shared_ptr<port::StopSignal> gone = {};
};

/// Handles the requests of one connection sequentially.
class Handler {
  public:
    virtual ~Handler() = default;
    /// Called after the request head arrives and before the body is read. Returns a response to
    /// reject the request, or nullopt to admit it. The default rejects browsers, because any web
    /// page can make one send requests to the addresses of its network.
    [[nodiscard]] virtual port::Task<std::optional<Response>> reject(const RequestHead* head);
    /// A HEAD request is passed as GET, and the server omits the response body.
    [[nodiscard]] virtual port::Task<Response> answer(Request request) = 0;
    /// The maximum size of the request body. 0 for paths that take no body.
    [[nodiscard]] virtual std::size_t body_bytes_max(const RequestHead& /*head*/) const {
        return 0;
    }
    /// Whether the client may use HTTP/2, which requires prior knowledge (RFC 9113 §3.3).
    [[nodiscard]] virtual bool speaks_http2() const { return false; }
    /// Returns a handler for one HTTP/2 request. This handler outlives the returned one.
    [[nodiscard]] virtual std::unique_ptr<Handler> for_stream() { return nullptr; }
};

/// Belongs to one core. A request head must arrive within kTimeout of its first byte (or of the
/// accept), and each MiB of the body within another kTimeout. Idle connections close after
/// kIdleMax. Beyond kConnectionsMax connections, one is evicted from the address that has the most.
class Server {
  public:
    static constexpr std::size_t kHeadBytesMax = 16 << 10;
    static constexpr std::size_t kConnectionsMax = 1024;
    static constexpr Duration kTimeout = seconds(10);
    static constexpr Duration kIdleMax = seconds(60);

    explicit Server(const port::Ports& ports) : ports_(ports) {}
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Returns immediately, and serves the connection in the background until it closes.
    void serve(port::ConnectionPtr connection, std::unique_ptr<Handler> handler);
    /// Starts closing all connections, and rejects new ones.
    void close();
    /// Waits until all connections have finished. Call `close` first.
    [[nodiscard]] port::Task<void> drain();

  private:
    struct Client {
        port::ConnectionPtr connection;
        std::unique_ptr<Handler> handler;
        Incoming* incoming = nullptr;
    };
    /// Evicts a connection of the busiest address. Returns false if that address has at most one
    /// more connection than `host`.
    [[nodiscard]] bool make_room_for(const std::string& host);
    void forget(port::Connection* connection);
    /// `hold` is the first parameter so that it is destroyed last.
    port::Task<void> serve_all(port::Gate::Hold hold, Client client);
    /// Checks the first bytes for the HTTP/2 preface, if the handler allows HTTP/2.
    [[nodiscard]] port::Task<bool> begins_http2(Client* client);
    /// Serves one request. Returns false if the connection cannot be reused.
    [[nodiscard]] port::Task<bool> serve_one(Client* client);
    /// Waits for the first byte of the next request.
    [[nodiscard]] port::Task<bool> await_request(Client* client);
    [[nodiscard]] port::Task<std::expected<RequestHead, StatusCode>> read_head(Client* client);
    [[nodiscard]] port::Task<std::expected<std::string, StatusCode>> read_body(
        Client* client, const RequestHead* head);

    const port::Ports& ports_;
    port::Gate gate_;
    std::set<port::Connection*> connections_;
    /// The open connections, grouped by peer address. No set is empty.
    std::map<std::string, std::set<port::Connection*>> by_host_;
};

}  // namespace dlog::http
