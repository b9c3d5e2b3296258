/// Alerts as a service of the node.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "alerting/listing.h"
#include "alerts/evaluator.h"
#include "alerts/settings.h"
#include "base/ids.h"
#include "http/response.h"
#include "http/server.h"
#include "node/core.h"
#include "otlp/store.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::alerts {

/// Belongs to core 0, which is `home`. Make it before the node starts: it adds a part to each core.
/// A node without rules has it too, to tell the alerts of the node that evaluates.
class Service {
  public:
    Service(node::Core& home, supervisor::Service& sql, otlp::Store& store, Settings settings);
    Service(const Service&) = delete;
    Service& operator=(const Service&) = delete;

    /// Reads the files for the first time. The error is for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> load();
    /// The node serves, and answers SQL.
    void start();
    /// The node begins to stop.
    void interrupt();
    [[nodiscard]] port::Task<void> stop();

    /// `GET /api/v1/rules` and `GET /api/v1/alerts`.
    [[nodiscard]] std::vector<web::Route> routes();

  private:
    class Part;
    /// The text of each file, or why it cannot be read.
    using Texts = std::vector<alerting::Result<std::string>>;
    using Groups = alerting::Result<std::vector<alerting::GroupPtr>>;

    [[nodiscard]] port::Task<Texts> read_files();
    [[nodiscard]] port::Task<Groups> parse_loaded();
    [[nodiscard]] port::Task<void> keep();
    [[nodiscard]] port::Task<void> follow_files();
    [[nodiscard]] port::Task<void> follow_leader();
    /// The node whose turn it is; nothing while there is none.
    [[nodiscard]] std::optional<NodeId> evaluating_node() const;
    [[nodiscard]] bool has_topic() const;

    [[nodiscard]] port::Task<http::Response> answer(http::Request request, access::Caller caller);
    [[nodiscard]] port::Task<std::optional<Buffer>> answer_node(node::Core* core, Buffer question);
    /// Returns nothing if this node does not know the alerts now, and no bytes if there are too
    /// many.
    [[nodiscard]] port::Task<std::optional<Buffer>> list(std::string question);

    node::Core& home_;
    otlp::Store& store_;
    const Settings settings_;
    Evaluator evaluator_;
    /// The texts that were parsed last, and those of the last look.
    Texts loaded_;
    Texts seen_;
    bool are_files_refused_ = false;
    port::StopSignal stopping_;
    port::Gate keeping_;
};

}  // namespace dlog::alerts
