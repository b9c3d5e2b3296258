/// A bounded thread pool for blocking calls. One pool does file I/O, and another does long
/// computations and DNS lookups.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace dlog::reactor {

/// An intrusive job, embedded in its awaiter. The pool owns it from `submit` until it calls
/// `perform`, which may release the job's memory to another thread before it returns.
struct PoolJob {
    PoolJob* next = nullptr;
    void (*perform)(PoolJob& self) = nullptr;
};

/// A non-owning FIFO list of jobs.
class JobList {
  public:
    void push(PoolJob& job);
    void append(JobList& other);
    [[nodiscard]] PoolJob* pop();
    [[nodiscard]] bool is_empty() const { return first_ == nullptr; }
    [[nodiscard]] std::size_t size() const { return size_; }

  private:
    PoolJob* first_ = nullptr;
    PoolJob* last_ = nullptr;
    std::size_t size_ = 0;
};

/// Thread-safe. Threads start on demand, up to `threads_max`, and run until the pool stops. The
/// most recently active idle thread is woken first, because its CPU caches are warm.
class WorkerPool {
  public:
    /// Background threads run at a lower scheduling priority, mostly on otherwise idle CPUs.
    enum class Priority : std::uint8_t { kNormal, kBackground };
    WorkerPool(std::string name, std::uint32_t threads_max, Priority priority = Priority::kNormal);
    WorkerPool(const WorkerPool&) = delete;
    WorkerPool& operator=(const WorkerPool&) = delete;
    ~WorkerPool() { stop(); }

    /// Takes all jobs from `batch`. Returns false and leaves them there if the pool has stopped.
    bool submit(JobList& batch);
    bool submit(PoolJob& job);
    /// Runs the remaining jobs, then joins the threads.
    void stop();

  private:
    struct Worker {
        std::thread thread;
        Worker* next_idle = nullptr;
        std::atomic<std::uint32_t> is_woken = 0;  // a futex word
        void wait();
        void wake();
    };
    void work(Worker& self);
    void start_worker();

    const std::string name_;
    const std::uint32_t threads_max_;
    const Priority priority_;
    std::mutex mutex_;
    JobList queue_;
    std::vector<std::unique_ptr<Worker>> workers_;
    Worker* idle_ = nullptr;  // a stack
    std::size_t coming_ = 0;  // workers woken or started that have not yet checked the queue
    bool is_stopping_ = false;
};

/// Yields the CPU if this thread has run for a while. Call it repeatedly in long jobs: otherwise
/// Linux makes other threads wait for the next scheduler tick, up to 4 ms.
void yield_cpu();

/// Blocks signals in the calling thread and the threads that it starts, except for faults such as
/// SIGSEGV, and SIGPROF.
void block_signals_here();

}  // namespace dlog::reactor
