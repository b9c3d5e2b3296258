#include "telemetry/node/alerts/service.h"

#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/joined.h"
#include "base/log.h"
#include "base/result.h"
#include "base/split.h"
#include "control/cluster_side.h"
#include "http/request_head.h"
#include "node/cross_core.h"
#include "node/part.h"
#include "node/singleton_leader.h"
#include "port/clock.h"
#include "port/disk.h"
#include "replicas/call_kinds.h"
#include "telemetry/promql/alerting/rule_file.h"
#include "telemetry/promql/alerting/yaml_tree.h"
#include "telemetry/promql/template/functions.h"
#include "telemetry/tables.h"
#include "web/json_response.h"
#include "web/user_client.h"
#include "wire/api/failure.h"

namespace dlog::alerts {

using port::Task;

namespace {

constexpr std::string_view kRulesPath = "/api/v1/rules";
constexpr std::string_view kAlertsPath = "/api/v1/alerts";

/// The interval for polling the rule files and the partition leader.
constexpr Duration kLookInterval = milliseconds(500);
constexpr Duration kCallTimeout = seconds(10);
constexpr std::size_t kListingBytesMax = 64 << 20;

std::string_view metrics_topic() {
    return telemetry::topic_of(telemetry::Table::kMetrics);
}

Task<alerting::Result<std::string>> read_rules(port::Disk* disk, std::string file) {
    if (file == alerting::kBuiltinFile) co_return std::string(alerting::builtin_rules());
    const auto info = co_await disk->stat_path(file);
    if (info && info->size_bytes > alerting::kYamlBytesMax) {
        co_return unexpected(file + " exceeds 4 MiB");
    }
    const auto bytes = co_await port::read_file(*disk, file, alerting::kYamlBytesMax);
    if (bytes) co_return std::string(as_text(bytes->view()));
    co_return unexpected("cannot read " + file + ": " +
                         std::string(port::disk_error_name(bytes.error())));
}

/// Encodes the request as "PATH?PARAMETERS", which is also the body of the RPC between nodes.
std::string question_of(const http::RequestHead& head) {
    return head.path + '?' + joined(head.query, "&", [](const auto& one) {
               return gotemplate::query_escaped(one.first) + '=' +
                      gotemplate::query_escaped(one.second);
           });
}

http::Response rejection(int status, std::string_view error) {
    return web::json_response(api::rejection(kRulesPath, status, error).body, status);
}

}  // namespace

/// Handles RPCs from other nodes, and reports the alerting metrics.
class Service::Part final : public node::Part {
  public:
    Part(node::Core& core, Service& service) : core_(core), service_(service) {}

    void measure(node::MetricSums& sums) const override {
        if (&core_ != &service_.home_ || service_.settings_.files.empty()) return;
        service_.evaluator_.measure(sums);
        sums.gauge("dlog_alerts_files_refused",
                   "1 while the rule files are invalid and the previous rules apply.",
                   service_.are_files_rejected_ ? 1 : 0);
    }

    [[nodiscard]] std::vector<node::Call> calls() override {
        return {{replicas::kAlertsCall, [this](node::Core& core, Buffer question) {
                     return service_.handle_rpc(&core, std::move(question));
                 }}};
    }

