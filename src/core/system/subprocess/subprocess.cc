#include "subprocess/subprocess.h"

#include <array>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "port/close_after.h"
#include "port/spawn.h"

namespace dlog::subprocess {

namespace {

/// A process whose stream has ended is exiting. Killing it at once would hide its exit status.
constexpr Duration kExitPatience = milliseconds(200);

}  // namespace

Subprocess::Subprocess(port::Ports ports, Launcher launcher, Options options)
    : ports_(ports), launcher_(std::move(launcher)), options_(std::move(options)) {}

port::Task<std::expected<Buffer, Error>> Subprocess::call(Buffer request, Duration timeout) {
    co_await take_turn();
    auto response = co_await call_in_turn(std::move(request), timeout);
    end_turn();
    co_return response;
}

port::Task<std::expected<Buffer, Error>> Subprocess::call_in_turn(Buffer request,
                                                                  Duration timeout) {
    using enum Error::Kind;
    const Error stopping{kStopping, options_.program + " is being stopped"};
    if (is_stopping_) co_return std::unexpected(stopping);
    if (!is_running()) {
        port::StartResult started = launcher_(options_.program, options_.memory_bytes);
        if (!started) co_return std::unexpected(Error{kCannotStart, std::move(started).error()});
        DLOG_ASSERT(started->streams.size() == 1, started->streams.size());
        process_ = std::move(started->process);
        stream_ = std::move(started->streams.front());
    }
    std::expected<Buffer, std::string> response;
    bool is_late = false;
    {
        const port::CloseAfter deadline(ports_.clock, *stream_, timeout);
        response = co_await exchange(std::move(request));
        is_late = !deadline.is_armed();
    }
    if (response && !is_late) co_return *std::move(response);
    const bool has_exited = !is_late && !is_stopping_ && response.error().empty();
    const std::string how = co_await end_process(has_exited ? kExitPatience : Duration{});
    if (is_stopping_) co_return std::unexpected(stopping);
    if (is_late) {
        co_return std::unexpected(Error{kTimedOut, options_.program + " did not respond within " +
                                                       std::to_string(timeout.ms()) + " ms"});
    }
    co_return std::unexpected(
        Error{kExited, options_.program + (has_exited ? " ended with " + how : response.error())});
}

/// The error is empty if the stream has ended.
port::Task<std::expected<Buffer, std::string>> Subprocess::exchange(Buffer request) {
    Buffer length = Buffer::allocate(sizeof(std::uint32_t));
    DLOG_ASSERT(request.size() <= UINT32_MAX, request.size());
    store_little_endian(length.mutable_data(), static_cast<std::uint32_t>(request.size()));
    std::vector<port::OutPart> parts{std::move(length), std::move(request)};
    if (!co_await stream_->write(std::move(parts))) co_return std::unexpected("");
    std::array<std::uint8_t, sizeof(std::uint32_t)> header{};
    if (!(co_await port::read_exactly(*stream_, header)).value_or(false)) {
        co_return std::unexpected("");
    }
    const auto size = load_little_endian<std::uint32_t>(header.data());
    if (size > options_.response_bytes_max) {
        co_return std::unexpected(" sent a response of " + std::to_string(size) +
                                  " bytes, and the limit is " +
                                  std::to_string(options_.response_bytes_max));
    }
    if (size == 0) co_return Buffer();
    Buffer response = Buffer::allocate(size);
    if (!(co_await port::read_exactly(*stream_, response.mutable_view())).value_or(false)) {
        co_return std::unexpected("");
    }
    co_return response;
}

port::Task<void> Subprocess::take_turn() {
    if (is_armed()) ports_.clock.disarm(*this);
    const std::uint64_t ticket = next_ticket_++;
    if (ticket == turn_) co_return;
    while (ticket != turn_) (void)co_await turn_ended_.wait();
    // The notifier resumes this call inside the previous one, whose caller `stop` must outlast.
    co_await port::yield(ports_.spawn);
}

void Subprocess::end_turn() {
    ++turn_;
    if (call_count() == 0 && is_running()) {
        ports_.clock.arm(*this, ports_.clock.now() + options_.idle_max);
    }
    turn_ended_.notify_all();
}

port::Task<std::string> Subprocess::end_process(Duration patience) {
    if (patience == Duration{}) process_->kill();
    stream_.reset();
    std::string how = co_await process_->ended(patience);
    process_.reset();
    co_return how;
}

port::Task<void> Subprocess::end_in_turn() {
    co_await take_turn();
    if (is_running()) (void)co_await end_process({});
    end_turn();
}

void Subprocess::fired() {
    ports_.spawn.spawn(end_in_turn());
}

port::Task<void> Subprocess::stop() {
    is_stopping_ = true;
    if (is_running()) process_->kill();
    // Calls that arrive meanwhile queue behind this turn.
    do {
        co_await end_in_turn();
    } while (call_count() > 0);
}

}  // namespace dlog::subprocess
