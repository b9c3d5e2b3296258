/// The cost of a function beyond its own work: the node's encoding and validation, the socket, and
/// the host's calls. The optional argument is a .wasm file to use instead of a plain copy.
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

#include "base/heap.h"
#include "subprocess/child.h"
#include "wasm/transform/host.h"
#include "wasm/transform/messages.h"
#include "wasm/transform/testing_transforms.h"

namespace {

using namespace dlog;

clockid_t child_clock;

/// Frames are the same in both directions, so the child's functions serve this side too.
std::string call(const std::string& request) {
    subprocess::write_response(request);
    return subprocess::read_request().value();
}

/// The CPU time of both processes, which depends less on the machine's load than wall time does.
double cpu_ns() {
    double sum = 0;
    for (const clockid_t clock : {CLOCK_PROCESS_CPUTIME_ID, child_clock}) {
        timespec time{};
        ::clock_gettime(clock, &time);
        sum += static_cast<double>(time.tv_sec) * 1e9 + static_cast<double>(time.tv_nsec);
    }
    return sum;
}

void measure(std::int64_t batch_size, std::size_t value_bytes) {
    const std::string value(value_bytes, 'x');
    double count = 0;
    const double start = cpu_ns();
    while (cpu_ns() - start < 3e8) {
        const transform::Input input = transform::testing_input(batch_size, value);
        const std::string response = call('T' + std::string(as_text(input.bytes())));
        const auto output =
            transform::decode_output(Buffer::copy_of(as_bytes(response)), input.count(), 2);
        DLOG_ASSERT(output && !output->failure);
        count += static_cast<double>(output->consumed);
    }
    std::printf("%5ld records of %4zu bytes per call: %7.0f CPU-ns per record\n", batch_size,
                value_bytes, (cpu_ns() - start) / count);
}

}  // namespace

int main(int count, char** arguments) {
    keep_freed_memory();
    transform::Definition definition = transform::testing_transform("(call $copy)");
    definition.limits = {};
    if (count > 1) {
        std::ifstream file(arguments[1], std::ios::binary);
        definition.module =
            Buffer::copy_of(as_bytes(std::string(std::istreambuf_iterator<char>(file), {})));
    }
    int pair[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM, 0, pair) != 0) return 1;
    const pid_t child = ::fork();
    const bool is_child = child == 0;
    ::dup2(pair[is_child ? 1 : 0], 3);
    ::closefrom(4);
    if (is_child) {
        transform::serve({subprocess::read_request, subprocess::write_response});
        return 0;
    }
    ::clock_getcpuclockid(child, &child_clock);
    const double start = cpu_ns();
    const std::string loaded = call(transform::encode_load(definition));
    DLOG_ASSERT(loaded == "K", loaded);
    std::printf("loaded %zu bytes in %.1f ms\n", definition.module.size(),
                (cpu_ns() - start) / 1e6);
    measure(1, 100);
    measure(1000, 100);
    measure(1000, 1000);
}
