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
#include "runner/socket_handoff.h"
#include "runner/query_threads.h"
#include "runner/ticker.h"
#include "wire/frames.h"

namespace dlog::runner {

/// Beside a statement that takes so long, the way through the node costs nothing.
inline constexpr std::chrono::milliseconds kShortMost(10);

/// The sessions of one core share these objects, which outlive the sessions and their jobs.
struct SessionHome {
    std::size_t core;
    remote::FrameStream& clients;
    remote::NodeLink& log;
    remote::NodePages pages;
    contract::Engine& engine;
    QueryThreads& threads;
    Ticker& ticker;
    backend::Apis& apis;
};

/// The thread that serves its core calls it. Statements run on `threads`, one at a time. These
/// also wait for a lent connection, so the thread that reads a statement runs it.
///
/// With the client's connection it takes only the short way: whole messages in, answers that the
/// socket takes at once. For all else it gives the connection back. The node then keeps the time,
/// notices a client that goes, and waits for one that is slow.
class ServedSession : public std::enable_shared_from_this<ServedSession> {
  public:
    ServedSession(const SessionHome& home, std::int64_t number, std::string user,
                  wire::SessionKind kind);

    /// Begins the next piece of the answer, which goes to the node.
    void advance(std::int64_t topics_version, Buffer input);
    /// Like `advance`, but the answer goes to the client. Without a connection it goes to the node.
    void advance_with(std::unique_ptr<LentConnection> client, std::int64_t topics_version,
                      Buffer input);
    /// Gives the connection back, if it is lent.
    void recall();
    void interrupt(wire::Interrupt reason);
    void close();
    [[nodiscard]] contract::Activity activity() { return node_->activity(); }

  private:
    using Clock = std::chrono::steady_clock;

    /// The lent connection is readable.
    void read_client();
    /// Gives the connection back if one piece takes long. Returns true while that may still happen.
    [[nodiscard]] bool check_time();

    // These need the lock.
    void start(std::int64_t topics_version, Buffer input);
    /// Returns true if the client has got all of the answer. Else `answer` is what is left.
    [[nodiscard]] bool answer_client(wire::Answer& answer);
    /// Has `read_client` called when the client sends more. Releases the lock.
    void await_client(std::unique_lock<std::mutex>& lock);
    void give_back(Buffer unread = {});

    /// On a thread for statements.
    void run(std::int64_t topics_version, Buffer input);

    const SessionHome& home_;
    const std::int64_t number_;
    const std::string user_;
    const std::string queue_;  ///< the name by which it takes turns for `threads`
    const std::shared_ptr<remote::RemoteNode> node_;
    const std::shared_ptr<remote::RemoteLog> log_;

    std::mutex mutex_;
    std::unique_ptr<contract::Session> session_;  ///< opened with the first statement
    const std::unique_ptr<backend::Conversation> conversation_;
    std::shared_ptr<LentConnection> client_;  ///< `await_client` holds it for a moment too
    bool is_answering_ = false;               ///< A piece is owed.
    bool is_running_ = false;                 ///< That piece has a thread.
    bool is_timed_ = false;                   ///< The ticker calls `check_time`.
    Clock::time_point began_at_;
    Duration statement_timeout_;
};

}  // namespace dlog::runner
