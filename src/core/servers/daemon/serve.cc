#include "daemon/serve.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/result.h"
#include "broker/broker.h"
#include "console/console.h"
#include "console/topic_metrics.h"
#include "daemon/authentication.h"
#include "daemon/compliance_checks.h"
#include "daemon/encryption.h"
#include "daemon/executable.h"
#include "daemon/feature.h"
#include "daemon/listener_security.h"
#include "daemon/listeners.h"
#include "daemon/log_sink.h"
#include "daemon/node_config.h"
#include "daemon/peer_security.h"
#include "daemon/process_metrics.h"
#include "daemon/start_summary.h"
#include "daemon/systemd_notify.h"
#include "node/data_directory.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "reactor/clock.h"
#include "reactor/reactor.h"
#include "tls/credentials.h"
#include "tls/secure_net.h"
#include "web/gateway.h"
#include "web/routes.h"
#include "web/single_sign_on.h"

namespace dlog::daemon {

namespace {

constexpr std::string_view kLockFile = "/lock";

/// Below this a node that serves many partitions or clients runs out of descriptors.
constexpr std::uint64_t kFewDescriptors = 16'384;

/// Raises the soft limit on file descriptors to the operator's hard limit, and returns the new
/// limit. Each segment and connection needs a descriptor; the usual soft limit of 1024 exists for
/// select(2).
std::uint64_t raise_file_limit() {
    rlimit limit{};
    const int status = ::getrlimit(RLIMIT_NOFILE, &limit);
    DLOG_ASSERT(status == 0, errno);
    const rlim_t before = std::exchange(limit.rlim_cur, limit.rlim_max);
    return ::setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : before;
}

/// Fits the connection and file limits into the descriptor limit, and logs any reduction.
void fit_into_file_limit(node::NodeConfig& node, const Config& config, std::uint32_t core_count,
                         LogSink& log) {
    const std::uint64_t descriptors = raise_file_limit();
    if (!fit_into_descriptors(node, descriptors, core_count)) return;
    const bool is_short = config.source("max.connections") != ConfigSource::kDefault ||
                          config.source("open.files.max") != ConfigSource::kDefault ||
                          descriptors < kFewDescriptors;
    const std::initializer_list<LogField> fields = {
        {"descriptors", descriptors},
        {"connections", node.connections_max},
        {"segment_files_of_a_core", node.open_files_max}};
    if (is_short) {
        log.warn(
            "the open file limit is too low: raise the hard limit (ulimit -Hn, or LimitNOFILE in "
            "systemd)",
            fields);
    } else {
        log.info("the open file limit caps connections and segment files", fields);
    }
}

LogLevel level_of(std::string_view name) {
    for (const LogLevel level : {LogLevel::kDebug, LogLevel::kInfo, LogLevel::kWarn}) {
        if (log_level_name(level) == name) return level;
    }
    return LogLevel::kError;
}

/// Returns one TLS network per core, or none if `credentials` is null.
std::vector<std::unique_ptr<tls::SecureNet>> make_secure_nets(
    const std::vector<port::Ports>& cores, const tls::CredentialsPtr& credentials,
    tls::SecureOptions options) {
    std::vector<std::unique_ptr<tls::SecureNet>> nets;
    if (credentials == nullptr) return nets;
    for (const port::Ports& ports : cores) {
        nets.push_back(std::make_unique<tls::SecureNet>(ports, credentials, options));
    }
    return nets;
}

std::vector<port::Net*> pointers_to(const std::vector<std::unique_ptr<tls::SecureNet>>& nets) {
    std::vector<port::Net*> pointers;
    for (const auto& net : nets) pointers.push_back(net.get());
    return pointers;
}

/// The certificates and keys for connections of all kinds.
struct Security {
    PeerSecurity peers;
    tls::CredentialsPtr clients;  ///< null if no listener uses TLS
    KeyPlace token_keys;
    std::optional<web::Gateway::Config> http;
    web::SsoSettings sso;
};

/// Joins the addresses of all listeners except the owner's socket with commas. Listeners that use
/// TLS or SASL are prefixed with their name.
std::string addresses_text(const std::vector<node::Listener>& listeners,
                           port::Endpoint node::Listener::* endpoint) {
    std::string text;
    for (const node::Listener& listener : listeners) {
        if (listener.is_for_owner) continue;
        if (!text.empty()) text += ",";
        const bool is_plain = listener.protocol == protocol::SecurityProtocol::kPlaintext;
        text += is_plain ? (listener.*endpoint).text() : listener.text(listener.*endpoint);
    }
    return text;
}

using Services = std::vector<std::unique_ptr<Service>>;

/// Owns the broker, drives the services around it, and serves HTTP. Runs on core 0.
class Server {
  public:
    Server(const Process& process, std::vector<port::Ports> cores, node::NodeConfig config,
           Security security, const Services& services)
        : process_(process),
          cores_(std::move(cores)),
          security_(std::move(security)),
          services_(services),
          peer_nets_(make_secure_nets(cores_, security_.peers.credentials,
                                      {.also_plain = security_.peers.accepts_plain})),
          client_nets_(make_secure_nets(cores_, security_.clients,
                                        {.complaint = "TLS handshake with a client failed"})),
          tokens_(config.sign_in.tokens),
          node_(cores_, std::move(config), add_feature_parts,
                {.peers = pointers_to(peer_nets_), .encrypting = pointers_to(client_nets_)}),
          console_(*node_.cores()[0], process_cpu_time),
          http_(*node_.cores()[0], attach_services(), [this] { return node_.is_ready(); }) {}

