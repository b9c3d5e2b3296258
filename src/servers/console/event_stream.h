/// An answer that goes on: server-sent events (the HTML standard, §9.2).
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

/// The streams of a node. They are far fewer than its HTTP port has connections, and one user
/// cannot take them all. Belongs to core 0.
class OpenStreams {
  public:
    static constexpr std::size_t kMax = 200;
    static constexpr std::size_t kOfUserMax = 100;

    /// Counts one stream while it lives.
    using Place = std::shared_ptr<void>;
    /// Returns null if there are too many. The place must not outlive this object.
    [[nodiscard]] Place enter(const std::string& user);
    [[nodiscard]] static http::Response refusal();

  private:
    std::size_t count_ = 0;
    std::map<std::string, std::size_t> by_user_;
};

/// Makes its next event only when the client has taken the last, so a slow client takes no more
/// memory than that. It ends with the client, the node, or after kLifetime.
class EventStream : public http::BodySource {
  public:
    /// A client that connects again has to show again who it is.
    static constexpr Duration kLifetime = seconds(600);

    [[nodiscard]] static http::Response respond(std::unique_ptr<EventStream> stream);
    [[nodiscard]] port::Task<std::optional<Buffer>> next() final;

  protected:
    EventStream(node::Core& core, OpenStreams::Place place, std::shared_ptr<port::StopSignal> gone);

    /// Sends any number of events. Returns when it is to be called again, or nothing at the end.
    /// The node serves, and `Core::work` is held.
    [[nodiscard]] virtual port::Task<std::optional<Instant>> produce() = 0;

    /// The JSON is one line.
    void send(std::string_view json);
    /// For an event in pieces, some of which other streams send too: `begin_event`, its JSON, and
    /// `end_event`.
    void begin_event(std::string_view json);
    void add(Buffer json) { pieces_.push_back(std::move(json)); }
    void end_event(std::string_view json);

    [[nodiscard]] node::Core& core() const { return core_; }
    /// Raised if the client has gone, or the node stops.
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
