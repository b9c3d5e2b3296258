/// One core's event loop, built from epoll, a mailbox and timers.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/ids.h"
#include "port/sync.h"
#include "reactor/clock.h"
#include "reactor/fair_queue.h"
#include "reactor/mailbox.h"
#include "reactor/pool.h"

namespace dlog {
class LogSink;
}

namespace dlog::reactor {

/// Handles the events of a file descriptor that an event loop watches. It is stopped with the loop.
class Pollable : public port::detail::WaitLink {
  public:
    Pollable() = default;
    virtual ~Pollable() { unlink(); }
    /// `events` are epoll's bits. Resume coroutines last, because they may destroy `this`.
    virtual void on_events(std::uint32_t events) = 0;
    /// Fails pending operations with kClosed. Called once.
    virtual void on_stop() = 0;
};

/// During shutdown, each event loop reports here whether it is idle, so that the reactor can detect
/// when all of them are.
class DrainBoard {
  public:
    virtual ~DrainBoard() = default;
    virtual void report(CoreId core, bool is_idle) = 0;
};

/// The file writes of one event loop turn, performed sequentially by one pool thread. Most writes
/// reach the page cache in a few microseconds, which is less than the cost of waking a thread and
/// then the loop for each.
class WriteRun;

/// One write in a `WriteRun`, which resumes `waiter` after all its writes have finished.
struct WriteJob {
    WriteJob* next = nullptr;
    void (*perform)(WriteJob& self) = nullptr;
    std::coroutine_handle<> waiter;
};

/// Owned by one core's thread. Only methods marked thread-safe may be called from other threads.
/// One turn (iteration) of the loop does the following:
/// 1. Waits for socket events, a timer or the mailbox, and handles the events.
/// 2. Resumes ready coroutines, then some connections from the fair queue.
/// 3. Fires expired timers.
/// 4. Sends the turn's messages to other cores and its file operations to the I/O thread pool. Both
///    are batched, because a wakeup usually costs more than the work itself.
class Loop {
  public:
    Loop(CoreId core, LogSink& log, WorkerPool& io_pool, DrainBoard& board);
    Loop(const Loop&) = delete;
    Loop& operator=(const Loop&) = delete;
    ~Loop();

    /// Runs the loop on this thread until `finish` is called.
    void run();
    /// Starts shutdown: stops all pollables and rejects new ones. The loop keeps running, and
    /// reports to the DrainBoard when it is idle. Thread-safe.
    void begin_drain();
    /// Makes `run` return after the current turn. Thread-safe.
    void finish();
    /// Discards all queued work. Call this only after `run` has returned.
    void forget_queued();

    /// Thread-safe.
    [[nodiscard]] bool has_empty_mailbox() { return mailbox_.is_empty(); }

    /// Resumes `handle` on this loop, after earlier posts from the same thread. Posts from another
    /// loop are batched until the end of that loop's turn. Thread-safe.
    void post(std::coroutine_handle<> handle);
    void post_all(std::span<const std::coroutine_handle<>> handles);
    /// Resumes `handle` in the next turn.
    void make_ready(std::coroutine_handle<> handle) { ready_.push_back(handle); }
    /// The queue in which connections wait to be scheduled.
    [[nodiscard]] FairQueue& line() { return line_; }

    /// Registers `fd` with epoll, edge-triggered. Returns false and sets errno on failure.
    [[nodiscard]] bool watch(Pollable& pollable, int fd, std::uint32_t events);
    /// Unregisters `fd`, which must still be open, and discards its fetched but unhandled events.
    void unwatch(Pollable& pollable, int fd);

    /// Queues a job for the I/O thread pool until the end of the turn. The job counts as
    /// outstanding until `job_done`.
    void submit_io(PoolJob& job);
    void submit(WorkerPool& pool, PoolJob& job);
    /// Adds a write of `size_bytes` to the batch that is submitted at the end of the turn.
    void submit_write(WriteJob& job, std::size_t size_bytes);
    void job_done() { --outstanding_; }

    /// Returns a 4 KiB read-ahead buffer. A few returned buffers are cached for reuse.
    [[nodiscard]] std::unique_ptr<std::uint8_t[]> borrow_block();
    void return_block(std::unique_ptr<std::uint8_t[]> block);

    [[nodiscard]] CoreId core() const { return core_; }
    [[nodiscard]] CoreClock& clock() { return clock_; }
    [[nodiscard]] LogSink& log() { return log_; }
    [[nodiscard]] bool is_stopping() const { return is_stopping_; }
    /// The loop that runs on the calling thread, or null.
    [[nodiscard]] static Loop* current();

