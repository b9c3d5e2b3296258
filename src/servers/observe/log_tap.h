/// Copies of a node's log lines, on their way to dlog_logs.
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

/// Any thread may call it.
class LogTap final : public LogSink {
  public:
    /// Beyond this, lines are only counted until the next `move_to`.
    static constexpr std::size_t kBytesMost = 256 << 10;

    explicit LogTap(WallClock wall_clock) : wall_clock_(std::move(wall_clock)) {}

    void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
    /// Writing a line to its topic would log more debug lines.
    [[nodiscard]] bool is_enabled(LogLevel level) const override {
        return level > LogLevel::kDebug;
    }

    [[nodiscard]] bool has_lines();
    /// `resource` is JSON.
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