    /// The error is a message for the operator.
    port::Task<std::expected<void, std::string>> start() {
        keep_reloading(security_.peers.credentials, "connections between nodes");
        keep_reloading(security_.clients, "client listeners");
        if (tokens_ != nullptr) {
            cores_[0].spawn.spawn(refresh_token_keys(renewals_.enter(), cores_.data(), &stopping_,
                                                     tokens_, security_.token_keys));
        }
        DLOG_CO_TRY(co_await start_http());
        for (const auto& service : services_) DLOG_CO_TRY(co_await service->listen(&http_));
        DLOG_CO_TRY(co_await node_.start([this] { return advertise(); }));
        for (const auto& service : services_) DLOG_CO_TRY(co_await service->serve());
        if (security_.http) console_.start();
        co_return {};
    }

    void cancel_start() { node_.cancel_start(); }

    port::Task<void> stop() {
        stopping_.raise();
        for (const auto& service : std::views::reverse(services_)) co_await service->flush();
        co_await node_.stop();
        co_await http_.stop();
        for (const auto& service : std::views::reverse(services_)) co_await service->stop();
        while (renewals_.held() > 0) co_await renewals_.left().wait();
    }

    [[nodiscard]] StartSummary summary() const {
        StartSummary summary{
            .program = own_program_path(), .kafka = node_.listeners(), .postgres = {}, .http = {}};
        if (security_.http) summary.http = security_.http->listener;
        for (const auto& service : services_) service->summarize(summary);
        return summary;
    }

  private:
    /// Returns all routes of the HTTP port.
    std::vector<web::Route> attach_services() {
        node::Core& home = *node_.cores()[0];
        std::vector<web::Route> all = web::routes(
            home, {.is_ready = [this] { return node_.is_ready(); },
                   .metrics = [this] { return metrics_text(); },
                   .topic_metrics = std::bind_front(&Server::topic_metrics_text, this)});
        std::ranges::move(web::sso_routes(home, security_.sso), std::back_inserter(all));
        const Host host{.process = process_,
                        .node = node_,
                        .home = home,
                        .console = console_,
                        .metrics = std::bind_front(&Server::all_metrics_text, this),
                        .services = services_};
        for (const auto& service : services_)
            std::ranges::move(service->attach(host), std::back_inserter(all));
        for (const Feature& feature : features()) {
            if (feature.make_routes != nullptr)
                std::ranges::move(feature.make_routes(host), std::back_inserter(all));
        }
        std::ranges::move(console_.routes(), std::back_inserter(all));
        return all;
    }

    port::Task<broker::Services> advertise() {
        broker::Services advertised;
        if (security_.http) advertised.http = security_.http->listener;
        for (const auto& service : services_) co_await service->advertise(&advertised);
        co_return advertised;
    }

