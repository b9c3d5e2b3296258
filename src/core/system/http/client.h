/// An HTTP/1.1 client that reuses connections.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "http/body_decoder.h"
#include "http/url.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/task.h"

namespace dlog::http {

using Fields = std::vector<std::pair<std::string, std::string>>;

struct Reply {
    int status = 0;
    std::string reason;  ///< The rest of the status line, with its leading space.
    Fields headers;      ///< Names are lowercase.
    std::string body;

    /// The value of the first header of this name; empty if there is none.
    [[nodiscard]] std::string_view header(std::string_view name) const;
};

/// Parses one response incrementally (RFC 9112 §6.3), without I/O. Errors are user-facing.
class ReplyReader {
  public:
    /// The response to HEAD has no body, whatever its headers say.
    ReplyReader(bool is_for_head, std::size_t body_bytes_max)
        : is_for_head_(is_for_head), body_bytes_max_(body_bytes_max) {}

    /// Consumes the next bytes. Empty input means that the server has closed the connection.
    [[nodiscard]] std::expected<void, std::string> feed(std::string_view bytes);
    [[nodiscard]] bool is_done() const { return is_done_; }
    /// True if the connection may carry another request.
    [[nodiscard]] bool keeps_alive() const { return keeps_alive_; }
    [[nodiscard]] Reply take();

  private:
    [[nodiscard]] std::expected<void, std::string> read_head(const std::string& head);
    [[nodiscard]] std::expected<void, std::string> feed_body(std::string_view bytes);

    const bool is_for_head_;
    const std::size_t body_bytes_max_;
    std::string unread_;
    std::size_t head_bytes_ = 0;  ///< Includes interim (1xx) responses.
    Reply reply_;
    std::optional<BodyDecoder> body_;  ///< Not set if the body ends with the connection.
    bool keeps_alive_ = false;
    bool is_done_ = false;
};

struct Call {
    port::Endpoint endpoint;
    std::string method;
    std::string target;  ///< The path and the query, encoded.
    Fields headers;      ///< Must include Host, but not Content-Length.
    Buffer body;
    std::size_t reply_bytes_max = 0;
    /// Ends the call after the response head, without reading the body.
    bool skips_body = false;
    /// Limits the whole call, including the time to connect.
    std::optional<Duration> timeout = {};
    /// The call fails as soon as this signal is raised. It must outlive the call.
    port::StopSignal* stopping = nullptr;
};

/// A call that does not reuse its connection and accepts a response body of up to 8 MiB.
[[nodiscard]] Call single_call(std::string method, const Url& url, Duration timeout);

struct CallFailure {
    port::NetError error = port::NetError::kReset;
    std::string text;
};

/// Belongs to one core, and must outlive its calls. Each in-flight call has its own connection.
class Client {
  public:
    /// The connect timeout of a call without a timeout of its own.
    static constexpr Duration kConnectMax = seconds(10);
    /// A call fails if no bytes are transferred for this long.
    static constexpr Duration kSilenceMax = seconds(60);
    /// Servers close idle connections after 5 s or more.
    static constexpr Duration kIdleMax = seconds(4);

    /// Connects through `net`, which may add TLS, or through `ports.net` if `net` is null.
    Client(const port::Ports& ports, std::shared_ptr<port::Net> net)
        : ports_(ports), net_(std::move(net)) {}

    /// Sends the request once. After a failure the server may or may not have acted on it.
    [[nodiscard]] port::Task<std::expected<Reply, CallFailure>> send(Call call);

  private:
    struct Idle {
        port::Endpoint endpoint;
        port::ConnectionPtr connection;
        Instant since;
    };
    [[nodiscard]] port::Task<port::NetResult<port::ConnectionPtr>> connect(const Call* call);

    const port::Ports ports_;
    const std::shared_ptr<port::Net> net_;
    std::vector<Idle> idle_;
};

/// Sends one call with a temporary client. The error begins with the URL.
[[nodiscard]] port::Task<std::expected<Reply, std::string>> fetch(port::Ports ports,
                                                                  std::shared_ptr<port::Net> net,
                                                                  Call call);

/// Fetches the body of a URL. Any status other than 200 is an error. For https, `net` must encrypt.
[[nodiscard]] port::Task<std::expected<std::string, std::string>> get_body(
    port::Ports ports, std::shared_ptr<port::Net> net, Url url, Duration timeout);

}  // namespace dlog::http
