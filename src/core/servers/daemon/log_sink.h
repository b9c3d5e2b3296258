/// Writes a node's log messages to a file descriptor, one per line, as text or JSON.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/log.h"

namespace dlog::daemon {

enum class LogFormat : std::uint8_t { kText, kJson };

/// Formats one log line, including the newline. `unix_ms` is wall-clock time. Text:
/// `2026-11-22T20:00:00.000Z INFO  message key=value`. JSON:
/// {"time":…,"level":…,"message":…,"key":value}.
[[nodiscard]] std::string format_log_line(LogFormat format, std::int64_t unix_ms, LogLevel level,
                                          std::string_view message,
                                          std::span<const LogField> fields);

/// Writes lines to `fd` from a dedicated thread, so that a slow reader never blocks an event loop.
/// At most kBufferBytesMax are buffered. Lines that do not fit are dropped, and their count is
/// logged before the next line that fits. Repeated messages are rate-limited (log_rate_limit.h).
/// Any core may call `write`.
class FileLogSink final : public LogSink {
  public:
    static constexpr std::size_t kBufferBytesMax = 1 << 20;

    /// `copy`, if not null, also receives each line, after the rate limit on repeated messages.
    FileLogSink(int fd, LogFormat format, LogLevel least_level,
                std::shared_ptr<LogSink> copy = nullptr);
    /// Flushes the buffer, waiting at most one second for a slow reader.
    ~FileLogSink() override;

    void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
    [[nodiscard]] bool is_enabled(LogLevel level) const override { return level >= least_level_; }

    /// Waits until all buffered lines are written, for at most one second. Do not call it on a
    /// core.
    void flush();

  private:
    struct Shared;
    LogLevel least_level_;
    std::shared_ptr<Shared> shared_;
};

}  // namespace dlog::daemon
