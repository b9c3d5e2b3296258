/// Answers the requests that bring telemetry.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/memory_budget.h"
#include "http/response.h"
#include "http/server.h"
#include "node/core.h"
#include "otlp/counts.h"
#include "otlp/requests.h"
#include "otlp/store.h"
#include "port/task.h"
#include "telemetry/decode.h"
#include "telemetry/sampling.h"
#include "telemetry/series_limit.h"
#include "web/route.h"

namespace dlog::otlp {

struct Config {
    telemetry::SeriesLimit::Config series;
    telemetry::SamplingConfig sampling;
};

/// Belongs to one core, and outlives its routes.
class Receiver {
  public:
    /// For a body as it comes.
    static constexpr std::size_t kBodyBytesMax = 16 << 20;
    /// The requests that are decoded or written at once. One user has an eighth of them.
    static constexpr std::size_t kRequestsMax = 128;
    /// A request that has waited so long for its turn is told to come again.
    static constexpr Duration kQueueMost = seconds(5);

    Receiver(node::Core& core, Store& store, Counts& counts, const Config& config);

    /// The paths of OTLP by HTTP, and of remote write.
    [[nodiscard]] std::vector<web::Route> http_routes();
    [[nodiscard]] std::vector<web::Route> grpc_routes();

  private:
    [[nodiscard]] web::Route route(std::string path, Entry entry);
    [[nodiscard]] port::Task<http::Response> answer(Entry entry, http::Request request,
                                                    access::Caller caller);
    /// The error is a refusal in plain text.
    [[nodiscard]] port::Task<std::expected<telemetry::Outcome, http::Response>> take(
        const telemetry::Request* request, const access::Caller* caller,
        const port::StopSignal* gone);
    [[nodiscard]] port::Task<std::expected<telemetry::Outcome, telemetry::Refusal>> decode(
        const telemetry::Request* request);
    [[nodiscard]] telemetry::Rules rules_for(telemetry::Table signal);
    /// Writes what has changed, if the caller may.
    [[nodiscard]] port::Task<void> write_metadata(access::Caller caller,
                                                  std::vector<telemetry::MetricInfo> metadata);
    /// Counts the refusal, and returns it.
    [[nodiscard]] std::unexpected<http::Response> refuse(Refused reason, http::Response refusal);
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
    /// Made for the first metric. It is used on the pool, by the holder of `series_turn_`.
    std::optional<telemetry::SeriesLimit> series_;
    /// For each metric's name, a hash of the metadata that was written for it lately.
    std::unordered_map<std::string, std::size_t> described_;
    Instant described_until_;
    std::array<Instant, Counts::kSignalCount> silent_until_ = {};
};

}  // namespace dlog::otlp
