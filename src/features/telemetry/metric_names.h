/// Prometheus' names for OpenTelemetry's metrics and attributes (OpenTelemetry's specification,
/// "Prometheus and OpenMetrics Compatibility").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::telemetry {

enum class MetricType : std::uint8_t { kGauge, kCounter, kUpDownCounter, kHistogram, kSummary };

/// Translates a UCUM unit: "By/s" -> "bytes_per_second".
[[nodiscard]] std::string prometheus_unit(std::string_view unit);

/// "http.server.duration" in "s" -> "http_server_duration_seconds". A counter's name ends with
/// "_total".
[[nodiscard]] std::string prometheus_name(std::string_view name, std::string_view unit,
                                          MetricType type);

/// "http.route" -> "http_route".
[[nodiscard]] std::string prometheus_label(std::string_view key);

}  // namespace dlog::telemetry
