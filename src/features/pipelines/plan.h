/// Decides from the metadata whether a pipeline may run, and with which topics and code.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rules.h"
#include "base/ids.h"
#include "node/metadata_snapshot.h"
#include "schema/columns.h"
#include "schema/pipeline.h"

namespace dlog::pipelines {

struct PlannedTopic {
    std::string name = {};
    /// The id of the topic, or of its original if it is a copy, which has the same offsets.
    std::string id = {};
    TopicId own_id = {};
    std::int32_t partition_count = 0;

    bool operator==(const PlannedTopic&) const = default;
};

/// All that an attempt depends on. Two equal plans behave alike.
struct Plan {
    std::string topic;  ///< the pipeline's own
    TopicId topic_id;
    access::Caller owner;
    /// For a trigger that calls a function, this also has the function's module, environment and
    /// outputs.
    schema::Pipeline pipeline;
    std::string module_topic = {};
    PlannedTopic input = {};
    /// How the input's records are read: its declared columns, its format and its subjects.
    std::vector<schema::Column> columns = {};
    std::shared_ptr<const cdc::TableFormat> cdc = {};
    std::string subject_stem = {};
    std::vector<PlannedTopic> outputs = {};

    [[nodiscard]] std::string name() const { return topic.substr(0, topic.rfind('.')); }
    bool operator==(const Plan&) const = default;
};

/// The error is a message for the pipeline's owner.
using PlanResult = std::expected<Plan, std::string>;

/// See `deployments::revision_of`.
[[nodiscard]] std::string revision_of(const node::TopicView& topic);

/// False for an ordinary topic, and for a pipeline that is paused, dropped, or being copied.
[[nodiscard]] bool is_enabled(const node::TopicView& topic);

/// Each pattern is `HOST[:PORT]` or `*.DOMAIN[:PORT]`. Without a port, it allows the default port
/// of the URL's scheme.
[[nodiscard]] std::expected<void, std::string> check_webhook(std::string_view url,
                                                             std::span<const std::string> patterns);

/// Plans the pipelines of one metadata snapshot. The arguments must outlive it.
class Planner {
  public:
    /// `writers` are all pipelines and live views of the cluster.
    Planner(const node::MetadataSnapshot& view, const access::Policy& policy,
            std::span<const std::string> allowed_hosts, const std::set<TopicId>& writers);

    /// `topic` must be enabled.
    [[nodiscard]] PlanResult plan(const node::TopicView& topic) const;

  private:
    using Check = std::expected<void, std::string>;

    [[nodiscard]] PlanResult resolve(const node::TopicView& topic) const;
    [[nodiscard]] Check add_function(Plan& plan) const;
    [[nodiscard]] std::expected<const node::TopicView*, std::string> find(
        const access::Caller& user, access::Operation operation, const std::string& name) const;
    void add_view_edges(const node::TopicView& view);
    [[nodiscard]] bool leads_to(const std::string& from, const std::string& to) const;

    const node::MetadataSnapshot& view_;
    const access::Policy& policy_;
    const std::span<const std::string> allowed_hosts_;
    /// From each topic to those that are derived from it. An edge counts only if its owner has the
    /// privileges for it, or else anybody could stop a pipeline by defining its inverse.
    std::multimap<std::string, std::string> edges_;
};

}  // namespace dlog::pipelines
