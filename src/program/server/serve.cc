#include "server/serve.h"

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
#include <utility>
#include <vector>

#include "alerts/service.h"
#include "backuprunner/runner.h"
#include "base/assert.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/result.h"
#include "broker/broker.h"
#include "console/console.h"
#include "kafka/client_throttle.h"
#include "kafka/internal_audit.h"
#include "kafka/internal_fetch.h"
#include "kafka/internal_net.h"
#include "node/data_directory.h"
#include "node/tier_settings.h"
#include "objects/open.h"
#include "observe/topic_metrics.h"
#include "otlp/service.h"
#include "packer/packer.h"
#include "pipelines/service.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "publisher/publisher.h"
#include "reactor/clock.h"
#include "reactor/loop.h"
#include "reactor/reactor.h"
#include "registry/service.h"
#include "server/alert_settings.h"
#include "server/authentication.h"
#include "server/backup_settings.h"
#include "server/cloud_launcher.h"
#include "server/compliance_checks.h"
#include "server/encryption.h"
#include "server/engine_command.h"
#include "server/executable.h"
#include "server/listener_security.h"
#include "server/listeners.h"
#include "server/lists.h"
#include "server/log_sink.h"
#include "server/node_config.h"
#include "server/peer_security.h"
#include "server/process_metrics.h"
#include "server/self_telemetry.h"
#include "server/signing_hsm.h"
#include "server/start_summary.h"
#include "server/subprocess_launcher.h"
#include "server/systemd_notify.h"
#include "server/telemetry_settings.h"
#include "server/wireguard_settings.h"
#include "supervisor/engine_service.h"
#include "tls/credentials.h"
#include "tls/secure_net.h"
#include "transform/transformer.h"
#include "web/gateway.h"
#include "web/registry_route.h"
#include "web/routes.h"
#include "web/single_sign_on.h"