  private:
    void turn();
    /// Returns true if there is no work before the next event or timer.
    bool prepare_to_sleep();
    int wait_for_events(Instant deadline);
    void dispatch(int count);
    void run_ready();
    void run_line();
    void stop_pollables();
    void flush_io();
    void leave_for(Loop& target, std::coroutine_handle<> handle);
    void flush_outboxes();

    static constexpr int kEventsPerTurn = 256;
    /// The maximum number of consecutive busy turns that skip polling the sockets.
    static constexpr std::uint32_t kPollsSkippedMax = 2;
    /// The time budget per turn for connections in the fair queue. A shorter budget speeds up
    /// requests that need several turns for file I/O, and a longer one makes batches larger.
    static constexpr Duration kLineTime = microseconds(100);
    static constexpr std::size_t kBlockBytes = 4096;
    static constexpr std::size_t kSpareBlocksMax = 64;
    /// A batch for another core is sent before the end of the turn once it reaches this size.
    static constexpr std::size_t kOutboxMax = 16;

    const CoreId core_;
    LogSink& log_;
    WorkerPool& io_pool_;
    DrainBoard& board_;
    const int epoll_fd_;
    const int wake_fd_;
    CoreClock clock_;
    Mailbox mailbox_;
    struct Outbox {
        Loop* target = nullptr;
        std::vector<std::coroutine_handle<>> handles;
    };
    std::vector<Outbox> outboxes_;  ///< One for each core that this core has ever posted to.
    JobList io_batch_;
    std::unique_ptr<WriteRun> write_run_;
    std::uint64_t outstanding_ = 0;
    std::uint32_t polls_skipped_ = 0;
    bool is_stopping_ = false;
    std::vector<std::coroutine_handle<>> ready_;
    std::vector<std::coroutine_handle<>> running_;
    FairQueue line_;
    port::detail::WaitLink pollables_;
    std::vector<std::unique_ptr<std::uint8_t[]>> spare_blocks_;
    int event_next_ = 0;  // the events in [next, count) are still unhandled
    int event_count_ = 0;
    std::vector<epoll_event> events_;
    std::atomic<bool> is_drain_wanted_ = false;
    std::atomic<bool> is_finish_wanted_ = false;
};

/// `auto result = co_await BlockingCall(loop, pool, [&] { … })` runs the closure on a pool thread
/// and resumes on `loop`, which must be the current loop. The closure lives in the awaiting
/// coroutine's frame, so nothing is allocated.
template <class Work>
class BlockingCall final : private PoolJob {
  public:
    using Result = decltype(std::declval<Work&>()());
    /// A null `pool` selects the loop's I/O thread pool, and adds the job to this turn's batch.
    BlockingCall(Loop& loop, WorkerPool* pool, Work work)
        : loop_(loop), pool_(pool), work_(std::move(work)) {}
    BlockingCall(const BlockingCall&) = delete;
    BlockingCall& operator=(const BlockingCall&) = delete;

    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> waiter) {
        waiter_ = waiter;
        perform = &run;
        if (pool_ == nullptr) {
            loop_.submit_io(*this);
        } else {
            loop_.submit(*pool_, *this);
        }
    }
    Result await_resume() {
        loop_.job_done();
        DLOG_ASSERT(result_.has_value());
        return *std::move(result_);
    }

  private:
    static void run(PoolJob& job) {
        auto& self = static_cast<BlockingCall&>(job);
        self.result_.emplace(self.work_());
        // After the post, the frame that holds `self` may be destroyed at any time.
        self.loop_.post(self.waiter_);
    }

    Loop& loop_;
    WorkerPool* pool_;
    Work work_;
    std::coroutine_handle<> waiter_;
    std::optional<Result> result_;
};

/// `auto result = co_await BlockingWrite(loop, size_bytes, [&] { … })` is like BlockingCall, but
/// runs in the current turn's WriteRun.
template <class Work>
class BlockingWrite final : private WriteJob {
  public:
    using Result = decltype(std::declval<Work&>()());
    BlockingWrite(Loop& loop, std::size_t size_bytes, Work work)
        : loop_(loop), size_bytes_(size_bytes), work_(std::move(work)) {}
    BlockingWrite(const BlockingWrite&) = delete;
    BlockingWrite& operator=(const BlockingWrite&) = delete;

    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> handle) {
        waiter = handle;
        perform = [](WriteJob& job) {
            auto& self = static_cast<BlockingWrite&>(job);
            self.result_.emplace(self.work_());
        };
        loop_.submit_write(*this, size_bytes_);
    }
    Result await_resume() {
        loop_.job_done();
        DLOG_ASSERT(result_.has_value());
        return *std::move(result_);
    }

  private:
    Loop& loop_;
    const std::size_t size_bytes_;
    Work work_;
    std::optional<Result> result_;
};

}  // namespace dlog::reactor
