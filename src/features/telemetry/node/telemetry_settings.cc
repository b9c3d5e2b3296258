#include "telemetry/node/telemetry_settings.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "daemon/config_keys.h"
#include "daemon/listener_security.h"

namespace dlog::telemetry {

namespace {

constexpr std::string_view kPortKeys[] = {"otlp.grpc", "otlp.http"};

bool is_open(const daemon::Config& config, std::string_view key) {
    const bool is_wanted =
        config.boolean("otlp") || config.source(key) > daemon::ConfigSource::kCluster;
    return is_wanted && config.text(key) != "off";
}

}  // namespace

bool opens_otlp(const daemon::Config& config) {
    return std::ranges::any_of(kPortKeys,
                               [&](std::string_view key) { return is_open(config, key); });
}

otlp::Config make_otlp_config(const daemon::Config& config) {
    const auto count_of = [&config](std::string_view key) {
        return static_cast<std::size_t>(config.integer(key));
    };
    return {.series = {.label_values_max = count_of("telemetry.label.values.max"),
                       .series_max = count_of("telemetry.series.max")},
            .sampling = {.keep_percent = config.integer("telemetry.traces.keep.percent"),
                         .slow_span = milliseconds(config.integer("telemetry.traces.slow.ms")),
                         .wait = milliseconds(config.integer("telemetry.traces.wait.ms"))},
            .adds_classic_histograms = config.boolean("telemetry.histograms.classic"),
            .client_bytes_per_second = count_of("telemetry.clients.bytes.per.second")};
}

daemon::ConfigResult<std::vector<otlp::Port>> make_otlp_ports(
    const daemon::Config& config, std::span<const node::Listener> listeners) {
    std::vector<otlp::Port> ports;
    for (const std::string_view key : kPortKeys) {
        ports.push_back({.flag = "--" + daemon::flag_name(key)});
        if (!is_open(config, key)) continue;
        DLOG_TRY_ASSIGN(ports.back().config, daemon::make_http_config(config, listeners, key));
    }
    return ports;
}

}  // namespace dlog::telemetry
