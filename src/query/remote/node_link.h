/// Questions to one core of the node, and their answers.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "ipc/frame.h"
#include "contract/error.h"
#include "remote/frame_stream.h"
#include "remote/record_batches.h"

namespace dlog::remote {

/// Any thread may ask. Of those that wait, one reads the stream for all: a thread that waits alone
/// is woken by its answer, and by nothing else.
class NodeLink {
  public:
    /// Takes over the descriptor of a connected socket. `records` is the core's part of the shared
    /// memory, which outlives this (ipc/shm/layout.h); it may be empty.
    explicit NodeLink(int socket, ByteView records = {}) : stream_(socket), records_(records) {}
    NodeLink(const NodeLink&) = delete;
    NodeLink& operator=(const NodeLink&) = delete;
    ~NodeLink();

    /// An answer that is on its way. For one thread at a time.
    class Answer {
      public:
        Answer(Answer&& other) noexcept
            : link_(std::exchange(other.link_, nullptr)), call_(other.call_) {}
        Answer& operator=(Answer&&) = delete;
        /// Nobody wants the answer any more.
        ~Answer();
        /// Waits for it; once. The error: what the node says, or that it has gone.
        [[nodiscard]] contract::Result<FromNode> take();

      private:
        friend class NodeLink;
        Answer(NodeLink& link, std::int64_t call) : link_(&link), call_(call) {}
        NodeLink* link_;
        std::int64_t call_;
    };

    /// Asks in the name of the session's user.
    [[nodiscard]] contract::Result<Answer> ask(std::int64_t session, const ipc::ToNode& question);
    /// Sends what has no answer.
    void tell(std::int64_t session, const ipc::ToNode& message);
    /// Returns the batches of an answer. Their slot is free again when nobody holds them any more.
    [[nodiscard]] Batches batches_in(const FromNode& answer);

  private:
    struct Call {
        std::condition_variable changed;
        std::optional<FromNode> answer;
        bool is_awaited = false;
    };

    /// Reads the next answer. Needs the lock, and gives it back meanwhile.
    void read_one(std::unique_lock<std::mutex>& lock);
    /// Has another thread read, if one waits.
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
