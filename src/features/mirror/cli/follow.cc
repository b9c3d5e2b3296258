#include "mirror/cli/follow.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "http/server.h"
#include "mirror/automatic/standby.h"
#include "mirror/cli/automatic.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"

namespace dlog::cli {

namespace {

/// Limits the output when a cluster is down and every partition reports the same problem.
constexpr std::size_t kProblemsShown = 5;

class MetricsHandler final : public http::Handler {
  public:
    explicit MetricsHandler(std::function<std::string()> metrics) : metrics_(std::move(metrics)) {}
    port::Task<http::Response> answer(http::Request request) override {
        if (request.head.path != "/metrics") co_return http::rejection(404);
        if (request.head.method != "GET") co_return http::method_not_allowed("GET, HEAD");
        co_return http::Response{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                                 .body = metrics_()};
    }

  private:
    std::function<std::string()> metrics_;
};

std::string summary_of(const mirror::Status& status) {
    const mirror::Totals totals = status.totals();
    std::int64_t topics = 0;
    for (const mirror::TopicStatus& topic : status.topics)
        topics += topic.partitions.empty() ? 0 : 1;
    std::string text = plural(topics, "topic") + ", " + plural(totals.partitions, "partition") +
                       ": " + size_text(static_cast<std::uint64_t>(status.copied_bytes)) +
                       " copied, " + plural(totals.lag, "record") + " behind";
    if (totals.missed > 0) text += ", " + std::to_string(totals.missed) + " missed";
    if (const auto problems = status.all_problems(); !problems.empty()) {
        text += ", " + plural(std::ssize(problems), "problem");
    }
    return text;
}

struct Following {
    const port::Ports& ports;
    const FollowOptions& options;
    mirror::Mirror mirror;
    http::Server server;
    port::StopSignal ending = {};
    port::Gate helpers = {};
    std::set<std::string> told = {};
    std::optional<mirror::Standby> standby = {};

    [[nodiscard]] mirror::Status status() const {
        return standby ? standby->status() : mirror.status();
    }
    [[nodiscard]] std::string metrics() const {
        return mirror::status_metrics(status()) + (standby ? standby->metrics() : "");
    }