    port::Task<std::string> metrics_text() {
        std::string text = process_metrics_text() + process_.encryption.metrics_text();
        for (const auto& service : services_) text += service->metrics_text();
        if (node_.is_ready()) text += co_await console::disk_metrics_text(node_.cores()[0]);
        // Check again: shutdown may have begun during the await.
        if (node_.is_ready()) text = co_await node_.metrics_text() + text;
        co_return text;
    }

    port::Task<std::string> topic_metrics_text(access::Caller caller) {
        return console::topic_metrics_text(
            node_.cores()[0], [this] { return console_.look(); }, std::move(caller));
    }

    port::Task<std::string> all_metrics_text(access::Caller caller) {
        const std::string named = co_await topic_metrics_text(std::move(caller));
        co_return co_await metrics_text() + named;
    }

    void keep_reloading(const tls::CredentialsPtr& credentials, std::string what) {
        if (credentials == nullptr) return;
        cores_[0].spawn.spawn(tls::keep_reloading(renewals_.enter(), cores_.data(), &stopping_,
                                                  credentials, std::move(what)));
    }

    port::Task<std::expected<void, std::string>> start_http() {
        if (!security_.http) co_return std::expected<void, std::string>();
        const auto bound = co_await http_.start(*security_.http);
        if (!bound) {
            co_return unexpected("Cannot listen on " + security_.http->listener.listen.text() +
                                 " for HTTP: " + std::string(port::net_error_name(bound.error())) +
                                 ". Choose another address with --http, or --http off.");
        }
        security_.http->listener.listen = *bound;
        co_return std::expected<void, std::string>();
    }

    const Process& process_;
    const std::vector<port::Ports> cores_;
    Security security_;
    const Services& services_;
    port::StopSignal stopping_;
    port::Gate renewals_;
    std::vector<std::unique_ptr<tls::SecureNet>> peer_nets_;
    std::vector<std::unique_ptr<tls::SecureNet>> client_nets_;
    const std::shared_ptr<node::TokenIssuers> tokens_;
    broker::Broker node_;
    console::Console console_;
    web::Gateway http_;
};

/// The components of a running node, outermost first.
struct Running {
    Running(const Config& config, LogSink& log_sink)
        : log(log_sink),
          reactor({.core_count = static_cast<std::uint32_t>(config.integer("cores")),
                   .log = &log_sink,
                   .handles_signals = true}),
          process{.config = config, .reactor = reactor, .log = log, .encryption = encryption} {}

