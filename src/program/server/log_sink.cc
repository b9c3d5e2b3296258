#include "server/log_sink.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "base/time_text.h"
#include "server/repeated_lines.h"

namespace dlog::server {

namespace {

std::string_view level_text(LogLevel level) {
    switch (level) {
        case LogLevel::kDebug:
            return "DEBUG";
        case LogLevel::kInfo:
            return "INFO ";
        case LogLevel::kWarn:
            return "WARN ";
        case LogLevel::kError:
            return "ERROR";
    }
    DLOG_UNREACHABLE();
}

/// Appends a field's value as it stands in a text line. A value that needs escapes or could seem to
/// end early is quoted, so that a client's bytes cannot forge a field or a line.
void append_text_value(std::string& out, std::string_view value) {
    std::string escaped;
    append_json_text(escaped, value);
    const bool is_plain =
        !value.empty() && escaped == value && value.find_first_of(" =") == std::string_view::npos;
    out += is_plain ? escaped : '"' + escaped + '"';
}

std::int64_t unix_ms_now() {
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    return static_cast<std::int64_t>(now.tv_sec) * 1000 + now.tv_nsec / 1'000'000;
}

/// On the clock that condition variables wait by.
Instant steady_now() {
    timespec now{};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return {static_cast<std::int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec};
}

}  // namespace

std::string format_log_line(LogFormat format, std::int64_t unix_ms, LogLevel level,
                            std::string_view message, std::span<const LogField> fields) {
    std::string line;
    line.reserve(64 + message.size() + fields.size() * 32);
    const bool is_json = format == LogFormat::kJson;
    if (is_json) {
        line += "{\"time\":\"";
        line += utc_text(Timestamp{unix_ms});
        line += "\",\"level\":\"";
        line += log_level_name(level);
        line += "\",\"message\":\"";
        append_json_text(line, message);
        line += '"';
    } else {
        line += utc_text(Timestamp{unix_ms});
        line += ' ';
        line += level_text(level);
        line += ' ';
        append_json_text(line, message);
    }
    for (const LogField& field : fields) {
        line += is_json ? ",\"" : " ";
        line += field.name;
        line += is_json ? "\":" : "=";
        if (field.is_bare) {
            line += field.value;
        } else if (is_json) {
            line += '"';
            append_json_text(line, field.value);
            line += '"';
        } else {
            append_text_value(line, field.value);
        }
    }
    line += is_json ? "}\n" : "\n";
    return line;
}

/// The state that the sink and its writer thread share. The thread keeps it alive: when a reader
/// never reads, the sink's destructor gives up waiting and leaves the thread behind.
struct FileLogSink::Shared {
    Shared(int fd_to_use, LogFormat format_to_use, std::shared_ptr<LogSink> copy_to_use)
        : fd(fd_to_use), format(format_to_use), copy(std::move(copy_to_use)) {}

    void run() {
        std::unique_lock lock(mutex);
        while (true) {
            await_work(lock);
            for (const auto& [level, message, lines] :
                 repeated.end_spans(is_stopping ? kNever : steady_now())) {
                const LogField count("repeated", lines);
                append(level, message, {&count, 1});
            }
            if (pending.empty() && is_stopping) break;
            std::string batch = std::move(pending);
            pending.clear();
            is_writing = true;
            lock.unlock();
            write_out(batch);
            lock.lock();
            is_writing = false;
            drained.notify_all();
        }
        is_done = true;
        drained.notify_all();
    }

    /// Waits until there is something to write, repeated lines are over, or the sink stops.
    void await_work(std::unique_lock<std::mutex>& lock) {
        const auto has_work = [this] { return !pending.empty() || is_stopping; };
        const Instant end = repeated.next_end();
        if (end == kNever) return filled.wait(lock, has_work);
        const std::chrono::steady_clock::time_point until{std::chrono::nanoseconds(end.ns)};
        filled.wait_until(lock, until, has_work);
    }

    /// Under the lock.
    void append(LogLevel level, std::string_view message, std::span<const LogField> fields) {
        if (copy != nullptr) copy->write(level, message, fields);
        const std::int64_t now = unix_ms_now();
        const std::string line = format_log_line(format, now, level, message, fields);
        if (pending.size() + line.size() > kBufferBytesMax) {
            ++dropped;
            return;
        }
        if (dropped > 0) {
            const LogField lost("lines", std::exchange(dropped, 0));
            pending +=
                format_log_line(format, now, LogLevel::kWarn,
                                "log lines were dropped: their reader is too slow", {&lost, 1});
        }
        pending += line;
    }

    void write_out(std::string_view bytes) const {
        while (!bytes.empty()) {
            const ssize_t count = ::write(fd, bytes.data(), bytes.size());
            if (count < 0 && errno == EINTR) continue;
            if (count <= 0) return;  // nobody reads it any more
            bytes.remove_prefix(static_cast<std::size_t>(count));
        }
    }

    const int fd;
    const LogFormat format;
    const std::shared_ptr<LogSink> copy;
    std::mutex mutex;
    std::condition_variable filled;
    std::condition_variable drained;
    std::string pending;
    std::uint64_t dropped = 0;
    RepeatedLines repeated;
    bool is_writing = false;
    bool is_stopping = false;
    bool is_done = false;
};

FileLogSink::FileLogSink(int fd, LogFormat format, LogLevel least_level,
                         std::shared_ptr<LogSink> copy)
    : least_level_(least_level), shared_(std::make_shared<Shared>(fd, format, std::move(copy))) {
    // The thread inherits this mask: signals are for the loops.
    sigset_t all;
    sigset_t before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    std::thread([shared = shared_] {
        ::pthread_setname_np(::pthread_self(), "dlog-log");
        shared->run();
    }).detach();
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

FileLogSink::~FileLogSink() {
    std::unique_lock lock(shared_->mutex);
    shared_->is_stopping = true;
    shared_->filled.notify_all();
    shared_->drained.wait_for(lock, std::chrono::seconds(1), [this] { return shared_->is_done; });
}

void FileLogSink::flush() {
    std::unique_lock lock(shared_->mutex);
    shared_->drained.wait_for(lock, std::chrono::seconds(1),
                              [this] { return shared_->pending.empty() && !shared_->is_writing; });
}

void FileLogSink::write(LogLevel level, std::string_view message,
                        std::span<const LogField> fields) {
    const std::lock_guard lock(shared_->mutex);
    if (!shared_->repeated.admit(steady_now(), level, message)) return;
    shared_->append(level, message, fields);
    shared_->filled.notify_one();
}

}  // namespace dlog::server