namespace dlog::server {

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
    /// The PostgreSQL and HTTP listeners, if enabled.
    std::optional<node::Listener> postgres;
    std::optional<web::Gateway::Config> http;
    std::vector<otlp::Port> otlp;
    /// Includes the alert receivers' passwords and the CAs that verify their certificates.
    alerts::Settings alerts;
    std::optional<wireguard::Settings> wireguard;
    web::SsoSettings sso;
    metadata::ConfigMap findings;
    const DirectoryEncryption* encryption = nullptr;
    std::string backup_keys;  ///< The master keys of scheduled backups.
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

supervisor::InternalAccess inner_access(broker::Broker& node) {
    return {.connect =
                [&node](CoreId core, access::Caller caller) {
                    return node.inner_net(core, std::move(caller));
                },
            .address_of = kafka::inner_address,
            .ask =
                [&node](CoreId core, NodeId other, Buffer question, Instant deadline) {
                    return node.call_sql(core, other, std::move(question), deadline);
                },
            .append = std::bind_front(&broker::Broker::append, &node),
            .has_produce_quota =
                [&node](CoreId core, const access::Caller& caller) {
                    return kafka::has_produce_quota(*node.cores().at(core.value), caller,
                                                    supervisor::kClientId);
                },
            .charge =
                [&node](CoreId core, const access::Caller& caller, std::size_t bytes) {
                    return kafka::charge_inner_fetch(*node.cores().at(core.value), caller,
                                                     supervisor::kClientId, bytes);
                },
            .note_rejection =
                [&node](CoreId core, const access::Caller& caller, std::string_view action) {
                    kafka::note_inner_rejection(*node.cores().at(core.value), caller,
                                                supervisor::kClientId, action);
                },
            .note_denial =
                [&node](CoreId core, const access::Caller& caller, std::string_view error) {
                    kafka::note_denied_query(*node.cores().at(core.value), caller,
                                             supervisor::kClientId, error);
                },
            .audit =
                [&node](CoreId core, const access::Caller& caller, node::AuditedChange change) {
                    return kafka::audit_inner_change(node.cores().at(core.value), caller,
                                                     supervisor::kClientId, std::move(change));
                },
            .admit_mutations =
                [&node](CoreId core, const access::Caller& caller, std::size_t partitions) {
                    return kafka::admit_inner_mutations(*node.cores().at(core.value), caller,
                                                        supervisor::kClientId, partitions);
                }};
}

pipelines::Settings pipeline_settings(const Config& config, const port::Ports& home,
                                      const subprocess::Launcher& launcher) {
    return {.allowed_hosts = parts_of(config.text("webhooks.allowed.hosts")),
            .per_user_max = static_cast<std::size_t>(config.integer("pipelines.per.user.max")),
            .function_slots = static_cast<std::size_t>(config.integer("functions.slots")),
            .make_transformer = std::bind_front(transform::make_transformer, home, home, launcher)};
}

publisher::Settings publisher_settings(const Config& config) {
    return {.commit_interval = milliseconds(config.integer("iceberg.commit.interval.ms")),
            .snapshot_retention = milliseconds(config.integer("iceberg.snapshot.retention.ms"))};
}

/// Starts the node's child processes.
struct Launchers {
    supervisor::EngineRunner sql;
    subprocess::Launcher helpers;
};

/// Owns the broker and the services around it, and serves HTTP. Runs on core 0.
class Server {
  public:
    Server(std::vector<port::Ports> cores, node::NodeConfig config, Security security,
           Launchers launchers, const Config& settings, std::shared_ptr<observe::LogTap> log_tap)
        : cores_(std::move(cores)),
          security_(std::move(security)),
          peer_nets_(make_secure_nets(cores_, security_.peers.credentials,
                                      {.also_plain = security_.peers.accepts_plain})),
          client_nets_(make_secure_nets(cores_, security_.clients,
                                        {.complaint = "TLS handshake with a client failed"})),
          tokens_(config.sign_in.tokens),
          node_(cores_, std::move(config),
                {.peers = pointers_to(peer_nets_), .encrypting = pointers_to(client_nets_)}),
          sql_(node_.cores(), inner_access(node_), std::move(launchers.sql)),
          publisher_(publisher::add_publisher(*node_.cores()[0], publisher_settings(settings),
                                              inner_access(node_), sql_)),
          telemetry_(*node_.cores()[0], make_otlp_config(settings), security_.otlp,
                     [this] { return node_.is_ready(); }),
          alerts_(*node_.cores()[0], sql_, telemetry_.store(), std::move(security_.alerts)),
          packer_(*node_.cores()[0]),
          pipelines_(pipelines::add_service(
              *node_.cores()[0], pipeline_settings(settings, cores_[0], launchers.helpers))),
          console_(*node_.cores()[0], process_cpu_time),
          observer_(make_observer(settings, std::move(log_tap), *node_.cores()[0],
                                  telemetry_.store(), [this] { return all_metrics_text(); })),
          http_(*node_.cores()[0], routes(), [this] { return node_.is_ready(); }) {
        node_.cores()[0]->part<registry::Lookup>().service().compiler().set_launcher(
            launchers.helpers);
        if (security_.wireguard) wireguard_.emplace(*node_.cores()[0], http_, *security_.wireguard);
    }

