// `dlog federation run`: a member or observer beside its own cluster.
#include <unistd.h>

#include <filesystem>
#include <string>
#include <utility>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "daemon/executable.h"
#include "daemon/log_sink.h"
#include "federation/cli/federator/federator.h"
#include "federation/cli/handlers.h"
#include "federation/cli/identity_files.h"
#include "reactor/loop.h"
#include "reactor/process.h"

namespace dlog::cli {

namespace {

chain::Result<port::Endpoint> endpoint_option(const std::string& name, const std::string& text) {
    port::Endpoint endpoint;
    if (port::parse_endpoint(text, endpoint) && endpoint.port != 0) return endpoint;
    return unexpected("--" + name + " must be HOST:PORT, not " + text);
}

chain::Result<federator::DhtLauncher> dht_launcher(const Invocation& invocation,
                                                   std::string chain_id) {
    const std::vector<std::string> nodes = invocation.all("dht-node");
    if (!invocation.is_given("dht")) {
        if (!nodes.empty()) return unexpected("--dht-node needs --dht");
        return federator::DhtLauncher();
    }
    DLOG_TRY_ASSIGN(const port::Endpoint listen, endpoint_option("dht", invocation.option("dht")));
    for (const std::string& node : nodes) DLOG_TRY(endpoint_option("dht-node", node));
    const reactor::Command command{
        .program = daemon::find_program("dlog-dht"),
        .arguments = {std::move(chain_id), listen.text(), joined(nodes, ",")},
        .stream_count = 1};
    if (::access(command.program.c_str(), X_OK) != 0) {
        return unexpected("--dht needs the program " + command.program +
                          ": install a DLog package, or use `./run --with dht`");
    }
    return [command] { return reactor::start_process(*reactor::Loop::current(), command); };
}

/// Sets where the process listens, and which address it tells its peers.
chain::Result<void> set_addresses(const Invocation& invocation, federator::Options& options) {
    const chain::Charter& genesis = *options.member.genesis;
    const auto own = genesis.members.find(genesis.name_of(options.member.key.public_key()));
    const std::string agreed = own == genesis.members.end() ? "" : own->second.address;
    if (invocation.is_given("listen") || agreed.empty()) {
        DLOG_TRY_ASSIGN(options.listen, endpoint_option("listen", invocation.option("listen")));
    } else {
        DLOG_TRY_ASSIGN(options.listen, endpoint_option("listen", agreed));
        // The agreed address may be that of a proxy or a NAT.
        if (!options.listen.host.starts_with("127.")) options.listen.host = "0.0.0.0";
    }
    std::string& address = options.member.address;
    address = invocation.option("advertise");
    if (!address.empty()) DLOG_TRY(endpoint_option("advertise", address));
    const bool is_wildcard = options.listen.host == "0.0.0.0" || options.listen.host == "::";
    if (address.empty() && !is_wildcard) address = options.listen.text();
    if (invocation.option("rpc") != "none") {
        DLOG_TRY_ASSIGN(options.rpc, endpoint_option("rpc", invocation.option("rpc")));
    }
    options.member.seeds = invocation.all("seed");
    for (const std::string& seed : options.member.seeds) DLOG_TRY(endpoint_option("seed", seed));
    return {};
}

chain::Result<federator::Options> federator_options(const Invocation& invocation,
                                                    chain::PrivateKey key) {
    DLOG_TRY_ASSIGN(chain::CharterPtr genesis, read_genesis(invocation.arguments.front()));
    const std::string chain_id = chain::chain_id_of(*genesis);
    if (invocation.is_given("id") && invocation.option("id") != chain_id) {
        return unexpected(invocation.arguments.front() + " is the genesis of " + chain_id);
    }
    federator::Options options{.member = {std::move(key), std::move(genesis)}, .listen = {}};
    DLOG_TRY(set_addresses(invocation, options));
    options.is_restored = invocation.is_on("restored");
    options.member.forces_voting = invocation.is_on("force-voting");
    if (const std::string text = invocation.option("outbox-from");
        invocation.is_given("outbox-from")) {
        const std::size_t colon = text.find(':');
        const auto agreed = parse_as<std::int64_t>(text.substr(0, colon));
        const auto resume = parse_as<std::int64_t>(text.substr(colon + 1));
        if (colon == text.npos || agreed < 0 || resume < 0) {
            return unexpected(
                "--outbox-from must be AGREED:OFFSET, as `dlog federation status` explains");
        }
        options.outbox_from = {Offset(*agreed), Offset(*resume)};
    }
    DLOG_TRY_ASSIGN(options.hashes_per_second,
                    whole_number("hash-rate", invocation.option("hash-rate"), 0, 5'000'000));
    DLOG_TRY_ASSIGN(options.launch_dht, dht_launcher(invocation, chain_id));
    return options;
}

/// Returns an exit code.
port::Task<int> download_genesis(const port::Ports* ports, const Invocation* invocation,
                                 chain::PrivateKey key) {
    int exit_code = kUsage;
    for (const std::string& seed : invocation->all("seed")) {
        const auto peer = endpoint_option("seed", seed);
        if (!peer) co_return tell(kUsage, peer.error());
        const auto genesis =
            co_await federator::fetch_genesis(*ports, key, *peer, invocation->option("id"));
        if (!genesis) {
            exit_code = tell(genesis.error());
            continue;
        }
        const auto written = write_genesis(invocation->arguments.front(), **genesis);
        co_return written ? kOk : tell(kFailed, written.error());
    }
    co_return exit_code == kUsage ? tell(kUsage, "downloading the genesis needs --seed")
                                  : exit_code;
}

port::Task<int> federate(Session& session, const Invocation* invocation, chain::PrivateKey key,
                         std::optional<daemon::FileLogSink>* log) {
    std::error_code error;
    if (invocation->is_given("id") &&
        !std::filesystem::exists(invocation->arguments.front(), error)) {
        const int exit_code = co_await download_genesis(&session.ports, invocation, key);
        if (exit_code != kOk) co_return exit_code;
    }
    auto options = federator_options(*invocation, std::move(key));
    if (!options) co_return tell(kUsage, options.error());
    // The sink's thread starts here, so that it inherits the event loop's signal mask.
    log->emplace(STDERR_FILENO, daemon::LogFormat::kText, LogLevel::kInfo);
    const auto with_log = [log](const port::Ports& ports) {
        return port::Ports{ports.clock, ports.disk, ports.net, ports.spawn, ports.entropy, **log};
    };
    const port::Ports client_ports = with_log(session.cluster.ports());
    client::Cluster cluster(client_ports, session.cluster.config());
    session.cluster.close();
    federator::Federator federator(with_log(session.ports), cluster, *std::move(options));
    session.stop = [&federator] { federator.stop(); };
    const auto ran = co_await federator.run();
    session.stop = {};
    co_return ran ? kOk : tell(ran.error());
}

}  // namespace

int federation_run(const Invocation& invocation) {
    if (!invocation.is_given("key")) {
        return tell(kUsage, "--key is required\n  `dlog federation key FILE` generates a key");
    }
    const auto key = read_federation_key(invocation.option("key"));
    if (!key) return tell(kUsage, key.error());
    std::optional<daemon::FileLogSink> log;
    const auto body = [&](Session& session) { return federate(session, &invocation, *key, &log); };
    return run_service(invocation, body);
}

}  // namespace dlog::cli
