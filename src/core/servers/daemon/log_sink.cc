#include "daemon/log_sink.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "base/time_text.h"
#include "daemon/log_rate_limit.h"
#include "files/write_all.h"
#include "reactor/clock.h"

namespace dlog::daemon {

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

/// Appends a field value in the text format. Values that need escaping or contain a delimiter are
/// quoted, so that client input cannot forge a field or a line.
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

/// State shared by the sink and its writer thread. The thread keeps it alive, because the sink's
/// destructor abandons the thread if the reader is stuck.
struct FileLogSink::Shared {
    Shared(int fd_to_use, LogFormat format_to_use, std::shared_ptr<LogSink> copy_to_use)
        : fd(fd_to_use), format(format_to_use), copy(std::move(copy_to_use)) {}

    void run() {
        std::unique_lock lock(mutex);
        while (true) {
            await_work(lock);
            for (const auto& [level, message, lines] :
                 repeated.end_spans(is_stopping ? kNever : reactor::monotonic_now())) {
                const LogField count("repeated", lines);
                append(level, message, {&count, 1});
            }
            if (pending.empty() && is_stopping) break;
            std::string batch = std::move(pending);
            pending.clear();
            is_writing = true;
            lock.unlock();
            (void)files::write_all(fd, as_bytes(batch));  // A failure here cannot be logged.
            lock.lock();
            is_writing = false;
            drained.notify_all();
        }
        is_done = true;
        drained.notify_all();
    }

    /// Waits until there is output, a rate-limit window ends, or the sink stops.
    void await_work(std::unique_lock<std::mutex>& lock) {
        const auto has_work = [this] { return !pending.empty() || is_stopping; };
        const Instant end = repeated.next_end();
        if (end == kNever) return filled.wait(lock, has_work);
        const std::chrono::steady_clock::time_point until{std::chrono::nanoseconds(end.ns)};
        filled.wait_until(lock, until, has_work);
    }

    /// The caller must hold the lock.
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
                                "log lines were dropped: the log reader is too slow", {&lost, 1});
        }
        pending += line;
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
    // The thread inherits this mask, so that only the event loops receive signals.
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
    if (!shared_->repeated.admit(reactor::monotonic_now(), level, message)) return;
    shared_->append(level, message, fields);
    shared_->filled.notify_one();
}

}  // namespace dlog::daemon