    LogSink& log;
    DirectoryEncryption encryption;  ///< Outlives the coroutines that the reactor destroys.
    reactor::Reactor reactor;
    const Process process;
    Services services;               // destroyed on core 0
    std::unique_ptr<Server> server;  // created and destroyed on core 0
    std::string summary;             ///< Empty unless the start has succeeded.
    bool is_started = false;
    bool is_to_stop = false;  ///< set by a signal, possibly during startup
    bool is_to_restart = false;
};

void handle_signals(Running& running) {
    running.reactor.on_signal([&running, count = 0](int signal) mutable {
        // When a terminal closes, both the shell and the kernel may send SIGHUP.
        if (signal != SIGHUP && ++count > 1) {
            ::signal(signal, SIG_DFL);
            ::raise(signal);
            ::_exit(128 + signal);
        }
        running.log.info("stopping", {{"signal", std::string("SIG") + ::sigabbrev_np(signal)}});
        notify_service_manager("STOPPING=1\nSTATUS=stopping");
        running.is_to_stop = true;
        if (running.server != nullptr) running.server->cancel_start();
        running.reactor.request_stop();
    });
}

/// Returns the ports of all cores. After a failure, logs it and returns none.
port::Task<std::vector<port::Ports>> open_storage(Running* running, node::NodeConfig* node,
                                                  const Config* config) {
    const auto failure = [&](const char* message, const objects::Error& error) {
        running->log.error(message, {{"reason", error.text}, {"hint", error.hint}});
        return std::vector<port::Ports>();
    };
    std::vector<port::Ports> plain;
    for (std::uint32_t core = 0; core < running->reactor.core_count(); ++core) {
        plain.push_back(running->reactor.ports(CoreId{core}));
    }
    const auto cores = co_await running->encryption.open(std::move(plain), config);
    if (!cores) co_return failure("cannot open the data directory", cores.error());
    // The server's parts clean up their directories before the broker starts.
    if (const auto known = co_await node::check_data_format(&cores->front().disk, node->data_dir);
        !known) {
        running->log.error("cannot open the data directory", {{"reason", known.error()}});
        co_return std::vector<port::Ports>();
    }
    for (const auto& service : running->services) {
        const auto opened = co_await service->open(&running->process, node);
        if (opened) continue;
        running->log.error(opened.error());
        co_return std::vector<port::Ports>();
    }
    running->encryption.follow_rotations();
    node->is_encrypted = config->is_set("encryption.key");
    node->publishes_iceberg = master_keys_for(*config, "iceberg").empty();
    co_return *cores;
}

port::Task<void> start_on_core(Running* running, node::NodeConfig node_config, const Config* config,
                               Security security, Instant began) {
    std::vector<port::Ports> cores = co_await open_storage(running, &node_config, config);
    if (cores.empty()) co_return running->reactor.request_stop();
    const std::string data_dir = node_config.data_dir;
    const NodeId node_id = node_config.node_id;
    node_config.restart = [running] {
        running->is_to_restart = true;
        running->server->cancel_start();
        running->reactor.request_stop();
    };
    running->server =
        std::make_unique<Server>(running->process, std::move(cores), std::move(node_config),
                                 std::move(security), running->services);
    if (running->is_to_stop) running->server->cancel_start();
    // A cluster node may wait indefinitely for its peers, which must not block system boot.
    if (config->is_set("cluster.nodes")) {
        notify_service_manager("READY=1\nSTATUS=joining the cluster");
    }
    const auto started = co_await running->server->start();
    if (!started && (running->is_to_stop || running->is_to_restart)) {
        running->log.info(started.error());
        co_return;
    }
    if (!started) {
        running->log.error(started.error());
        running->reactor.request_stop();
        co_return;
    }
    running->is_started = true;
    const StartSummary summary = running->server->summary();
    if (!running->is_to_stop) running->summary = summary.text();
    notify_service_manager("READY=1\nSTATUS=ready");
    std::vector<LogField> fields = {
        {"node", node_id},
        {"listen", addresses_text(summary.kafka, &node::Listener::listen)},
        {"advertise", addresses_text(summary.kafka, &node::Listener::advertised)},
        {"http", summary.http ? summary.http->listen.text() : "off"},
        {"postgres", summary.postgres ? summary.postgres->text() : "off"}};
    for (const auto& [name, address] : summary.others) fields.emplace_back(name, address);
    fields.insert(fields.end(), {{"data", data_dir},
                                 {"cores", running->reactor.core_count()},
                                 {"pid", ::getpid()},
                                 {"start_ms", (reactor::monotonic_now() - began).ms()}});
    if (running->log.is_enabled(LogLevel::kInfo))
        running->log.write(LogLevel::kInfo, "ready", fields);
}

port::Task<void> stop_on_core(Running* running) {
    for (const auto& service : std::views::reverse(running->services)) co_await service->cancel();
    if (running->server != nullptr) co_await running->server->stop();
    co_await running->encryption.stop();
    while (!running->services.empty()) running->services.pop_back();
    running->server.reset();
}

/// The configuration and services that result from the settings. Nothing is open yet.
struct Prepared {
    node::NodeConfig node;
    Security security = {};
    Services services = {};
    std::shared_ptr<LogSink> log_copy = nullptr;
};

/// `listeners` are all of the node's, beginning with Kafka's.
ConfigResult<void> set_credentials(const Config& config,
                                   const std::vector<node::Listener>& listeners,
                                   Security& security) {
    DLOG_TRY_ASSIGN(security.peers, make_peer_security(config));
    DLOG_TRY_ASSIGN(security.clients, make_listener_credentials(config, listeners));
    if (tls_profile(config) == tls::Profile::kDefault || security.clients != nullptr ||
        security.peers.credentials != nullptr)
        return {};
    return unexpected(
        ConfigError{"tls.profile is set, but no connection uses TLS: add a listener such as "
                    "tls://HOST:PORT, and ssl.keystore.location"});
}

ConfigResult<Prepared> prepare(const Config& config) {
    Prepared prepared;
    node::NodeConfig& node = prepared.node;
    Security& security = prepared.security;
    DLOG_TRY_ASSIGN(node, make_node_config(config));
    DLOG_TRY_ASSIGN(security.sso, make_sso_settings(config));
    DLOG_TRY(check_encryption(config));
    Setup setup{.config = config, .node = node};
    for (const Feature& feature : features()) {
        if (feature.configure == nullptr) continue;
        DLOG_TRY_ASSIGN(auto service, feature.configure(setup));
        if (service != nullptr) prepared.services.push_back(std::move(service));
    }
    prepared.log_copy = std::move(setup.log_copy);
    DLOG_TRY_ASSIGN(security.http, make_http_config(config, node.listeners));
    std::vector<node::Listener> listeners = node.listeners;
    std::ranges::move(setup.other_listeners, std::back_inserter(listeners));
    if (security.http) listeners.push_back(security.http->listener);
    DLOG_TRY(set_credentials(config, listeners, security));
    node.findings = check_node_compliance(config, listeners, node.listeners.size(), security.peers);
    DLOG_TRY_ASSIGN(auto sign_in, make_auth_setup(config));
    node.sign_in = std::move(sign_in.config);
    security.token_keys = std::move(sign_in.keys);
    node.process_id = ::getpid();
    return prepared;
}

/// Runs the node until it stops. Returns nullopt if it must be restarted.
std::optional<ServeOutcome> serve_once(const Config& config) {
    const Instant began = reactor::monotonic_now();
    auto prepared = prepare(config);
    if (!prepared) {
        std::fprintf(stderr, "dlog: %s\n", prepared.error().message.c_str());
        return ServeOutcome::kBadConfig;
    }
    node::NodeConfig& node_config = prepared->node;
    const std::string owner = pid_of_running_node(node_config.data_dir);
    if (!owner.empty()) {
        std::fprintf(stderr,
                     "dlog: a node (process %s) is using %s already\n  stop it first, or choose "
                     "another directory with --data-dir\n",
                     owner.c_str(), node_config.data_dir.c_str());
        return ServeOutcome::kFailed;
    }
    const LogFormat format =
        config.text("log.format") == "json" ? LogFormat::kJson : LogFormat::kText;
    FileLogSink log(STDERR_FILENO, format, level_of(config.text("log.level")), prepared->log_copy);
    for (const std::string& warning : config.warnings) log.warn(warning);
    keep_freed_memory();
    Running running(config, log);
    running.services = std::move(prepared->services);
    fit_into_file_limit(node_config, config, running.reactor.core_count(), log);
    handle_signals(running);
    running.reactor.run_and_wait(CoreId{0}, [&](port::Ports&) {
        return start_on_core(&running, std::move(node_config), &config,
                             std::move(prepared->security), began);
    });
    // Skip the summary for JSON logs, because collectors often merge standard output into them.
    if (format == LogFormat::kText) {
        log.flush();
        std::fputs(running.summary.c_str(), stdout);
        std::fflush(stdout);
    }
    running.reactor.wait();
    running.reactor.run_and_wait(CoreId{0}, [&](port::Ports&) { return stop_on_core(&running); });
    running.reactor.stop();
    if (running.is_to_restart && !running.is_to_stop) return std::nullopt;
    if (!running.is_started && !running.is_to_stop) return ServeOutcome::kFailed;
    log.info("stopped");
    return ServeOutcome::kStopped;
}

}  // namespace

ServeOutcome serve(const Config& config) {
    while (true) {
        if (const auto outcome = serve_once(config)) return *outcome;
    }
}

std::string pid_of_running_node(const std::string& dir) {
    const std::string path = dir + std::string(kLockFile);
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return {};
    std::string pid;
    if (::flock(fd, LOCK_SH | LOCK_NB) != 0) {
        char text[32];
        const ssize_t count = ::read(fd, text, sizeof(text));
        for (ssize_t i = 0; i < count && text[i] >= '0' && text[i] <= '9'; ++i) pid += text[i];
        if (pid.empty()) pid = "?";
    }
    ::close(fd);
    return pid;
}

}  // namespace dlog::daemon
