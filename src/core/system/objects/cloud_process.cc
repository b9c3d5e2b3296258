#include "objects/cloud_process.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "port/close_after.h"
#include "port/spawn.h"

namespace dlog::objects {

using port::Task;

namespace {

std::unexpected<Error> process_failure(std::string text, std::string hint) {
    return unexpected(Error{Fault::kUnavailable, std::move(text), std::move(hint)});
}

/// Returns nothing if the stream has ended or the response is malformed.
Task<std::optional<Result<Buffer>>> exchange(port::Connection* stream,
                                             std::vector<Buffer> request) {
    std::vector<port::OutPart> parts;
    for (Buffer& part : request) {
        if (!part.empty()) parts.emplace_back(std::move(part));
    }
    if (!co_await stream->write(std::move(parts))) co_return std::nullopt;
    CloudResponse head;
    const MutableBytes head_bytes(reinterpret_cast<std::uint8_t*>(&head), sizeof(head));
    if (!(co_await port::read_exactly(*stream, head_bytes)).value_or(false) ||
        head.data_bytes > kCloudResponseBytesMax ||
        head.fault > std::to_underlying(Fault::kUnavailable) + 1U) {
        co_return std::nullopt;
    }
    Buffer data;
    if (head.data_bytes > 0) {
        data = Buffer::allocate(head.data_bytes);
        const auto read = co_await port::read_exactly(*stream, data.mutable_view());
        if (!read.value_or(false)) co_return std::nullopt;
    }
    if (head.fault == 0) co_return Result<Buffer>(std::move(data));
    const std::string_view text = as_text(data.view());
    const std::size_t end = text.find('\0');
    co_return Result<Buffer>(
        unexpected(Error{static_cast<Fault>(head.fault - 1), printable(text.substr(0, end)),
                         printable(text.substr(end + 1))}));
}

}  // namespace

Task<Result<Buffer>> CloudProcess::call(port::Spawn* caller, std::vector<Buffer> request,
                                        Duration timeout) {
    const CoreId home = caller->core();
    co_await port::hop(*caller, ports_.spawn.core());
    ++call_count_;
    bool has_exited = false;
    auto response = co_await call_here(request, timeout, &has_exited);
    // The process may have died long ago. A new one rejects the rest of an upload, and the other
    // requests are idempotent.
    if (has_exited) response = co_await call_here(std::move(request), timeout, &has_exited);
    if (--call_count_ == 0) changed_.notify_all();
    co_await port::hop(ports_.spawn, home);
    co_return response;
}

Task<Result<Buffer>> CloudProcess::call_here(std::vector<Buffer> request, Duration timeout,
                                             bool* has_exited) {
    DLOG_CO_TRY_ASSIGN(port::Connection* const stream, co_await acquire());
    std::optional<Result<Buffer>> response;
    bool is_late = false;
    {
        const port::CloseAfter deadline(ports_.clock, *stream, timeout);
        response = co_await exchange(stream, std::move(request));
        is_late = !deadline.is_armed();
    }
    if (!response || is_late) {
        fail();
        // The stream may be resuming this coroutine, so it must not be destroyed in this turn.
        co_await port::yield(ports_.spawn);
    }
    idle_.push_back(stream);
    if (has_failed_ && idle_.size() == streams_.size()) co_await reap();
    changed_.notify_all();
    if (response) co_return *std::move(response);
    if (is_stopping_) co_return process_failure("dlog-objects is being stopped", "");
    if (is_late) {
        co_return process_failure(
            "there was no response within " + std::to_string(timeout.ms() / 1000) + " seconds",
            "check the object store and the network");
    }
    *has_exited = true;
    co_return process_failure("dlog-objects has exited", "the next request starts it again");
}

Task<Result<port::Connection*>> CloudProcess::acquire() {
    while (!is_stopping_ && process_ != nullptr && (has_failed_ || idle_.empty())) {
        co_await changed_.wait();
    }
    if (is_stopping_) co_return process_failure("dlog-objects is being stopped", "");
    if (process_ == nullptr) {
        port::StartResult started = launcher_();
        if (!started) {
            co_return process_failure(std::move(started).error(),
                                      "in a source tree, install it with `./run --with clouds`; "
                                      "only S3 with a fixed access key works without it");
        }
        DLOG_ASSERT(started->streams.size() == kCloudStreamCount, started->streams.size());
        process_ = std::move(started->process);
        streams_ = std::move(started->streams);
        for (const port::ConnectionPtr& stream : streams_) idle_.push_back(stream.get());
    }
    // Reusing the latest stream keeps the other threads' memory untouched.
    port::Connection* const stream = idle_.back();
    idle_.pop_back();
    co_return stream;
}

void CloudProcess::fail() {
    if (std::exchange(has_failed_, true)) return;
    process_->kill();
    for (const port::ConnectionPtr& stream : streams_) stream->close();
}

Task<void> CloudProcess::reap() {
    idle_.clear();
    (void)co_await process_->ended({});
    streams_.clear();
    process_.reset();
    has_failed_ = false;
}

Task<void> CloudProcess::cancel(port::Spawn* caller) {
    co_await port::hop(*caller, ports_.spawn.core());
    is_stopping_ = true;
    if (process_ != nullptr) fail();
    changed_.notify_all();
}

Task<void> CloudProcess::stop() {
    co_await cancel(&ports_.spawn);
    while (call_count_ > 0) co_await changed_.wait();
    // The last call resumes this coroutine from inside the notifier, which the caller may destroy.
    co_await port::yield(ports_.spawn);
    if (process_ != nullptr) co_await reap();
}

}  // namespace dlog::objects
