/// Streaming responses using server-sent events (the HTML standard, §9.2).
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/time.h"
#include "http/response.h"
#include "node/core.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "web/user_client.h"

namespace dlog::console {

/// Limits a node's open streams to far fewer than its HTTP connection limit, and keeps one user
/// from taking them all. Used only on core 0.
class OpenStreams {
  public:
    static constexpr std::size_t kMax = 200;
    static constexpr std::size_t kPerUserMax = 100;

    /// A handle that occupies one stream slot until it is destroyed.
    using Place = std::shared_ptr<void>;
    /// Returns null if a limit is reached. The handle must not outlive this object.
    [[nodiscard]] Place enter(const std::string& user);
    [[nodiscard]] static http::Response rejection();

  private:
    std::size_t count_ = 0;
    std::map<std::string, std::size_t> by_user_;
};

/// Produces the next event only after the client has consumed the previous one, which bounds the
/// memory for a slow client. It ends on client disconnect, node shutdown, or after kLifetime.
class EventStream : public http::BodySource {
  public:
    /// The lifetime is limited so that the client must reconnect and authenticate again.
    static constexpr Duration kLifetime = seconds(600);

    [[nodiscard]] static http::Response respond(std::unique_ptr<EventStream> stream);
    [[nodiscard]] port::Task<std::optional<Buffer>> next() final;

  protected:
    EventStream(node::Core& core, OpenStreams::Place place, std::shared_ptr<port::StopSignal> gone);

    /// Sends any number of events. Returns the time of the next call, or nothing to end the stream.
    /// Called while the node is serving, with `Core::work` held.
    [[nodiscard]] virtual port::Task<std::optional<Instant>> produce() = 0;

    /// `json` must be a single line.
    void send(std::string_view json);
    /// Sends an event in pieces, which may be shared with other streams: call `begin_event`, then
    /// `add` for each piece, then `end_event`.
    void begin_event(std::string_view json);
    void add(Buffer json) { pieces_.push_back(std::move(json)); }
    void end_event(std::string_view json);

    [[nodiscard]] node::Core& core() const { return core_; }
    /// Raised when the client disconnects or the node stops.
    [[nodiscard]] port::StopSignal& gone() const { return *gone_; }

  private:
    void add_text(const std::string& text) { add(Buffer::copy_of(as_bytes(text))); }

    node::Core& core_;
    const OpenStreams::Place place_;
    const std::shared_ptr<port::StopSignal> gone_;
    const web::OnSignal on_stop_;
    const Instant end_;
    std::optional<Instant> due_;
    std::deque<Buffer> pieces_;
};

}  // namespace dlog::console
