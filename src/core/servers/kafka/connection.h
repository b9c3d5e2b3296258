/// One Kafka client connection. It reads requests, dispatches them, and writes the responses in
/// request order.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/connection_limits.h"
#include "kafka/authentication.h"
#include "kafka/client_throttle.h"
#include "kafka/core_affinity.h"
#include "kafka/fetch_session.h"
#include "kafka/frame_reader.h"
#include "kafka/request.h"
#include "node/listener.h"
#include "node/metrics.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::kafka {

class ClientConnection;
class Gateway;
class Tracer;

/// The handle for responding to one pipelined request. Call `send` exactly once, on the
/// connection's core.
class ReplyTo {
  public:
    ReplyTo(ClientConnection& connection, std::uint64_t sequence, std::size_t request_bytes,
            port::Gate& gate)
        : connection_(&connection),
          sequence_(sequence),
          request_bytes_(request_bytes),
          hold_(gate.enter()) {}
    ReplyTo(ReplyTo&&) = default;

    void send(Response response);
    /// Counts the request against the core's request memory until `send`.
    void charge_memory();
    /// May be called on any core before `send`.
    [[nodiscard]] bool is_disconnected() const;

  private:
    ClientConnection* connection_;
    std::uint64_t sequence_;
    std::size_t request_bytes_;
    port::Gate::Hold hold_;
    std::optional<guard::MemoryBudget::Hold> memory_;
};

/// A connection and its state while it is passed to a core, from the listener or from another core.
struct Arrival {
    port::ConnectionPtr connection;
    Buffer unread;                  ///< Received but not yet handled.
    FetchSessionPtr fetch_session;  ///< May be null.
    std::vector<ShareSessionKey> share_sessions = {};
    guard::Admission admission;
    const node::Listener* listener = nullptr;  ///< the listener that accepted it
    access::Caller caller;
    /// Empty if the client did not have to authenticate.
    std::optional<Session> session;
    /// No third party can read the connection, because it is encrypted or local.
    bool is_private = false;
    ClientSoftware software = {};
};

/// Belongs to the core that runs it. Requests are handled in order. Produce requests are pipelined:
/// the next request is read once a Produce has reached its partitions, up to the configured
/// requests and bytes in flight. Any other request waits for their responses.
///
/// The connection times out if it is idle, if the client does not read its responses, or if a
/// request frame stalls or arrives slowly while other requests wait for its memory. A client over
/// its quota gets its response immediately and is then muted (KIP-219). If the client's partitions
/// are on another core, the connection moves there between two requests.
class ClientConnection {
  public:
    ClientConnection(Gateway& gateway, Arrival arrival);
    ClientConnection(const ClientConnection&) = delete;
    ClientConnection& operator=(const ClientConnection&) = delete;
    ~ClientConnection();

    /// Serves requests until either side closes, or returns the core that the connection should
    /// move to. No operation of this connection is pending afterwards.
    [[nodiscard]] port::Task<std::optional<CoreId>> run();
    /// Whether `run` ended because the client switched to SQL.
    [[nodiscard]] bool begins_sql() const { return begins_sql_; }
    /// Releases the connection for the core that `run` returned, or for SQL.
    [[nodiscard]] Arrival depart();
    [[nodiscard]] std::vector<ShareSessionKey> take_share_sessions() {
        return std::move(share_sessions_);
    }
    /// Makes `run` return promptly.
    void close();
    /// False for an internal client, which would only reconnect. `may` denies its requests.
    [[nodiscard]] bool has_deleted_user() const;
    [[nodiscard]] std::string_view peer() const { return connection_->peer(); }

  private:
    friend class ReplyTo;

    struct Slot {
        Response response;
        bool is_ready = false;
        RequestQuota quota;
        node::LatencyHistogram* latencies = nullptr;
        Instant received;
        std::unique_ptr<RequestTrace> trace;
    };

    /// A periodic timer that closes the connection if it makes no progress.
    class Watchdog final : public port::Timer {
      public:
        explicit Watchdog(ClientConnection& owner) : owner_(owner) {}
        void fired() override { owner_.look_after(); }

      private:
        ClientConnection& owner_;
    };

    /// Suspends the writer until a response is ready or the connection closes.
    struct WriterIdle {
        ClientConnection& owner;
        [[nodiscard]] bool await_ready() const {
            return owner.has_ready_response() || owner.is_closing_;
        }
        void await_suspend(std::coroutine_handle<> handle) const { owner.writer_ = handle; }
        void await_resume() const {}
    };

    [[nodiscard]] port::Task<void> serve();
    [[nodiscard]] port::Task<bool> prepare_to_move();
    [[nodiscard]] port::Task<bool> serve_one(Request request);
    [[nodiscard]] port::Task<bool> may_go_on();
    [[nodiscard]] port::Task<void> wait_while_muted();
    void begin_pipelined(Request request, RequestQuota begun);
    [[nodiscard]] port::Task<void> write_responses();
    [[nodiscard]] std::optional<Request> parse(Frame frame);
    void log_end(FrameEnd end);
    void close_because(std::string_view why, const Request* request);

    [[nodiscard]] std::uint64_t reserve_slot(Request& request);
    void fill_slot(std::uint64_t sequence, Response response);
    [[nodiscard]] bool has_ready_response() const {
        return !slots_.empty() && slots_.front().is_ready;
    }
    [[nodiscard]] bool has_window() const;
    [[nodiscard]] std::vector<port::OutPart> take_output();
    void finish_traces(bool is_sent);
    void wake_writer(bool at_once);
    void watch_again();
    void look_after();
    [[nodiscard]] std::string_view timeout_reason() const;

    Gateway& gateway_;
    node::Core& core_;
    guard::Admission admission_;
    const node::Listener* const listener_;
    access::Caller caller_;
    const bool is_private_;
    std::optional<Member> member_;
    port::ConnectionPtr connection_;
    FrameReader reader_;
    Affinity affinity_;
    std::int32_t fetch_session_id_ = 0;
    std::vector<ShareSessionKey> share_sessions_;
    ClientSoftware software_;
    std::optional<CoreId> next_home_;
    std::deque<Slot> slots_;
    std::uint64_t first_sequence_ = 0;  // the sequence number of slots_.front()
    std::size_t produce_in_flight_ = 0;
    std::size_t produce_bytes_in_flight_ = 0;
    /// The requests in flight that have called `charge_memory`.
    std::size_t charged_in_flight_ = 0;
    port::Gate gate_;
    /// Signalled when a response was filled in or written, and at the close.
    port::Notifier changed_;
    std::coroutine_handle<> writer_;
    std::atomic<bool> is_closing_ = false;
    /// The connection closes after the response that is being sent.
    bool is_ending_ = false;
    bool begins_sql_ = false;
    std::shared_ptr<void> writing_;  ///< the `Response::memory` of the write in progress
    bool is_writing_ = false;

    /// Null if self-monitoring is off, and for internal clients.
    Tracer* const tracer_;
    /// The traces of the responses whose last bytes are being written.
    std::vector<std::unique_ptr<RequestTrace>> leaving_;

    ClientThrottle throttle_;
    /// No request starts before this time. Zero unless the client is throttled.
    Instant muted_until_;

    Watchdog watchdog_;
    Duration watch_period_;
    std::uint64_t watched_moves_ = 0;
    std::uint64_t moves_ = 0;  // progress counter: requests begun plus writes finished
    Duration unmoved_;
    Duration frame_time_;  ///< time since a large frame began to arrive
};

}  // namespace dlog::kafka
