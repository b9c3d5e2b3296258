#include "remote/frame_stream.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <utility>

#include "base/sqlstate.h"

namespace dlog::remote {

FrameStream::~FrameStream() {
    ::close(socket_);
}

contract::Result<void> FrameStream::send(const ipc::Address& address, const ipc::ToNode& message,
                                         const Buffer& payload) {
    const auto frame = ipc::encode_frame(address, message, payload.size());
    if (!frame) {
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "a name or value is too long to send to the node");
    }
    write(*frame, payload);
    return {};
}

void FrameStream::write(const Buffer& frame, const Buffer& payload) {
    iovec parts[] = {{const_cast<std::uint8_t*>(frame.data()), frame.size()},
                     {const_cast<std::uint8_t*>(payload.data()), payload.size()}};
    msghdr message{};
    message.msg_iov = parts;
    message.msg_iovlen = payload.empty() ? 1 : 2;
    const std::lock_guard lock(write_mutex_);
    while (message.msg_iovlen > 0) {
        const ssize_t sent = ::sendmsg(socket_, &message, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) return;
        auto left = static_cast<std::size_t>(sent);
        while (message.msg_iovlen > 0 && left >= message.msg_iov->iov_len) {
            left -= message.msg_iov->iov_len;
            ++message.msg_iov;
            --message.msg_iovlen;
        }
        if (message.msg_iovlen == 0) return;
        message.msg_iov->iov_base = static_cast<std::uint8_t*>(message.msg_iov->iov_base) + left;
        message.msg_iov->iov_len -= left;
    }
}

bool FrameStream::read_exactly(MutableBytes into) {
    while (!into.empty()) {
        if (unread_.empty()) {
            // Reads at least as large as the read-ahead buffer go directly to their destination.
            const bool is_large = into.size() >= ahead_.size();
            const MutableBytes room = is_large ? into : ahead_.mutable_view();
            const ssize_t count = ::recv(socket_, room.data(), room.size(), 0);
            if (count < 0 && errno == EINTR) continue;
            if (count <= 0) return false;
            const auto size = static_cast<std::size_t>(count);
            if (is_large) {
                into = into.subspan(size);
                continue;
            }
            unread_ = ahead_.view().first(size);
        }
        const std::size_t size = std::min(into.size(), unread_.size());
        std::memcpy(into.data(), unread_.data(), size);
        into = into.subspan(size);
        unread_ = unread_.subspan(size);
    }
    return true;
}

bool FrameStream::await_frame(std::chrono::milliseconds patience) {
    // Use poll(), because a thread blocked in recv() also wakes whenever the node reads a frame.
    pollfd readable{.fd = socket_, .events = POLLIN, .revents = 0};
    is_readable_ = is_readable_ || !unread_.empty() ||
                   ::poll(&readable, 1, static_cast<int>(patience.count())) != 0;
    return is_readable_;
}

std::optional<FromNode> FrameStream::read() {
    await_frame(std::chrono::milliseconds(-1));
    is_readable_ = false;
    std::uint8_t bytes[ipc::kHeadBytes];
    if (!read_exactly(bytes)) return std::nullopt;
    const auto head = ipc::parse_head(bytes);
    if (!head) return std::nullopt;
    Buffer message = Buffer::allocate(head->message_bytes);
    if (!read_exactly(message.mutable_view())) return std::nullopt;
    Buffer payload;
    if (head->payload_bytes > 0) {
        payload = Buffer::allocate(head->payload_bytes);
        if (!read_exactly(payload.mutable_view())) return std::nullopt;
    }
    return ipc::parse_frame<ipc::ToEngine>(*head, std::move(message), std::move(payload));
}

}  // namespace dlog::remote
