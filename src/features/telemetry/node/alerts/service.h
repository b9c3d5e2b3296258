/// The node's alerting service.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "http/response.h"
#include "http/server.h"
#include "node/core.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "telemetry/node/alerts/evaluator.h"
#include "telemetry/node/alerts/settings.h"
#include "telemetry/node/otlp/store.h"
#include "telemetry/promql/alerting/listing.h"
#include "web/route.h"

namespace dlog::alerts {

/// Runs on core 0 (`home`). Construct it before the node starts, because it registers a
/// `node::Part` on each core. A node without rules also runs this service, to forward alert
/// listings from the node that evaluates the rules.
class Service {
  public:
    Service(node::Core& home, supervisor::Service& sql, otlp::Store& store, Settings settings);
    Service(const Service&) = delete;
    Service& operator=(const Service&) = delete;

    /// Loads the rule files at startup. The error is a message for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> load();
    /// Call once the node serves clients and accepts SQL.
    void start();
    /// Call when the node begins to shut down.
    void interrupt();
    [[nodiscard]] port::Task<void> stop();

    /// `GET /api/v1/rules` and `GET /api/v1/alerts`.
    [[nodiscard]] std::vector<web::Route> routes();

  private:
    class Part;
    /// The contents of each rule file, or its read error.
    using Texts = std::vector<alerting::Result<std::string>>;
    using Groups = alerting::Result<std::vector<alerting::GroupPtr>>;

    [[nodiscard]] port::Task<Texts> read_files();
    [[nodiscard]] port::Task<Groups> parse_loaded();
    [[nodiscard]] port::Task<void> keep();
    [[nodiscard]] port::Task<void> follow_files();
    [[nodiscard]] port::Task<void> follow_leader();
    /// Returns the node that evaluates the rules, or nothing if there is currently none.
    [[nodiscard]] std::optional<NodeId> evaluating_node() const;
    [[nodiscard]] bool has_topic() const;

    [[nodiscard]] port::Task<http::Response> answer(http::Request request, access::Caller caller);
    [[nodiscard]] port::Task<std::optional<Buffer>> handle_rpc(node::Core* core, Buffer question);
    /// Returns nothing if this node has no alert state now, and an empty buffer if the listing is
    /// too large.
    [[nodiscard]] port::Task<std::optional<Buffer>> list(std::string question);

    node::Core& home_;
    otlp::Store& store_;
    const Settings settings_;
    Evaluator evaluator_;
    /// The file contents that were last parsed, and those read by the last poll.
    Texts loaded_;
    Texts seen_;
    bool are_files_rejected_ = false;
    port::StopSignal stopping_;
    port::Gate keeping_;
};

}  // namespace dlog::alerts
