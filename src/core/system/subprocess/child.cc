#include "subprocess/child.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

#include "base/parse_number.h"
#include "subprocess/sandbox/sandbox.h"

namespace dlog::subprocess {

namespace {

constexpr int kNodeStream = 3;

}  // namespace

bool receive_all(int stream, char* at, std::size_t size) {
    while (size > 0) {
        const ssize_t count = ::read(stream, at, size);
        if (count < 0 && errno == EINTR) continue;
        if (count <= 0) return false;
        at += count;
        size -= static_cast<std::size_t>(count);
    }
    return true;
}

void send_all(int stream, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t count = ::send(stream, bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return;
        bytes.remove_prefix(static_cast<std::size_t>(count));
    }
}

void enter_sandbox(int argc, char** argv) {
    const auto memory_bytes = argc == 2 ? parse_as<std::size_t>(argv[1]) : std::nullopt;
    if (!memory_bytes) {
        std::fprintf(stderr, "%s is started by a DLog node, and is not run directly\n", argv[0]);
        std::exit(2);
    }
    // Close whatever else the node has inherited or opened.
    ::closefrom(kNodeStream + 1);
    if (!sandbox::limit_process(*memory_bytes) ||
        !sandbox::limit_calls(sandbox::Files::kForbidden)) {
        std::fprintf(stderr, "%s cannot enter its sandbox: the kernel must allow seccomp\n",
                     argv[0]);
        std::exit(1);
    }
}

std::optional<std::string> read_request() {
    std::uint32_t size = 0;
    if (!receive_all(kNodeStream, reinterpret_cast<char*>(&size), sizeof(size)))
        return std::nullopt;
    std::string request(size, '\0');
    if (!receive_all(kNodeStream, request.data(), size)) return std::nullopt;
    return request;
}

void write_response(std::string_view response) {
    const auto size = static_cast<std::uint32_t>(response.size());
    send_all(kNodeStream, {reinterpret_cast<const char*>(&size), sizeof(size)});
    send_all(kNodeStream, response);
}

}  // namespace dlog::subprocess
