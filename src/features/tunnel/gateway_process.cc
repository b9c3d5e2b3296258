#include "tunnel/gateway_process.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/log.h"
#include "base/parse_number.h"
#include "node/metric_sums.h"
#include "port/close_after.h"

namespace dlog::tunnel {

namespace {

constexpr RetryPolicy kGatewayRetry{milliseconds(250), seconds(10)};
constexpr Duration kExitTimeout = seconds(2);
constexpr std::size_t kStatusLineBytesMax = 4096;

constexpr std::string_view kMetricPrefix = "dlog_tunnel_";
constexpr std::pair<std::string_view, std::string_view> kGatewayMetrics[] = {
    {"dlog_tunnel_peers", "WireGuard peers that the gateway accepts."},
    {"dlog_tunnel_active_peers", "WireGuard peers with a recent handshake."},
    {"dlog_tunnel_connections", "Open connections through the gateway."},
    {"dlog_tunnel_received_bytes_total", "Bytes that the gateway received from peers."},
    {"dlog_tunnel_sent_bytes_total", "Bytes that the gateway sent to peers."},
    {"dlog_tunnel_rejected_connections_total", "Connections of peers that the gateway rejected."},
    {"dlog_tunnel_key_exchanges_total", "Completed ML-KEM exchanges."},
    {"dlog_tunnel_expired_keys_total", "Hybrid tunnels that closed because their key expired."}};

std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return word;
}

}  // namespace

port::Task<void> GatewayProcess::supervise() {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    for (Backoff backoff; !core_.stopping.is_raised(); ++restart_count_) {
        const Instant began = clock.now();
        co_await run_once();
        if (clock.now() - began > kGatewayRetry.max) backoff.reset();
        (void)co_await core_.stopping.pause_for(clock, backoff.next(kGatewayRetry));
    }
}

port::Task<void> GatewayProcess::run_once() {
    const port::StartResult started = launcher_();
    if (!started) {
        core_.ports.log.error("cannot start the WireGuard gateway", {{"reason", started.error()}});
        co_return;
    }
    port::Connection& stream = *started->streams.at(0);
    co_await read_status(&stream);
    stream.close();
    is_ready_ = false;
    metrics_.clear();
    const std::string reason = co_await started->process->ended(kExitTimeout);
    if (!core_.stopping.is_raised())
        core_.ports.log.warn("the WireGuard gateway exited, and will be restarted",
                             {{"reason", reason}});
}

port::Task<void> GatewayProcess::read_status(port::Connection* stream) {
    const port::CloseAtStop at_stop(core_.stopping, *stream);
    std::array<std::uint8_t, kStatusLineBytesMax> chunk{};
    std::string line;
    while (true) {
        const auto count = co_await stream->read(chunk);
        if (count.value_or(0) == 0) co_return;
        for (const char c : as_text(ByteView(chunk).first(*count))) {
            if (c == '\n') {
                apply_status(std::exchange(line, {}));
            } else if (line.size() < kStatusLineBytesMax) {
                line += c;
            }
        }
    }
}

void GatewayProcess::apply_status(std::string_view line) {
    LogSink& log = core_.ports.log;
    const std::string_view kind = take_word(line);
    if (kind == "metric") {
        const std::string_view reported = take_word(line);
        for (const auto& [name, help] : kGatewayMetrics) {
            if (name.substr(kMetricPrefix.size()) == reported)
                metrics_[name] = parse_prefix<std::uint64_t>(line);
        }
    } else if (kind == "ready") {
        is_ready_ = true;
        log.info("the WireGuard gateway is ready");
    } else if (kind == "info") {
        log.info("WireGuard gateway status", {{"detail", line}});
    } else if (kind == "warn") {
        log.warn("WireGuard gateway warning", {{"detail", line}});
    } else {
        log.error("WireGuard gateway error", {{"detail", line}});
    }
}

std::string GatewayProcess::metrics_text() const {
    node::MetricSums sums;
    sums.gauge("dlog_tunnel_up", "1 if the WireGuard gateway is ready.", is_ready_ ? 1 : 0);
    sums.counter("dlog_tunnel_restarts_total", "Restarts of the WireGuard gateway.",
                 restart_count_);
    for (const auto& [name, help] : kGatewayMetrics) {
        const std::uint64_t value = metrics_.contains(name) ? metrics_.at(name) : 0;
        if (name.ends_with("_total")) {
            sums.counter(name, help, value);
        } else {
            sums.gauge(name, help, value);
        }
    }
    return sums.text();
}

}  // namespace dlog::tunnel
