/// Creates spans for a sample of a client's produce requests, and writes them to dlog_traces.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/send_tracer.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "telemetry/rows.h"

namespace dlog::sdk {

/// Belongs to the client thread. Spans that cannot be written are dropped, so that they never delay
/// the application's records.
class SpanWriter final : public client::SendTracer {
  public:
    SpanWriter(const client::Cluster& cluster, std::string_view service,
               std::int64_t traces_per_second);

    /// Creates dlog_traces if it does not exist.
    [[nodiscard]] static port::Task<client::Result<void>> ensure_topic(client::Cluster* cluster,
                                                                       Instant deadline);

    [[nodiscard]] std::optional<protocol::TraceContext> begin() override;
    void end(const client::SentRequest& request) override;

    /// Stops accepting spans, and writes the buffered ones. Gives up at the deadline.
    [[nodiscard]] port::Task<void> finish(Instant deadline);

  private:
    /// Runs while there are spans to write.
    port::Task<void> write_soon(port::Gate::Hold hold);
    [[nodiscard]] port::Task<void> write(std::vector<Buffer> batches);
    [[nodiscard]] std::uint64_t new_id();

    /// Separate connections: responses arrive in order, so on a shared one a slow write of spans
    /// would delay the application's records.
    client::Cluster cluster_;
    port::Clock& clock_;
    const std::string service_;
    const std::string resource_;
    const Duration pace_;
    /// No request is traced before this time.
    Instant next_;
    std::optional<telemetry::Rows> rows_;  ///< not set if no spans are buffered
    port::StopSignal finishing_;
    bool is_given_up_ = false;
    /// Signalled when spans are delivered or fail, or when the writer gives up.
    port::Notifier changed_;
    port::Gate writing_;
};

}  // namespace dlog::sdk
