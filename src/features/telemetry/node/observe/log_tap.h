/// Buffers copies of a node's log lines until they are written to dlog_logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "telemetry/rows.h"

namespace dlog::observe {

/// Returns the nanoseconds since 1970. The ports' wall clock has only milliseconds.
using WallClock = std::function<std::int64_t()>;

/// Thread-safe.
class LogTap final : public LogSink {
  public:
    /// When the buffer is full, lines are dropped and counted until the next `move_to`.
    static constexpr std::size_t kBytesMax = 256 << 10;

    explicit LogTap(WallClock wall_clock) : wall_clock_(std::move(wall_clock)) {}

    void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
    /// Debug lines are excluded, because writing a line to its topic would log more of them.
    [[nodiscard]] bool is_enabled(LogLevel level) const override {
        return level > LogLevel::kDebug;
    }

    [[nodiscard]] bool has_lines();
    /// Moves the buffered log lines into `rows`. `resource` is the OpenTelemetry resource, as JSON.
    void move_to(telemetry::Rows& rows, std::string_view resource);

  private:
    struct Line {
        std::int64_t time_ns = 0;
        LogLevel level = LogLevel::kInfo;
        std::string message;
        std::string attributes;  ///< JSON, or empty
    };

    const WallClock wall_clock_;
    std::mutex mutex_;
    std::vector<Line> lines_;
    std::size_t size_bytes_ = 0;
    std::uint64_t dropped_ = 0;
};

}  // namespace dlog::observe
