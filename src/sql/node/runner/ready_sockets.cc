#include "runner/ready_sockets.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/assert.h"

namespace dlog::runner {

ReadySockets::ReadySockets()
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)), waker_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    // Edge-triggered: every write raises an event, so the counter never needs to be read.
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.fd = waker_}};
    const int added = ::epoll_ctl(epoll_, EPOLL_CTL_ADD, waker_, &event);
    DLOG_ASSERT(added == 0, errno);
}

ReadySockets::~ReadySockets() {
    ::close(waker_);
    ::close(epoll_);
}

bool ReadySockets::watch(int socket, Handler handler) {
    std::unique_lock lock(mutex_);
    const bool is_new = handlers_.insert_or_assign(socket, std::move(handler)).second;
    lock.unlock();
    epoll_event event{.events = EPOLLIN | EPOLLONESHOT, .data = {.fd = socket}};
    if (::epoll_ctl(epoll_, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, socket, &event) == 0) {
        return true;
    }
    forget(socket);
    return false;
}

void ReadySockets::forget(int socket) {
    const std::lock_guard lock(mutex_);
    // epoll removes a socket automatically only when all of its descriptors are closed.
    if (handlers_.erase(socket) > 0) ::epoll_ctl(epoll_, EPOLL_CTL_DEL, socket, nullptr);
}

ReadySockets::Handler ReadySockets::wait() {
    epoll_event event{};
    // Take one event at a time, so that other sockets do not wait for this handler's job.
    const int count = ::epoll_wait(epoll_, &event, 1, -1);
    DLOG_ASSERT(count == 1 || errno == EINTR, count, errno);
    if (count != 1) return {};
    const std::lock_guard lock(mutex_);
    const auto found = handlers_.find(event.data.fd);
    return found == handlers_.end() ? Handler() : std::exchange(found->second, {});
}

void ReadySockets::wake() {
    const int written = ::eventfd_write(waker_, 1);
    DLOG_ASSERT(written == 0, errno);
}

}  // namespace dlog::runner
