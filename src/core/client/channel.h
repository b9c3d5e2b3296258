/// A stream of frames to one broker. Requests are pipelined; responses arrive in order and are
/// matched to their requests by correlation id.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "client/error.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::client {

/// Belongs to one core. Held by shared_ptr: the reader and writer coroutines keep it alive until
/// the stream ends. A response has at most `kFrameBytesMax` bytes. As in Kafka's clients, a request
/// timeout closes the stream, because all later responses would be late too.
class Channel : public std::enable_shared_from_this<Channel> {
  public:
    static constexpr std::size_t kFrameBytesMax = std::size_t{256} << 20;

    /// `why_denied` returns the reason for a NetError::kDenied. It may be empty.
    using Explain = std::function<std::string()>;
    [[nodiscard]] static port::Task<Result<std::shared_ptr<Channel>>> open(const port::Ports* ports,
                                                                           port::Endpoint endpoint,
                                                                           Instant deadline,
                                                                           Explain why_denied);
    Channel(const port::Ports& ports, port::ConnectionPtr connection, std::string peer,
            Explain why_denied)
        : ports_(ports),
          connection_(std::move(connection)),
          peer_(std::move(peer)),
          why_denied_(std::move(why_denied)) {}
    Channel(const Channel&) = delete;
    Channel& operator=(const Channel&) = delete;

    /// Returns the correlation id for the next request's header.
    [[nodiscard]] std::int32_t next_correlation_id() { return next_correlation_id_++; }

    /// Sends a whole frame, including its length, and returns the response, starting at its
    /// correlation id. With `is_first`, the frame is sent even while other frames are held.
    [[nodiscard]] port::Task<Result<Buffer>> exchange(std::int32_t correlation_id,
                                                      std::vector<port::OutPart> frame,
                                                      Instant deadline, bool is_first = false);
    /// Sends a frame that has no response (Produce with acks=0). Returns once it is written to the
    /// socket.
    [[nodiscard]] port::Task<Result<void>> send(std::vector<port::OutPart> frame);

    /// Delays all further frames, in order, until `release` is called.
    void hold();
    void release();

    /// Stops reading after the next response, so that `take_stream` can pass the connection to
    /// another protocol.
    void detach_after_response() { is_leaving_ = true; }
    [[nodiscard]] port::ConnectionPtr take_stream();

    /// Ends every pending exchange with the error `why`.
    void close(Error why);
    [[nodiscard]] bool is_open() const { return !is_closed_; }
    [[nodiscard]] const std::string& peer() const { return peer_; }
    [[nodiscard]] const port::Ports& ports() const { return ports_; }

  private:
    /// An in-flight request.
    struct Pending {
        std::int32_t correlation_id = 0;
        bool is_done = false;
        Result<Buffer> result{Buffer()};
        port::Notifier done;
    };

    static port::Task<void> read_loop(std::shared_ptr<Channel> self);
    static port::Task<void> write_loop(std::shared_ptr<Channel> self);
    port::Task<Result<Buffer>> read_frame();
    [[nodiscard]] bool deliver(Buffer frame);
    void enqueue(std::vector<port::OutPart> frame, std::shared_ptr<Pending> pending);
    void start_writing();
    [[nodiscard]] Error error_of(port::NetError error) const;

    const port::Ports& ports_;
    port::ConnectionPtr connection_;
    const std::string peer_;
    const Explain why_denied_;
    std::int32_t next_correlation_id_ = 0;
    std::deque<std::shared_ptr<Pending>> pending_;
    std::vector<port::OutPart> unsent_;
    bool is_held_ = false;
    std::deque<std::shared_ptr<Pending>> held_pending_;
    std::vector<port::OutPart> held_;
    std::uint64_t held_frames_ = 0;
    /// Does not count frames that were sent with `is_first`.
    std::uint64_t enqueued_frames_ = 0;
    std::uint64_t sent_frames_ = 0;
    std::uint64_t answers_ = 0;
    port::Notifier sent_;
    bool is_writing_ = false;
    bool is_closed_ = false;
    bool is_leaving_ = false;
    Error closed_by_;
};

}  // namespace dlog::client