    /// Prints each problem once, when it first appears.
    void tell_problems(const mirror::Status& status) {
        const std::vector<std::string> problems = status.all_problems();
        std::size_t count = 0;
        for (const std::string& problem : problems) {
            if (!told.contains(problem) && ++count <= kProblemsShown) tell(kOk, problem);
        }
        if (count > kProblemsShown) {
            tell(kOk, "and " + std::to_string(count - kProblemsShown) +
                          " more problems; `dlog mirror status` shows them");
        }
        if (problems.empty() && !told.empty()) tell(kOk, "all problems are resolved");
        told = {problems.begin(), problems.end()};
    }
};

port::Task<void> report_periodically([[maybe_unused]] port::Gate::Hold hold, Following* following) {
    port::Clock& clock = following->ports.clock;
    const FollowOptions& options = following->options;
    std::string last;
    while (co_await following->ending.pause_for(clock, options.config.interval)) {
        const mirror::Status status = following->status();
        following->tell_problems(status);
        std::string line = summary_of(status);
        if (options.is_quiet || line == last) continue;
        static_cast<void>(write_out(options.is_json
                                        ? mirror::status_json(status) + '\n'
                                        : utc_text(clock.wall_now()) + ' ' + line + '\n'));
        last = std::move(line);
    }
}

port::Task<void> accept_metrics_clients([[maybe_unused]] port::Gate::Hold hold,
                                        Following* following, port::Listener* listener) {
    while (!following->ending.is_raised()) {
        auto connection = co_await listener->accept();
        if (connection) {
            following->server.serve(
                *std::move(connection),
                std::make_unique<MetricsHandler>([following] { return following->metrics(); }));
        } else {
            static_cast<void>(
                co_await following->ending.pause_for(following->ports.clock, milliseconds(100)));
        }
    }
}

}  // namespace

std::expected<mirror::Selection, std::string> topics_of(const Invocation& invocation) {
    return mirror::Selection::make(invocation.all("topics"), invocation.all("exclude"));
}

std::expected<mirror::MirrorConfig, std::string> mirror_config_of(const Invocation& invocation) {
    mirror::MirrorConfig config{.copies_users = invocation.is_on("users"),
                                .trusts_view_owners = invocation.is_on("trust-view-owners")};
    DLOG_TRY_ASSIGN(config.topics, topics_of(invocation));
    config.uses_snapshots = !invocation.is_on("no-snapshots");
    if (const auto patterns = invocation.all("snapshot-topics"); !patterns.empty()) {
        if (!config.uses_snapshots)
            return unexpected("--snapshot-topics contradicts --no-snapshots");
        DLOG_TRY_ASSIGN(config.snapshot_topics, mirror::Selection::make(patterns, {}));
    }
    DLOG_TRY_ASSIGN(config.groups, mirror::Selection::make(invocation.all("groups"),
                                                           invocation.all("exclude-groups")));
    return config;
}

std::expected<FollowOptions, std::string> follow_options_of(const Invocation& invocation) {
    FollowOptions options{.is_quiet = invocation.is_on("quiet"),
                          .is_json = invocation.is_on("json")};
    DLOG_TRY_ASSIGN(options.config, mirror_config_of(invocation));
    options.config.is_once = invocation.is_on("once");
    DLOG_TRY_ASSIGN(const std::int64_t interval_ms,
                    whole_number("interval-ms", invocation.option("interval-ms"), 10, 3'600'000));
    options.config.interval = milliseconds(interval_ms);
    const bool has_witness = !invocation.all("witness").empty();
    options.on_failover = invocation.option("on-failover");
    if (has_witness && options.config.is_once) return unexpected("--witness contradicts --once");
    if (!has_witness && !options.on_failover.empty())
        return unexpected("--on-failover needs --witness");
    const std::string address = invocation.option("http");
    if (!address.empty() && !port::parse_endpoint(address, options.http.emplace())) {
        return unexpected("--http must be HOST:PORT, not " + address);
    }
    return options;
}

port::Task<void> stop_following([[maybe_unused]] port::Gate::Hold hold, Following* following,
                                ClusterPair* both) {
    constexpr Duration kLastCheckTimeout = seconds(3);
    if (following->standby) following->standby->stop();
    following->mirror.stop();
    both->sites.target.close();
    co_await following->mirror.check_schemas_at_end(both->ports.clock.now() + kLastCheckTimeout);
    both->sites.source.close();
}

port::Task<int> follow(ClusterPair* both, FollowOptions options) {
    const port::Ports& ports = both->ports;
    port::ListenerPtr listener;
    if (options.http) {
        auto listening = co_await ports.net.listen(*options.http);
        if (!listening) {
            co_return tell(kFailed, "cannot listen on " + options.http->text() + ": " +
                                        std::string(port::net_error_name(listening.error())));
        }
        listener = *std::move(listening);
    }
    Following following{ports, options, {both->sites, options.config}, http::Server(ports)};
    if (both->witness != nullptr) {
        mirror::FailoverHook hook;
        if (!options.on_failover.empty())
            hook = [&] { return run_failover_hook(&ports, options.on_failover); };
        following.standby.emplace(both->sites, *both->witness, following.mirror, std::move(hook));
    }
    ports.spawn.spawn(report_periodically(following.helpers.enter(), &following));
    if (listener)
        ports.spawn.spawn(
            accept_metrics_clients(following.helpers.enter(), &following, listener.get()));
    // With --once, a signal terminates the process immediately, which is safe.
    if (!options.config.is_once) {
        both->stop = [&following, both] {
            both->ports.spawn.spawn(stop_following(following.helpers.enter(), &following, both));
        };
    }
    co_await (following.standby ? following.standby->run() : following.mirror.run());
    both->stop = {};
    following.ending.raise();
    if (listener) listener->close();
    following.server.close();
    co_await following.server.drain();
    while (following.helpers.held() > 0) co_await following.helpers.left().wait();
    if (!options.config.is_once) co_return kOk;
    const mirror::Status status = following.mirror.status();
    following.tell_problems(status);
    if (options.is_json || !options.is_quiet) {
        static_cast<void>(
            write_out((options.is_json ? mirror::status_json(status) : summary_of(status)) + '\n'));
    }
    co_return following.told.empty() && status.totals().missed == 0 ? kOk : kFailed;
}

}  // namespace dlog::cli