    /// The error is a message for the operator.
    port::Task<std::expected<void, std::string>> start() {
        keep_reloading(security_.peers.credentials, "connections between nodes");
        keep_reloading(security_.clients, "client listeners");
        if (tokens_ != nullptr) {
            cores_[0].spawn.spawn(refresh_token_keys(renewals_.enter(), cores_.data(), &stopping_,
                                                     tokens_, security_.token_keys));
        }
        DLOG_CO_TRY(co_await alerts_.load());
        DLOG_CO_TRY(co_await start_http());
        DLOG_CO_TRY(co_await telemetry_.listen());
        broker::Services services{.sql = &sql_, .postgres = security_.postgres};
        if (security_.http) services.http = security_.http->listener;
        if (wireguard_) services.tunnel = wireguard_->listeners();
        DLOG_CO_TRY(co_await node_.start(std::move(services)));
        postgres_ = co_await node_.serve_sql(&sql_, security_.postgres);
        cores_[0].spawn.spawn(sql_.clean_up());
        sql_.keep_topics();
        publisher_.serve();
        telemetry_.start();
        alerts_.start();
        packer_.start();
        pipelines_.serve();
        if (security_.http) console_.start();
        if (observer_ != nullptr) observer_->start();
        DLOG_CO_TRY(co_await start_backups(node_.cores()[0], security_.backup_keys));
        if (wireguard_) DLOG_CO_TRY(co_await wireguard_->serve());
        co_return std::expected<void, std::string>();
    }

    void cancel_start() { node_.cancel_start(); }

    port::Task<void> stop() {
        stopping_.raise();
        alerts_.interrupt();
        publisher_.interrupt();
        sql_.interrupt();
        if (observer_ != nullptr) co_await observer_->finish();
        co_await node_.stop();
        co_await http_.stop();
        co_await alerts_.stop();
        co_await telemetry_.stop();
        co_await sql_.stop();
        while (renewals_.held() > 0) co_await renewals_.left().wait();
    }

    [[nodiscard]] const std::vector<node::Listener>& listeners() const { return node_.listeners(); }
    /// Returns the HTTP listener's address with its bound port, or "off".
    [[nodiscard]] std::string http() const {
        return security_.http ? security_.http->listener.listen.text() : "off";
    }
    [[nodiscard]] const otlp::Service& telemetry() const { return telemetry_; }
    [[nodiscard]] std::string postgres() const { return postgres_ ? postgres_->text() : "off"; }
    [[nodiscard]] StartSummary summary() const {
        return {.program = own_program_path(),
                .kafka = listeners(),
                .postgres = postgres_,
                .http = security_.http ? std::optional(security_.http->listener) : std::nullopt,
                .is_sql_compiling = sql_.is_compiling()};
    }

  private:
    std::vector<web::Route> routes() {
        node::Core& home = *node_.cores()[0];
        std::vector<web::Route> all =
            web::routes(home, sql_, iceberg_dir(home.config.data_dir),
                        {.is_ready = [this] { return node_.is_ready(); },
                         .metrics = [this] { return metrics_text(); },
                         .topic_metrics = std::bind_front(&Server::topic_metrics_text, this)});
        std::ranges::move(web::registry_routes(home), std::back_inserter(all));
        std::ranges::move(web::sso_routes(home, security_.sso), std::back_inserter(all));
        std::ranges::move(telemetry_.routes(), std::back_inserter(all));
        std::ranges::move(alerts_.routes(), std::back_inserter(all));
        std::ranges::move(console_.routes(), std::back_inserter(all));
        return all;
    }

    port::Task<std::string> metrics_text() {
        std::string text = process_metrics_text() + security_.encryption->metrics_text();
        if (wireguard_) text += wireguard_->metrics_text();
        if (node_.is_ready()) text += backuprunner::metrics_text(*node_.cores()[0]);
        if (node_.is_ready()) text += co_await observe::disk_metrics_text(node_.cores()[0]);
        // Check again: shutdown may have begun during the await.
        if (node_.is_ready())
            text = co_await node_.metrics_text() + telemetry_.metrics_text() + text;
        co_return text;
    }

    port::Task<std::string> topic_metrics_text(access::Caller caller) {
        return observe::topic_metrics_text(
            node_.cores()[0], [this] { return console_.look(); }, std::move(caller));
    }

