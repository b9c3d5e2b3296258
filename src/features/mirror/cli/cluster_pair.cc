#include "mirror/cli/cluster_pair.h"

#include <algorithm>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/profile.h"
#include "cli/session.h"
#include "cli/target.h"
#include "cli/terminal.h"
#include "client/cluster.h"
#include "client/security.h"
#include "protocol/copy_client.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

struct Site {
    client::ClusterConfig config;
    client::Security security;
    /// Must outlive the command body, because connections that are closing still use these ports.
    std::unique_ptr<client::SecurePorts> secured = nullptr;
};

struct ClusterPairRun {
    Site source;
    Site target;
    Reach reach;
    ClusterPairBody body;
    std::optional<Site> witness = {};
    std::function<void()> stop = {};
    int exit_code = kFailed;
};

/// `option` is "from", "to" or "witness". DLOG_PROFILE is ignored, since it would apply the same
/// credentials to both clusters.
std::expected<Site, std::string> site_of(const Invocation& invocation, const std::string& option) {
    const std::string given = invocation.option(option);
    if (given.empty()) {
        return unexpected("--" + option + " is missing: give HOST:PORT, or the name of a profile");
    }
    Settings settings = {{"bootstrap.servers", given}};
    if (!given.contains(':')) {
        DLOG_TRY_ASSIGN(settings, read_profile(given));
    }
    Invocation own;
    for (std::string& one : invocation.all(option + "-setting")) {
        own.options.emplace_back("setting", std::move(one));
    }
    DLOG_TRY(add_given_settings(own, settings));
    auto endpoints = client::parse_bootstrap(settings["bootstrap.servers"]);
    if (!endpoints) return unexpected("--" + option + ": " + endpoints.error());
    settings.erase("bootstrap.servers");
    DLOG_TRY(add_password(settings));
    DLOG_TRY_ASSIGN(auto security, security_of(settings));
    DLOG_TRY_ASSIGN(const std::int64_t timeout_ms,
                    whole_number("timeout-ms", invocation.option("timeout-ms"), 1, 86'400'000));
    client::ClusterConfig config{.bootstrap = *std::move(endpoints),
                                 .request_timeout = milliseconds(timeout_ms)};
    config.connection.client_id = protocol::kCopyClientId;
    config.connection.connect_timeout = milliseconds(
        std::clamp<std::int64_t>(timeout_ms / std::ssize(config.bootstrap), 1, 10'000));
    return Site{.config = std::move(config), .security = std::move(security)};
}

port::Task<int> run_pair_body(ClusterPair* both, ClusterPairRun* run) {
    if (run->reach != Reach::kLater && run->reach != Reach::kSourceOnly) {
        const auto target = mirror::at_target(co_await both->sites.target.any_connection());
        if (!target) co_return report_mirror_error(target.error());
    }
    if (run->reach == Reach::kBoth || run->reach == Reach::kSourceOnly) {
        const auto source = mirror::at_source(co_await both->sites.source.any_connection());
        if (!source) co_return report_mirror_error(source.error());
    }
    co_return co_await run->body(*both);
}

port::Task<void> connect_and_run(const port::Ports* ports, ClusterPairRun* run) {
    for (Site* const site : {&run->source, &run->target, run->witness ? &*run->witness : nullptr}) {
        if (site == nullptr) continue;
        auto secured = client::SecurePorts::open(*ports, site->security);
        if (!secured) {
            run->exit_code = tell(kUsage, secured.error());
            co_return;
        }
        site->secured = *std::move(secured);
        site->secured->prepare(site->config.connection);
    }
    client::Cluster source(run->source.secured->ports(), run->source.config);
    client::Cluster target(run->target.secured->ports(), run->target.config);
    mirror::Sites sites{source, target, [](const std::string& text) { tell(kOk, text); }};
    std::optional<client::Cluster> witness;
    if (run->witness) witness.emplace(run->witness->secured->ports(), run->witness->config);
    ClusterPair both{*ports, sites, run->stop, witness ? &*witness : nullptr};
    run->exit_code = co_await run_pair_body(&both, run);
}

}  // namespace

int run_on_cluster_pair(const Invocation& invocation, Reach reach, ClusterPairBody body) {
    auto target = site_of(invocation, reach == Reach::kSourceOnly ? "from" : "to");
    if (!target) return tell(kUsage, target.error());
    const bool is_one = reach == Reach::kTargetOnly || reach == Reach::kSourceOnly;
    auto source = is_one ? Site{target->config, target->security} : site_of(invocation, "from");
    if (!source) return tell(kUsage, source.error());
    ClusterPairRun run{*std::move(source), *std::move(target), reach, std::move(body)};
    if (!invocation.all("witness").empty()) {
        auto witness = site_of(invocation, "witness");
        if (!witness) return tell(kUsage, witness.error());
        run.witness = *std::move(witness);
    }
    reactor::Reactor reactor(
        {.core_count = 1, .io_threads = 1, .compute_threads = 2, .handles_signals = true});
    reactor.on_signal([&run](int signal) {
        if (!run.stop) end_by(signal);
        std::exchange(run.stop, {})();
    });
    reactor.run_and_wait(CoreId(0),
                         [&](port::Ports& ports) { return connect_and_run(&ports, &run); });
    reactor.stop();
    return run.exit_code;
}

int report_mirror_error(const client::Error& error) {
    const bool is_unreachable =
        error.kind == client::ErrorKind::kUnreachable || error.kind == client::ErrorKind::kTimedOut;
    return tell(is_unreachable ? kUnreachable : kFailed, error.text());
}

}  // namespace dlog::cli
