#include "telemetry/node/observe/log_tap.h"

#include "base/json.h"
#include "telemetry/node/observe/origin.h"

namespace dlog::observe {

namespace {

std::string log_attributes(std::span<const LogField> fields) {
    std::string json;
    for (const LogField& field : fields) {
        json += json.empty() ? '{' : ',';
        json += json_string(field.name) + ':';
        json += field.is_bare ? field.value : json_string(field.value);
    }
    return json.empty() ? json : json + '}';
}

/// OpenTelemetry's Logs Data Model, "Field: SeverityNumber".
std::int32_t severity_number_of(LogLevel level) {
    return level == LogLevel::kInfo ? 9 : level == LogLevel::kWarn ? 13 : 17;
}

}  // namespace

void LogTap::write(LogLevel level, std::string_view message, std::span<const LogField> fields) {
    if (!is_enabled(level)) return;
    Line line{wall_clock_(), level, std::string(message), log_attributes(fields)};
    const std::size_t size_bytes = sizeof(Line) + line.message.size() + line.attributes.size();
    const std::lock_guard lock(mutex_);
    if (size_bytes_ + size_bytes > kBytesMax) {
        ++dropped_;
        return;
    }
    size_bytes_ += size_bytes;
    lines_.push_back(std::move(line));
}

bool LogTap::has_lines() {
    const std::lock_guard lock(mutex_);
    return !lines_.empty() || dropped_ > 0;
}

void LogTap::move_to(telemetry::Rows& rows, std::string_view resource) {
    std::unique_lock lock(mutex_);
    std::vector<Line> lines = std::exchange(lines_, {});
    const std::uint64_t dropped = std::exchange(dropped_, 0);
    size_bytes_ = 0;
    lock.unlock();
    if (dropped > 0) {
        const LogField count("lines", dropped);
        lines.push_back({wall_clock_(), LogLevel::kWarn,
                         "log lines were dropped here; see standard error",
                         log_attributes({&count, 1})});
    }
    for (const Line& line : lines) {
        rows.add(telemetry::LogLine{.time_ns = static_cast<std::uint64_t>(line.time_ns),
                                    .severity = log_level_name(line.level),
                                    .service = kService,
                                    .message = line.message,
                                    .severity_number = severity_number_of(line.level),
                                    .attributes = line.attributes,
                                    .resource = resource});
    }
}

}  // namespace dlog::observe