    port::Task<std::string> all_metrics_text() {
        const std::string named = co_await topic_metrics_text(otlp::Store::node_caller());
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
            co_return unexpected("Cannot listen on " + http() +
                                 " for HTTP: " + std::string(port::net_error_name(bound.error())) +
                                 ". Choose another address with --http, or --http off.");
        }
        security_.http->listener.listen = *bound;
        co_return std::expected<void, std::string>();
    }

    const std::vector<port::Ports> cores_;
    std::optional<port::Endpoint> postgres_;
    Security security_;
    port::StopSignal stopping_;
    port::Gate renewals_;
    std::vector<std::unique_ptr<tls::SecureNet>> peer_nets_;
    std::vector<std::unique_ptr<tls::SecureNet>> client_nets_;
    const std::shared_ptr<node::TokenIssuers> tokens_;
    broker::Broker node_;
    supervisor::EngineService sql_;
    publisher::Publisher& publisher_;
    otlp::Service telemetry_;
    alerts::Service alerts_;
    packer::Packer packer_;
    pipelines::Service& pipelines_;
    console::Console console_;
    const std::unique_ptr<observe::Observer> observer_;  ///< null without `observe`
    web::Gateway http_;
    std::optional<wireguard::Service> wireguard_;
};

/// The components of a running node, outermost first.
struct Running {
    Running(const Config& config, LogSink& log_sink)
        : log(log_sink),
          reactor({.core_count = static_cast<std::uint32_t>(config.integer("cores")),
                   .log = &log_sink,
                   .handles_signals = true}) {}

