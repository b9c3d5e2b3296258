/// Lets several threads wait for the same sockets.
#pragma once

#include <functional>
#include <map>
#include <mutex>

namespace dlog::runner {

/// Any thread may call it. A socket that becomes readable wakes one of the waiting threads.
class ReadySockets {
  public:
    using Handler = std::function<void()>;

    ReadySockets();
    ReadySockets(const ReadySockets&) = delete;
    ReadySockets& operator=(const ReadySockets&) = delete;
    ~ReadySockets();

    /// Lets `wait` return the handler once, when the socket is readable or its peer has gone.
    /// Returns false if the kernel refuses.
    [[nodiscard]] bool watch(int socket, Handler handler);
    /// To be called before the socket is closed. A thread may just have got its handler.
    void forget(int socket);

    /// Returns the handler of a readable socket, or an empty one after `wake`.
    [[nodiscard]] Handler wait();
    /// Ends one call of `wait`, now or the next. Calls that come close together may count as one.
    void wake();

  private:
    const int epoll_;
    const int waker_;
    std::mutex mutex_;
    std::map<int, Handler> handlers_;  ///< for each socket that `epoll_` knows
};

}  // namespace dlog::runner
