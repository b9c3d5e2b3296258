#include "sqlnode/service.h"

#include <filesystem>
#include <functional>
#include <memory>

#include "base/split.h"
#include "base/trim.h"
#include "control/cluster_side.h"
#include "daemon/cloud_launcher.h"
#include "daemon/encryption.h"
#include "daemon/subprocess_launcher.h"
#include "iceberg/columnar/build_request.h"
#include "kafka/client_throttle.h"
#include "kafka/internal_audit.h"
#include "kafka/internal_fetch.h"
#include "kafka/internal_net.h"
#include "reactor/loop.h"
#include "reactor/reactor.h"
#include "replicas/call_kinds.h"
#include "sqlnode/engine_command.h"
#include "sqlnode/import_route.h"
#include "sqlnode/sql_route.h"

namespace dlog::sqlnode {

namespace {

/// Returns nothing if the other node rejects the request or is down.
port::Task<std::optional<Buffer>> call_sql(node::Core* core, NodeId node, Buffer question,
                                           Instant deadline) {
    if (core->cluster_side == nullptr) co_return std::nullopt;
    co_return co_await core->cluster_side->ask(node, replicas::kSqlCall, std::move(question),
                                               deadline);
}

port::Task<void> run_on_pool(std::shared_ptr<reactor::WorkerPool> pool,
                             std::function<void()> work) {
    co_await reactor::BlockingCall(*reactor::Loop::current(), pool.get(), [&work] {
        work();
        return true;
    });
}

/// The arguments must outlive the returned runner.
supervisor::EngineRunner engine_runner(reactor::Reactor& reactor, const daemon::Config& config,
                                       LogSink& log,
                                       const daemon::DirectoryEncryption& encryption) {
    const auto start = [&](const std::string& privileges, const supervisor::EngineShare& share) {
        if (engine_memory_bytes(config, share.sharer_count) < kEngineBytesMin &&
            !config.boolean("sql.memory.overcommit")) {
            log.warn(
                "a SQL engine can exceed its share of sql.memory.bytes, which is below 256 MiB: "
                "increase that setting, or reduce sql.engines.max",
                {{"shares", std::to_string(share.sharer_count)}});
        }
        // The column builder reads the files of the fully privileged engine.
        const std::string key_name = privileges == columnar::kBuilderName ? "" : privileges;
        return reactor.start_process(engine_command(config, reactor.core_count(), privileges, share,
                                                    encryption.engine_keys(key_name)));
    };
    return {
        .start = start,
        .clean_up = std::bind_front(clean_engine_dirs, config.text("data.dir")),
        .trim_tenants = std::bind_front(trim_tenant_dirs, config.text("data.dir")),
        .is_compiling = is_engine_compiling,
        .launcher = daemon::subprocess_launcher(reactor),
        .objects = {.directories = external_directories(config),
                    .run_blocking = std::bind_front(
                        run_on_pool,
                        std::make_shared<reactor::WorkerPool>(
                            "dlog-external", 8, reactor::WorkerPool::Priority::kBackground)),
                    .cloud_launcher = daemon::cloud_launcher(reactor.ports(CoreId{0}))},
        .engines_max = static_cast<std::size_t>(config.integer("sql.engines.max")),
        .tenant_engines_max = static_cast<std::size_t>(config.integer("sql.tenant.engines.max")),
        .has_columns = config.integer("sql.columns.bytes") > 0};
}

}  // namespace

supervisor::InternalAccess internal_access(broker::Broker& node) {
    return {
        .connect = [&node](
                       CoreId core,
                       access::Caller caller) { return node.inner_net(core, std::move(caller)); },
        .address_of = kafka::inner_address,
        .ask =
            [&node](CoreId core, NodeId other, Buffer question, Instant deadline) {
                return call_sql(node.cores().at(core.value), other, std::move(question), deadline);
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

std::vector<std::string> external_directories(const daemon::Config& config) {
    std::vector<std::string> directories;
    for (const std::string_view path : split_at(config.text("sql.external.directories"), ',')) {
        std::error_code error;
        const std::filesystem::path absolute = std::filesystem::absolute(trim(path), error);
        if (!error) directories.push_back(absolute.lexically_normal() / "");
    }
    return directories;
}

std::vector<web::Route> Service::attach(const daemon::Host& host) {
    const daemon::Process& process = host.process;
    home_ = &host.home;
    engines_.emplace(
        host.node.cores(), internal_access(host.node),
        engine_runner(process.reactor, process.config, process.log, process.encryption));
    postgres_.emplace(*engines_, listener_);
    return {sql_route(*engines_, *home_), import_route(*engines_, home_->ports),
            subscribe_route(*engines_, home_->ports)};
}

port::Task<void> Service::advertise(broker::Services* services) {
    if (!listener_) co_return;
    const auto address = co_await postgres_->claim_port(home_);
    if (address) services->postgres.emplace(*listener_).listen = *address;
}

Service::Outcome Service::serve() {
    co_await postgres_->serve(home_);
    home_->ports.spawn.spawn(engines_->clean_up());
    engines_->keep_topics();
    co_return {};
}

void Service::summarize(daemon::StartSummary& summary) const {
    summary.postgres = postgres_->address();
    summary.is_sql_compiling = engines_->is_compiling();
}

port::Task<void> Service::cancel() {
    if (engines_) engines_->interrupt();
    co_return;
}

}  // namespace dlog::sqlnode
