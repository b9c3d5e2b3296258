/// One client's session in the engine.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "backend/conversation.h"
#include "base/buffer.h"
#include "contract/engine.h"
#include "remote/frame_stream.h"
#include "remote/node_link.h"
#include "remote/node_pages.h"
#include "remote/remote_log.h"
#include "remote/remote_node.h"
#include "runner/query_threads.h"
#include "runner/socket_handoff.h"
#include "runner/ticker.h"
#include "wire/frames.h"

namespace dlog::runner {

/// A statement that runs longer than this returns the client's socket to the node, because relaying
/// the response then adds negligible overhead.
inline constexpr std::chrono::milliseconds kShortMax(10);

/// The sessions of one core share these objects, which outlive the sessions and their jobs.
struct SessionHome {
    std::size_t core;
    remote::FrameStream& clients;
    remote::NodeLink& log;
    remote::NodePages pages;
    contract::Engine& engine;
    QueryThreads& threads;
    Ticker& ticker;
    const backend::HttpHandlers& http;
};

/// Called by the thread that serves its core. Statements run on `threads`, one at a time. Those
/// threads also poll a handed-off socket, so the thread that reads a statement runs it.
///
/// A handed-off socket is used only for the fast path: complete input messages, and responses that
/// can be written without blocking. In all other cases the session returns the socket to the node,
/// which enforces timeouts, detects disconnects and waits for slow clients.
class ServedSession : public std::enable_shared_from_this<ServedSession> {
  public:
    ServedSession(const SessionHome& home, std::int64_t number, std::string user,
                  wire::SessionKind kind);

    /// Starts producing the next response chunk, which is sent to the node.
    void advance(std::int64_t topics_version, Buffer input);
    /// Like `advance`, but responds directly to the client, or to the node if `client` is null.
    void advance_with(std::unique_ptr<HandedOffSocket> client, std::int64_t topics_version,
                      Buffer input);
    /// Like `advance`, but the chunk is the session's saved state.
    void save();
    /// Returns a handed-off socket to the node.
    void recall();
    void interrupt(wire::Interrupt reason);
    void close();
    [[nodiscard]] contract::Activity activity() { return node_->activity(); }

  private:
    using Clock = std::chrono::steady_clock;

    /// Called when the handed-off socket is readable.
    void read_client();
    /// Returns the socket to the node if a response chunk takes too long. Returns true if another
    /// check is needed.
    [[nodiscard]] bool check_time();

    // The following methods require the lock.
    void start(std::int64_t topics_version, Buffer input);
    /// Returns true if the whole response was sent. Otherwise `answer` holds the remainder.
    [[nodiscard]] bool answer_client(wire::Response& answer);
    /// Schedules `read_client` for the client's next input. Releases the lock.
    void await_client(std::unique_lock<std::mutex>& lock);
    void give_back(Buffer unread = {});

    /// Runs on a query thread.
    void run(std::int64_t topics_version, Buffer input);

    const SessionHome& home_;
    const std::int64_t number_;
    const std::string user_;
    const std::string queue_;  ///< the scheduling key in `threads`
    const std::shared_ptr<remote::RemoteNode> node_;
    const std::shared_ptr<remote::RemoteLog> log_;

    std::mutex mutex_;
    std::unique_ptr<contract::Session> session_;  ///< opened with the first statement
    const std::unique_ptr<backend::Conversation> conversation_;
    std::shared_ptr<HandedOffSocket> client_;  ///< `await_client` briefly shares ownership
    bool is_answering_ = false;                ///< A response chunk is pending.
    bool is_running_ = false;                  ///< A thread is producing that chunk.
    bool is_timed_ = false;                    ///< The ticker calls `check_time`.
    Clock::time_point began_at_;
    Duration statement_timeout_;
    int ignored_interrupts_ = 0;
    bool is_overdue_ = false;  ///< The running statement has given up its place in the pool.
};

}  // namespace dlog::runner
