/// Handles telemetry ingestion requests.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/memory_budget.h"
#include "http/response.h"
#include "http/server.h"
#include "node/core.h"
#include "port/task.h"
#include "telemetry/decode.h"
#include "telemetry/node/otlp/counts.h"
#include "telemetry/node/otlp/requests.h"
#include "telemetry/node/otlp/store.h"
#include "telemetry/sampling.h"
#include "telemetry/series_limit.h"
#include "web/route.h"

namespace dlog::otlp {

struct Config {
    telemetry::SeriesLimit::Config series;
    telemetry::SamplingConfig sampling;
    bool adds_classic_histograms = true;
    /// telemetry.clients.bytes.per.second
    std::size_t client_bytes_per_second = 16 << 10;
};

/// Confined to one core. Must outlive its routes.
class Receiver {
  public:
    /// Limits a request body before decompression.
    static constexpr std::size_t kBodyBytesMax = 16 << 20;
    /// Limits the requests being decoded or written concurrently. One user may use an eighth of
    /// them.
    static constexpr std::size_t kRequestsMax = 128;
    /// A request that is queued for longer is rejected with a retriable error.
    static constexpr Duration kQueueMax = seconds(5);

    Receiver(node::Core& core, Store& store, Counts& counts, const Config& config);

    /// Returns the routes for OTLP/HTTP and Prometheus remote write.
    [[nodiscard]] std::vector<web::Route> http_routes();
    [[nodiscard]] std::vector<web::Route> grpc_routes();

  private:
    /// What the receiver remembers about the metrics of one tenant, or of all other users.
    struct KnownMetrics {
        /// Used on the thread pool by the holder of `series_turn_`.
        telemetry::SeriesLimit series;
        /// Maps each metric name to a hash of its recently written metadata.
        std::unordered_map<std::string, std::size_t> described = {};
        Instant described_until = {};
    };

    [[nodiscard]] KnownMetrics& known_metrics(const access::Caller& caller);
    [[nodiscard]] web::Route route(std::string path, Entry entry);
    [[nodiscard]] port::Task<http::Response> answer(Entry entry, http::Request request,
                                                    access::Caller caller);
    /// The error is an HTTP error response with a plain text body.
    [[nodiscard]] port::Task<std::expected<telemetry::Outcome, http::Response>> take(
        const telemetry::Request* request, const access::Caller* caller,
        const port::StopSignal* gone);
    [[nodiscard]] port::Task<std::expected<telemetry::Outcome, telemetry::Rejection>> decode(
        const telemetry::Request* request, const access::Caller* caller);
    [[nodiscard]] telemetry::Rules rules_for(telemetry::Table signal, const access::Caller& caller);
    /// Writes the metric metadata that has changed, if the caller is authorized to.
    [[nodiscard]] port::Task<void> write_metadata(access::Caller caller,
                                                  std::vector<telemetry::MetricInfo> metadata);
    /// Counts the rejection, and returns it as an error.
    [[nodiscard]] std::unexpected<http::Response> reject(Rejected reason, http::Response rejection);
    [[nodiscard]] std::unexpected<http::Response> reject_write(const std::string& topic,
                                                               const client::Error& error);
    void note_drops(telemetry::Table signal, const access::Caller& caller,
                    const telemetry::Outcome& outcome);

    node::Core& core_;
    Store& store_;
    Counts& counts_;
    const Config config_;
    // These budgets count requests, not bytes.
    guard::MemoryBudget requests_{kRequestsMax};
    guard::MemoryBudget decoders_;
    guard::MemoryBudget series_turn_{1};
    /// By tenant. An entry is created by the first metrics request.
    std::map<std::string, KnownMetrics> known_metrics_;
    std::array<Instant, Counts::kSignalCount> silent_until_ = {};
};

}  // namespace dlog::otlp
