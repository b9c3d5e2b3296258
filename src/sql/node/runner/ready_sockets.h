/// Lets several threads poll the same set of sockets.
#pragma once

#include <functional>
#include <map>
#include <mutex>

namespace dlog::runner {

/// Thread-safe. A socket that becomes readable wakes one of the waiting threads.
class ReadySockets {
  public:
    using Handler = std::function<void()>;

    ReadySockets();
    ReadySockets(const ReadySockets&) = delete;
    ReadySockets& operator=(const ReadySockets&) = delete;
    ~ReadySockets();

    /// Makes `wait` return the handler once, when the socket is readable or its peer disconnects.
    /// Returns false if epoll_ctl fails.
    [[nodiscard]] bool watch(int socket, Handler handler);
    /// Must be called before closing the socket. Another thread may already hold its handler.
    void forget(int socket);

    /// Returns the handler of a readable socket, or an empty one after `wake`.
    [[nodiscard]] Handler wait();
    /// Interrupts the current or next `wait` call. Wakeups in quick succession may be coalesced.
    void wake();

  private:
    const int epoll_;
    const int waker_;
    std::mutex mutex_;
    std::map<int, Handler> handlers_;  ///< one per socket registered with `epoll_`
};

}  // namespace dlog::runner
