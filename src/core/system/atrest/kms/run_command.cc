#include "atrest/kms/run_command.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "port/close_after.h"
#include "reactor/loop.h"
#include "reactor/process.h"

namespace dlog::kms {

namespace {

constexpr Duration kCommandTimeout = seconds(30);
constexpr std::size_t kOutputBytesMax = 64 << 10;
constexpr std::size_t kErrorBytesMax = 600;

port::Task<std::string> read_to_end(port::Connection* stream, Duration timeout) {
    const port::CloseAfter limit(reactor::Loop::current()->clock(), *stream, timeout);
    std::string text;
    std::array<std::uint8_t, 4096> piece{};
    while (text.size() < kOutputBytesMax) {
        const std::size_t count = (co_await stream->read(piece)).value_or(0);
        if (count == 0) break;
        text += as_text(ByteView(piece).first(count));
    }
    std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\t'; }, ' ');
    co_return std::string(trim(text));
}

}  // namespace

port::Task<std::expected<std::string, std::string>> run_command(std::string program,
                                                                std::vector<std::string> arguments,
                                                                std::string input) {
    reactor::Loop& loop = *reactor::Loop::current();
    const reactor::Command command{.program = std::move(program),
                                   .arguments = std::move(arguments),
                                   .inherited = {""},
                                   .stream_count = 2,
                                   .input = std::move(input),
                                   .captures_output = true};
    DLOG_CO_TRY_ASSIGN(const port::StartedProcess started, reactor::start_process(loop, command));
    const Instant deadline = loop.clock().now() + kCommandTimeout;
    const std::string output = co_await read_to_end(started.streams[0].get(), kCommandTimeout);
    const bool is_late = loop.clock().now() >= deadline;
    const std::string status = co_await started.process->ended(deadline - loop.clock().now());
    if (is_late) co_return unexpected("no response within 30 seconds");
    if (status == "exit status 0" && !output.empty()) co_return output;
    const std::string errors = co_await read_to_end(started.streams[1].get(), seconds(1));
    co_return unexpected(errors.empty() ? "no output, and " + status
                                        : printable(errors.substr(0, kErrorBytesMax)));
}

}  // namespace dlog::kms