    LogSink& log;
    std::shared_ptr<observe::LogTap> log_tap;  ///< receives copies of log lines; may be null
    DirectoryEncryption encryption;  ///< Outlives the coroutines that the reactor destroys.
    reactor::Reactor reactor;
    std::optional<SigningHsm> hsm;
    std::optional<objects::CloudProcess> clouds;  ///< Set if the node has a `tier.url`.
    std::unique_ptr<Server> server;               // created and destroyed on core 0
    std::string summary;                          ///< Empty unless the start has succeeded.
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

port::Task<void> run_on_pool(std::shared_ptr<reactor::WorkerPool> pool,
                             std::function<void()> work) {
    co_await reactor::BlockingCall(*reactor::Loop::current(), pool.get(), [&work] {
        work();
        return true;
    });
}

/// The arguments must outlive the returned runner.
supervisor::EngineRunner engine_runner(reactor::Reactor& reactor, const Config& config,
                                       LogSink& log, const DirectoryEncryption& encryption) {
    const auto start = [&](const std::string& privileges, const supervisor::EngineShare& share) {
        if (engine_memory_bytes(config, share.sharer_count) < kEngineBytesMin &&
            !config.boolean("sql.memory.overcommit")) {
            log.warn(
                "a SQL engine can exceed its share of sql.memory.bytes, which is below 256 MiB: "
                "increase that setting, or reduce sql.engines.max",
                {{"shares", std::to_string(share.sharer_count)}});
        }
        return reactor.start_process(engine_command(config, reactor.core_count(), privileges, share,
                                                    encryption.engine_keys(privileges)));
    };
    return {
        .start = start,
        .clean_up = std::bind_front(clean_engine_dirs, config.text("data.dir")),
        .trim_tenants = std::bind_front(trim_tenant_dirs, config.text("data.dir")),
        .is_compiling = is_engine_compiling,
        .launcher = subprocess_launcher(reactor),
        .objects = {.directories = external_directories(config),
                    .run_blocking = std::bind_front(
                        run_on_pool,
                        std::make_shared<reactor::WorkerPool>(
                            "dlog-external", 8, reactor::WorkerPool::Priority::kBackground)),
                    .cloud_launcher = cloud_launcher(reactor.ports(CoreId{0}))},
        .engines_max = static_cast<std::size_t>(config.integer("sql.engines.max")),
        .tenant_engines_max = static_cast<std::size_t>(config.integer("sql.tenant.engines.max")),
        .has_columns = config.integer("sql.columns.bytes") > 0};
}

/// Opens the object store on each core, without contacting it.
port::Task<objects::Result<void>> open_tier(Running* running, node::NodeConfig* node,
                                            std::string master_keys) {
    port::Ports& home = running->reactor.ports(CoreId{0});
    running->clouds.emplace(home, cloud_launcher(home));
    const objects::OpenOptions options{.clouds = &*running->clouds, .state_dir = node->data_dir};
    const auto stores = std::make_shared<std::vector<objects::StorePtr>>();
    std::shared_ptr<atrest::KeyStore> keys;
    for (CoreId core{0}; core.value < running->reactor.core_count(); ++core.value) {
        port::Ports& ports = running->reactor.background_ports(core);
        co_await port::hop(home.spawn, core);
        auto store = co_await objects::open_store(ports, node->tier->url,
                                                  objects::process_environment(), options);
        co_await port::hop(ports.spawn, CoreId{0});
        if (!store) co_return unexpected(std::move(store.error()));
        const std::shared_ptr<objects::Store> plain = *std::move(store);
        if (keys == nullptr) {
            DLOG_CO_TRY_ASSIGN(keys, open_key_store(home, plain, master_keys));
        }
        stores->push_back(with_encryption(ports, plain, keys));
    }
    node::TierSettings settings = *node->tier;
    settings.make_store = [stores](const port::Ports& ports) {
        return std::move(stores->at(ports.spawn.core().value));
    };
    node->tier = std::make_shared<const node::TierSettings>(std::move(settings));
    co_return objects::Result<void>();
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
    if (node->tier != nullptr) {
        const auto opened = co_await open_tier(running, node, master_keys_for(*config, "tier"));
        if (!opened) co_return failure("cannot open the object store in tier.url", opened.error());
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
    security.encryption = &running->encryption;
    node_config.findings = security.findings;
    node_config.proofs.hsm = &running->hsm.emplace(cores[0], *config);
    supervisor::EngineRunner sql =
        engine_runner(running->reactor, *config, running->log, running->encryption);
    const std::string data_dir = node_config.data_dir;
    const NodeId node_id = node_config.node_id;
    node_config.restart = [running] {
        running->is_to_restart = true;
        running->server->cancel_start();
        running->reactor.request_stop();
    };
    running->server =
        std::make_unique<Server>(std::move(cores), std::move(node_config), std::move(security),
                                 Launchers{std::move(sql), subprocess_launcher(running->reactor)},
                                 *config, running->log_tap);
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
    if (!running->is_to_stop) running->summary = running->server->summary().text();
    notify_service_manager("READY=1\nSTATUS=ready");
    const std::vector<node::Listener>& listeners = running->server->listeners();
    running->log.info("ready",
                      {{"node", node_id},
                       {"listen", addresses_text(listeners, &node::Listener::listen)},
                       {"advertise", addresses_text(listeners, &node::Listener::advertised)},
                       {"http", running->server->http()},
                       {"postgres", running->server->postgres()},
                       {"otlp_grpc", running->server->telemetry().address(0)},
                       {"otlp_http", running->server->telemetry().address(1)},
                       {"data", data_dir},
                       {"cores", running->reactor.core_count()},
                       {"pid", ::getpid()},
                       {"start_ms", (reactor::monotonic_now() - began).ms()}});
}

port::Task<void> stop_on_core(Running* running) {
    // Stopping the process first fails its calls, for which the node would otherwise wait.
    if (running->clouds) co_await running->clouds->stop();
    if (running->hsm) co_await running->hsm->stop();
    if (running->server != nullptr) co_await running->server->stop();
    co_await running->encryption.stop();
    running->server.reset();
    running->clouds.reset();
    running->hsm.reset();
}

ConfigResult<Security> make_security(const Config& config, std::vector<node::Listener> listeners) {
    Security security;
    const std::size_t kafka_count = listeners.size();
    DLOG_TRY_ASSIGN(security.sso, make_sso_settings(config));
    DLOG_TRY(check_encryption(config));
    security.backup_keys = master_keys_for(config, "backup");
    DLOG_TRY_ASSIGN(security.postgres, make_postgres_listener(config, listeners));
    DLOG_TRY_ASSIGN(security.http, make_http_config(config, listeners));
    DLOG_TRY_ASSIGN(security.otlp, make_otlp_ports(config, listeners));
    DLOG_TRY_ASSIGN(security.alerts, make_alert_settings(config));
    DLOG_TRY_ASSIGN(security.wireguard, make_wireguard_settings(config));
    // The OTLP, PostgreSQL and HTTP listeners also need a certificate if they use TLS.
    for (const otlp::Port& port : security.otlp) {
        if (port.config) listeners.push_back(port.config->listener);
    }
    if (security.postgres) listeners.push_back(*security.postgres);
    if (security.http) listeners.push_back(security.http->listener);
    DLOG_TRY_ASSIGN(security.peers, make_peer_security(config));
    DLOG_TRY_ASSIGN(security.clients, make_listener_credentials(config, listeners));
    if (tls_profile(config) != tls::Profile::kDefault && security.clients == nullptr &&
        security.peers.credentials == nullptr) {
        return unexpected(
            ConfigError{"tls.profile is set, but no connection uses TLS: add a listener such as "
                        "tls://HOST:PORT, and ssl.keystore.location"});
    }
    security.findings = check_node_compliance(config, listeners, kafka_count, security.peers);
    return security;
}

/// Runs the node until it stops. Returns nullopt if it must be restarted.
std::optional<ServeOutcome> serve_once(const Config& config) {
    const Instant began = reactor::monotonic_now();
    auto node_config = make_node_config(config);
    if (!node_config) {
        std::fprintf(stderr, "dlog: %s\n", node_config.error().message.c_str());
        return ServeOutcome::kBadConfig;
    }
    if (const auto checked = check_engine_memory(config); !checked) {
        std::fprintf(stderr, "dlog: %s\n", checked.error().message.c_str());
        return ServeOutcome::kBadConfig;
    }
    auto security = make_security(config, node_config->listeners);
    if (!security) {
        std::fprintf(stderr, "dlog: %s\n", security.error().message.c_str());
        return ServeOutcome::kBadConfig;
    }
    auto sign_in = make_auth_setup(config);
    if (!sign_in) {
        std::fprintf(stderr, "dlog: %s\n", sign_in.error().message.c_str());
        return ServeOutcome::kBadConfig;
    }
    node_config->sign_in = std::move(sign_in->config);
    security->token_keys = std::move(sign_in->keys);
    node_config->process_id = ::getpid();
    const std::string owner = pid_of_running_node(node_config->data_dir);
    if (!owner.empty()) {
        std::fprintf(stderr,
                     "dlog: a node (process %s) is using %s already\n  stop it first, or choose "
                     "another directory with --data-dir\n",
                     owner.c_str(), node_config->data_dir.c_str());
        return ServeOutcome::kFailed;
    }
    const LogFormat format =
        config.text("log.format") == "json" ? LogFormat::kJson : LogFormat::kText;
    const auto log_tap = make_log_tap(config);
    FileLogSink log(STDERR_FILENO, format, level_of(config.text("log.level")), log_tap);
    for (const std::string& warning : config.warnings) log.warn(warning);
    keep_freed_memory();
    Running running(config, log);
    running.log_tap = log_tap;
    fit_into_file_limit(*node_config, config, running.reactor.core_count(), log);
    handle_signals(running);
    running.reactor.run_and_wait(CoreId{0}, [&](port::Ports&) {
        return start_on_core(&running, *std::move(node_config), &config, *std::move(security),
                             began);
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

}  // namespace dlog::server
