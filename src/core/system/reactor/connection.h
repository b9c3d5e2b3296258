/// The production Connection: a non-blocking socket on one core's event loop.
#pragma once

#include <coroutine>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "port/net.h"
#include "port/proxied_connection.h"
#include "reactor/loop.h"

namespace dlog::reactor {

/// Owned by one core. The socket is registered with epoll once, edge-triggered, and a flag per
/// direction caches its readiness. A request with an immediate response costs one recv, one sendmsg
/// and one epoll_wait. Small reads (such as a frame length) read ahead into a pooled buffer that
/// serves the next reads. The event loop sends file ranges that are in the page cache. The I/O
/// thread pool sends the others, because they may block on the disk.
class TcpConnection final : public port::Connection, public port::Proxied, private Pollable {
  public:
    /// Takes ownership of `fd`. Returns null and sets errno if epoll registration fails.
    [[nodiscard]] static port::ConnectionPtr adopt(Loop& loop, int fd, std::string peer);
    TcpConnection(int fd, std::string peer);
    ~TcpConnection() override;

    port::Task<port::NetResult<std::size_t>> read(MutableBytes into) override;
    port::Task<port::NetResult<void>> write(std::vector<port::OutPart> parts) override;
    void close() override;
    void leave() override;
    /// Attaches the connection to `loop` after `leave`. Returns false and sets errno on failure.
    [[nodiscard]] bool join(Loop& loop);
    /// Returns the descriptor if the socket is open, idle and has no read-ahead data. Otherwise -1.
    [[nodiscard]] int idle_descriptor() const {
        const bool is_busy = is_reading_ || is_writing_ || is_pool_sending_ || ahead_ != nullptr;
        return is_closed_ || is_busy || loop_ == nullptr ? -1 : fd_;
    }
    [[nodiscard]] const std::string& peer() const override { return peer_; }
    void set_proxy_client(std::string peer) override;
    [[nodiscard]] std::shared_ptr<port::StopSignal> abort_signal() const override {
        return aborted_;
    }

  private:
    /// The progress of a write through its parts.
    struct Cursor {
        std::size_t part = 0;
        std::uint64_t offset = 0;
    };
    enum class Step : std::uint8_t { kMoved, kWouldBlock, kFailed, kFileFailed };
    struct FileStep {
        Step step = Step::kMoved;
        std::uint64_t sent = 0;
        int error = 0;
    };
    /// Suspends until an epoll event or `close` resumes `slot`.
    struct Wait {
        std::coroutine_handle<>& slot;
        [[nodiscard]] bool await_ready() const { return false; }
        void await_suspend(std::coroutine_handle<> self) const { slot = self; }
        void await_resume() const {}
    };

    /// Waits for this connection's turn in the event loop's fair queue.
    struct Turn {
        TcpConnection& owner;
        [[nodiscard]] bool await_ready() const { return false; }
        void await_suspend(std::coroutine_handle<> self) const {
            owner.loop_->line().wait(owner.share_, self);
        }
        void await_resume() const {}
    };

    void on_events(std::uint32_t events) override;
    void on_stop() override { close(); }
    /// Performs one recv. Returns the byte count, or -1 with errno set.
    std::int64_t receive(MutableBytes into);
    std::int64_t receive_ahead(MutableBytes into);
    std::size_t take_ahead(MutableBytes into);
    Step send_buffers(const std::vector<port::OutPart>& parts, Cursor& cursor);
    static FileStep send_file(int fd, const port::FileRange& range, std::uint64_t offset,
                              std::uint64_t wanted);
    port::Task<Step> send_range(const port::FileRange* range, Cursor* cursor);
    void set_cork(bool is_corked) const;
    void close_descriptor();
    void abort_proxied();

    Loop* loop_ = nullptr;  // null while moving between cores
    int fd_;
    bool is_closed_ = false;
    bool is_readable_ = false;
    bool is_writable_ = true;
    bool is_hung_up_ = false;       // the peer has closed, so a read never blocks
    bool is_disconnected_ = false;  // the peer has closed both directions
    bool is_reading_ = false;
    bool is_writing_ = false;
    bool is_pool_sending_ = false;
    bool has_seen_writable_ = false;
    int write_errno_ = 0;
    FairQueue::Share share_;
    std::coroutine_handle<> reader_;
    std::coroutine_handle<> writer_;
    std::unique_ptr<std::uint8_t[]> ahead_;  // the kAheadBytes read-ahead buffer, or null
    std::uint16_t ahead_begin_ = 0;
    std::uint16_t ahead_end_ = 0;
    std::string peer_;
    std::shared_ptr<port::StopSignal> aborted_;  // null unless the connection is proxied
};

}  // namespace dlog::reactor
