#include "runner/socket_handoff.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

namespace dlog::runner {

std::unique_ptr<HandedOffSocket> HandedOffSocket::receive(int lender, ReadySockets& sockets,
                                                          shm::Note& note) {
    char byte = 0;
    iovec part{&byte, 1};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof(control);
    if (::recvmsg(lender, &message, MSG_DONTWAIT) != 1) return nullptr;
    const cmsghdr* const header = CMSG_FIRSTHDR(&message);
    if (header == nullptr || header->cmsg_len != CMSG_LEN(sizeof(int))) return nullptr;
    int socket = -1;
    std::memcpy(&socket, CMSG_DATA(header), sizeof(socket));
    return std::make_unique<HandedOffSocket>(socket, sockets, note);
}

HandedOffSocket::~HandedOffSocket() {
    sockets_.forget(socket_);
    ::close(socket_);
}

bool HandedOffSocket::watch(ReadySockets::Handler handler) {
    return sockets_.watch(socket_, std::move(handler));
}

Buffer HandedOffSocket::read() const {
    std::uint8_t room[16 << 10];
    const ssize_t count = ::recv(socket_, room, sizeof(room), MSG_DONTWAIT);
    if (count <= 0) return {};
    return Buffer::copy_of(ByteView(room, static_cast<std::size_t>(count)));
}

std::size_t HandedOffSocket::write(ByteView bytes, bool is_last) {
    note_.begin_write();
    const ssize_t sent =
        bytes.empty() ? 0
                      : ::send(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    const auto count = static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
    if (count == bytes.size()) note_.end_write(is_last);
    return count;
}

}  // namespace dlog::runner
