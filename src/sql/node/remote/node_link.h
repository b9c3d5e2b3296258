/// A request/response channel to one core of the node.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "contract/error.h"
#include "remote/frame_stream.h"
#include "remote/record_batches.h"
#include "wire/ipc/frame.h"

namespace dlog::remote {

/// Lets the session's host run other statements while one waits.
struct WaitHooks {
    /// Returns false if too many statements are waiting.
    std::function<bool()> begin;
    std::function<void()> end;
    /// Called after each response to a lock request, whose last holder may have run DDL. Optional.
    std::function<void()> refresh_topics = {};
};

/// While it exists, this thread reports its waits for slow responses to `hooks`, which must outlive
/// it. Otherwise a few statements on a partition without a leader would stop all others.
class SlowResponses {
  public:
    static constexpr std::chrono::milliseconds kSlow{500};

    explicit SlowResponses(const WaitHooks& hooks);
    SlowResponses(const SlowResponses&) = delete;
    SlowResponses& operator=(const SlowResponses&) = delete;
    ~SlowResponses();
};

/// Thread-safe. One of the waiting threads reads the stream for all of them, so a thread that waits
/// alone is woken only by its own response.
class NodeLink {
  public:
    /// Takes ownership of a connected socket. `records` is the core's part of the shared memory
    /// (wire/ipc/shm/layout.h). It may be empty, and must outlive this object.
    explicit NodeLink(int socket, ByteView records = {}) : stream_(socket), records_(records) {}
    NodeLink(const NodeLink&) = delete;
    NodeLink& operator=(const NodeLink&) = delete;
    ~NodeLink();

    /// A pending response. Not thread-safe.
    class PendingResponse {
      public:
        PendingResponse(PendingResponse&& other) noexcept
            : link_(std::exchange(other.link_, nullptr)), call_(other.call_) {}
        PendingResponse& operator=(PendingResponse&&) = delete;
        /// Abandons the response.
        ~PendingResponse();
        /// Waits for the response. Call it only once. Fails on a node error or a disconnect.
        [[nodiscard]] contract::Result<FromNode> take();

      private:
        friend class NodeLink;
        PendingResponse(NodeLink& link, std::int64_t call) : link_(&link), call_(call) {}
        NodeLink* link_;
        std::int64_t call_;
    };

    /// Sends a request on behalf of the session's user.
    [[nodiscard]] contract::Result<PendingResponse> ask(std::int64_t session,
                                                        const ipc::ToNode& question);
    /// Sends a message that has no response.
    void tell(std::int64_t session, const ipc::ToNode& message);
    /// Returns a response's record batches. Their shared memory slot is freed when the last
    /// reference is dropped.
    [[nodiscard]] Batches batches_in(const FromNode& answer);

  private:
    struct Call {
        std::condition_variable changed;
        std::optional<FromNode> answer;
        bool is_awaited = false;
    };

    /// Reads the next response, if one comes within `SlowResponses::kSlow`. Requires the lock, and
    /// releases it while reading.
    void read_one(std::unique_lock<std::mutex>& lock);
    /// Passes the reader role to another waiting thread, if there is one.
    void pass_on();

    FrameStream stream_;
    const ByteView records_;
    std::mutex mutex_;
    std::map<std::int64_t, Call> calls_;
    std::int64_t last_call_ = 0;
    bool is_reading_ = false;
    bool has_ended_ = false;
};

}  // namespace dlog::remote