  private:
    node::Core& core_;
    Service& service_;
};

Service::Service(node::Core& home, supervisor::Service& sql, otlp::Store& store, Settings settings)
    : home_(home),
      store_(store),
      settings_(std::move(settings)),
      evaluator_(home, sql, store, settings_) {
    for (node::Core* const core : home.shared.cores) core->parts.add<Part>(*core, *this);
}

Task<std::expected<void, std::string>> Service::load() {
    if (settings_.files.empty()) co_return {};
    loaded_ = co_await read_files();
    Groups groups = co_await parse_loaded();
    if (!groups) co_return unexpected("Cannot load the rules in alerts.rules: " + groups.error());
    co_await evaluator_.replace(*std::move(groups));
    co_return {};
}

void Service::start() {
    if (!settings_.files.empty()) home_.ports.spawn.spawn(keep());
}

void Service::interrupt() {
    stopping_.raise();
    evaluator_.interrupt();
}

Task<void> Service::stop() {
    interrupt();
    while (keeping_.held() > 0) co_await keeping_.left().wait();
    co_await evaluator_.stop();
}

Task<Service::Texts> Service::read_files() {
    Texts texts;
    for (const std::string& file : settings_.files) {
        texts.push_back(co_await read_rules(&home_.ports.disk, file));
    }
    co_return texts;
}

Task<Service::Groups> Service::parse_loaded() {
    std::vector<alerting::GroupPtr> all;
    std::vector<std::string> errors;
    co_await home_.ports.spawn.offload([&] {
        for (std::size_t i = 0; i < loaded_.size(); ++i) {
            const Groups groups = loaded_[i]
                                      ? alerting::parse_rule_file(settings_.files[i], *loaded_[i])
                                      : unexpected(loaded_[i].error());
            if (groups) all.insert(all.end(), groups->begin(), groups->end());
            if (!groups) errors.push_back(groups.error());
        }
    });
    if (errors.empty()) co_return all;
    co_return unexpected(joined(split_at(joined(errors, "\n"), '\n'), "; "));
}

Task<void> Service::keep() {
    const port::Gate::Hold hold = keeping_.enter();
    do {
        co_await follow_files();
        co_await follow_leader();
    } while (co_await stopping_.pause_for(home_.ports.clock, kLookInterval));
}

Task<void> Service::follow_files() {
    Texts texts = co_await read_files();
    // A partly written file may look valid or empty, so it must be identical in two consecutive
    // polls.
    const bool has_settled = texts == seen_;
    seen_ = std::move(texts);
    if (!has_settled || seen_ == loaded_) co_return;
    loaded_ = seen_;
    Groups groups = co_await parse_loaded();
    are_files_rejected_ = !groups;
    if (!groups) {
        home_.ports.log.error("cannot load the changed rules; keeping the old ones",
                              {{"reason", groups.error()}});
        co_return;
    }
    const bool was_running = evaluator_.is_running();
    co_await evaluator_.halt();
    co_await evaluator_.replace(*std::move(groups));
    home_.ports.log.info("the rules were reloaded");
    if (was_running && !stopping_.is_raised()) evaluator_.run();
}

Task<void> Service::follow_leader() {
    if (stopping_.is_raised()) co_return;
    const bool is_my_turn = evaluating_node() == home_.config.node_id;
    if (is_my_turn && !evaluator_.is_running()) {
        home_.ports.log.info("this node evaluates the rules");
        evaluator_.run();
    } else if (!is_my_turn && evaluator_.is_running()) {
        home_.ports.log.info("this node no longer evaluates the rules");
        co_await evaluator_.halt();
        evaluator_.forget();
    } else if (!is_my_turn && !has_topic()) {
        // No node evaluates rules until the topic exists. If this fails, the next poll retries.
        const port::Gate::Hold hold = home_.work.enter();
        (void)co_await store_.make_topic(telemetry::Table::kMetrics);
    }
}

bool Service::has_topic() const {
    return home_.view != nullptr && home_.view->find(metrics_topic()) != nullptr;
}

std::optional<NodeId> Service::evaluating_node() const {
    if (home_.shared.cluster == nullptr) return home_.config.node_id;
    if (!has_topic()) return std::nullopt;
    return node::first_leader(home_, home_.view->find(metrics_topic())->topic->id);
}

std::vector<web::Route> Service::routes() {
    std::vector<web::Route> routes;
    for (const std::string_view path : {kRulesPath, kAlertsPath}) {
        routes.push_back({.method = "GET",
                          .path = std::string(path),
                          .answer = [this](http::Request request, access::Caller caller) {
                              return answer(std::move(request), std::move(caller));
                          }});
    }
    return routes;
}

Task<http::Response> Service::answer(http::Request request, access::Caller caller) {
    if (!web::may(home_, caller, access::Operation::kRead, access::ResourceType::kTopic,
                  metrics_topic())) {
        co_return rejection(403, "listing rules and alerts requires read access to " +
                                     std::string(metrics_topic()));
    }
    if (const auto checked = alerting::check_parameters(request.head.query); !checked) {
        co_return rejection(400, checked.error());
    }
    const std::string question = question_of(request.head);
    const NodeId self = home_.config.node_id;
    const NodeId node = evaluating_node().value_or(self);
    std::optional<Buffer> json;
    if (node != self) {
        json = co_await home_.cluster_side->ask(node, replicas::kAlertsCall,
                                                Buffer::copy_of(as_bytes(question)),
                                                home_.ports.clock.now() + kCallTimeout);
    } else {
        json = co_await list(question);
    }
    if (!json) co_return rejection(503, "no node is currently evaluating the rules");
    if (json->empty()) {
        co_return rejection(
            422, "the rule list is too large; filter it with /api/v1/rules?rule_name[]=NAME");
    }
    co_return web::json_response(std::string(as_text(json->view())));
}

Task<std::optional<Buffer>> Service::handle_rpc(node::Core* core, Buffer question) {
    const std::string text(as_text(question.view()));
    co_return co_await node::on(core, &home_, [&](node::Core& /*home*/) { return list(text); });
}

Task<std::optional<Buffer>> Service::list(std::string question) {
    const std::size_t mark = question.find('?');
    const auto parameters = http::parse_parameters(std::string_view(question).substr(mark + 1));
    const bool is_known = settings_.files.empty() || evaluator_.knows_alerts();
    if (!is_known || !parameters || stopping_.is_raised()) co_return std::nullopt;
    const port::Gate::Hold hold = keeping_.enter();
    const alerting::RuleSet rules = evaluator_.rules();
    Buffer answer;
    co_await home_.ports.spawn.offload([&] {
        const std::string json = question.starts_with(kAlertsPath)
                                     ? alerting::alerts_json(rules)
                                     : alerting::rules_json(rules, *parameters);
        if (json.size() <= kListingBytesMax) answer = Buffer::copy_of(as_bytes(json));
    });
    co_return answer;
}

}  // namespace dlog::alerts
