/// Listening sockets that several cores of a node share.
#pragma once

#include <coroutine>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "port/net.h"
#include "reactor/loop.h"
#include "reactor/sockets.h"

namespace dlog::reactor {

/// A listening socket and the cores that accept from it. The core that wakes accepts connections
/// and distributes them round-robin, so each core gets its share even while busy. A core that stops
/// accepting is skipped once a few dozen are queued for it. Thread-safe.
class ListenGroup {
  public:
    /// An accepted connection. Owns the descriptor.
    struct Taken {
        Taken() = default;
        Taken(Taken&& other) noexcept : fd(std::exchange(other.fd, -1)), peer(other.peer) {}
        Taken& operator=(Taken&& other) noexcept {
            std::swap(fd, other.fd);
            peer = other.peer;
            return *this;
        }
        ~Taken();
        int fd = -1;
        SocketAddress peer;
    };

    ListenGroup(port::Endpoint asked, port::Endpoint bound, int fd)
        : asked_(std::move(asked)), bound_(std::move(bound)), fd_(fd) {}
    ListenGroup(const ListenGroup&) = delete;
    ListenGroup& operator=(const ListenGroup&) = delete;
    ~ListenGroup();

    [[nodiscard]] const port::Endpoint& bound() const { return bound_; }
    [[nodiscard]] int fd() const { return fd_; }
    /// Returns true if a request to listen on `endpoint` should use this group.
    [[nodiscard]] bool serves(const port::Endpoint& endpoint) const;

    /// Returns false if the core is a member already.
    [[nodiscard]] bool join(CoreId core);
    /// Starts distributing connections to the member that runs `loop`.
    void attach(Loop& loop);
    /// Removes the member, wakes its pending accept, and redistributes its queued connections.
    void leave(Loop& loop);

    /// Returns the next connection queued for this core. If there is none, `waiter` is resumed when
    /// one arrives. `error` is set to EAGAIN, or to the errno of a failed accept.
    [[nodiscard]] std::optional<Taken> accept(CoreId core, std::coroutine_handle<> waiter,
                                              int& error);
    /// Accepts and distributes pending connections. Returns EAGAIN on success, or else the errno.
    [[nodiscard]] int pump();

  private:
    struct Member {
        CoreId core;
        Loop* loop = nullptr;  // null until it is attached
        std::coroutine_handle<> waiter = nullptr;
        std::vector<Taken> dealt;
    };

    [[nodiscard]] int deal_all();
    [[nodiscard]] int take(Taken& taken);
    [[nodiscard]] Member* next_with_room();
    [[nodiscard]] Member& member(CoreId core);
    static void give(Member& member, Taken taken);

    const port::Endpoint asked_;
    const port::Endpoint bound_;
    const int fd_;
    std::mutex mutex_;
    std::vector<Member> members_;
    std::size_t next_ = 0;  // the round-robin position
};

/// The listen groups of one node. Thread-safe.
class ListenRegistry {
  public:
    /// Joins the oldest group for `endpoint` that `core` is not in, or opens a new socket at
    /// `address`. Cores thus share an endpoint, and port 0 means the port assigned to the first
    /// core. A second call for port 0 on the same core starts another group.
    [[nodiscard]] port::NetResult<std::shared_ptr<ListenGroup>> join(CoreId core,
                                                                     const port::Endpoint& endpoint,
                                                                     const SocketAddress& address);

  private:
    std::mutex mutex_;
    std::vector<std::weak_ptr<ListenGroup>> groups_;
};

/// One core's listener in a ListenGroup.
class CoreListener final : public port::Listener, private Pollable {
  public:
    CoreListener(Loop& loop, std::shared_ptr<ListenGroup> group);
    ~CoreListener() override;

    [[nodiscard]] bool start();
    port::Task<port::NetResult<port::ConnectionPtr>> accept() override;
    [[nodiscard]] port::Endpoint endpoint() const override { return group_->bound(); }
    void close() override;

    /// Schedules a retry after running out of descriptors or memory. Logs one warning until an
    /// accept succeeds.
    void pause(int error);

  private:
    /// Retries accepting after the process ran out of descriptors.
    class Retry final : public port::Timer {
      public:
        explicit Retry(CoreListener& listener) : listener_(listener) {}
        void fired() override;

      private:
        CoreListener& listener_;
    };

    void on_events(std::uint32_t events) override;
    void on_stop() override { close(); }

    Loop& loop_;
    const std::shared_ptr<ListenGroup> group_;
    Retry retry_;
    bool is_closed_ = false;
    bool has_complained_ = false;
};

}  // namespace dlog::reactor
