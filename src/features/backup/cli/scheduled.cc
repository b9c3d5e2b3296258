// The process that a node starts for a scheduled backup, and `dlog backup status`.
#include <signal.h>
#include <sys/prctl.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "backup/cli/backup.h"
#include "backup/create.h"
#include "backup/prune.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "cli/administration/stores/destination.h"
#include "cli/exit_code.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "daemon/cloud_launcher.h"
#include "files/write_all.h"
#include "metadata/backupplan/plan.h"
#include "objects/open.h"
#include "port/clock.h"
#include "reactor/reactor.h"
#include "sasl/json.h"

namespace dlog::cli {

namespace {

/// The arguments of `backupplan::kScheduledBackupArgument`.
struct ScheduledBackup {
    std::string relay;
    std::string data_dir;
    std::string url;
    std::size_t keep = 0;
    std::int64_t retention_ms = 0;
    std::string master_keys;
    std::string previous_id;
};

/// Writes a line to the node (backup/node/backuprunner/runner.h).
void report_to_node(std::string_view kind, std::string_view text = {}) {
    constexpr int kNodeStream = 3;
    const std::string line = std::string(kind) + ' ' + printable(text) + '\n';
    static_cast<void>(files::write_all(kNodeStream, as_bytes(line)));
}

void report_backup_error(const std::string& prefix, const backup::Error& error) {
    report_to_node("error", prefix + error.text + (error.hint.empty() ? "" : "; " + error.hint));
}

class NodeReporter final : public backup::Observer {
  public:
    void began(std::string_view /*step*/, std::int64_t /*record_count*/) override {
        report_to_node("progress");
    }
    void advanced(std::int64_t /*record_count*/, std::uint64_t /*bytes*/) override {
        report_to_node("progress");
    }
    void noted(std::string note) override { report_to_node("note", note); }
};

/// Reaches the addresses `node-ID:1` through the node's relay (kafka/admin_relay.h). Any other
/// address is the node itself.
class RelayNet final : public port::Net {
  public:
    RelayNet(port::Net& net, std::string relay) : net_(net), relay_(std::move(relay)) {}

    port::Task<port::NetResult<port::ListenerPtr>> listen(port::Endpoint /*endpoint*/) override {
        co_return std::unexpected(port::NetError::kDenied);
    }
    port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override {
        const std::string_view id =
            std::string_view(endpoint.host).substr(endpoint.host.find('-') + 1);
        Buffer prefix = Buffer::allocate(sizeof(std::int32_t));
        store_big_endian(prefix.mutable_data(), parse_as<std::int32_t>(id).value_or(-1));
        std::vector<port::OutPart> parts;
        parts.emplace_back(std::move(prefix));
        DLOG_CO_TRY_ASSIGN(port::ConnectionPtr connection, co_await net_.connect({.host = relay_}));
        DLOG_CO_TRY(co_await connection->write(std::move(parts)));
        co_return connection;
    }
    [[nodiscard]] bool adopt(port::Connection& /*connection*/) override { return false; }

  private:
    port::Net& net_;
    const std::string relay_;
};

port::Task<void> create_and_prune(backup::Destination at, client::Cluster* cluster,
                                  const ScheduledBackup* job) {
    const auto created = co_await backup::create(at, *cluster, {});
    if (!created) co_return report_backup_error("", created.error());
    report_to_node("backup", created->manifest.id);
    for (const std::string& shortfall : created->shortfalls) report_to_node("error", shortfall);
    if (!created->shortfalls.empty()) co_return;
    report_to_node("complete");
    const auto all = co_await backup::list_backups(at);
    if (all && !job->previous_id.empty() && !backup::find_backup(*all, job->previous_id)) {
        report_to_node("error", "the previous backup, " + job->previous_id +
                                    ", is missing: in a cluster, a directory must be shared by "
                                    "all nodes");
    }
    at.clock_offset = created->clock_offset;
    backup::PruneOptions options{
        .keep = job->keep,
        .keep_since = Timestamp{created->manifest.started_at.ms - job->retention_ms},
        .cluster_id = created->manifest.cluster_id};
    const auto pruned = co_await backup::prune(at, std::move(options));
    if (!pruned) report_backup_error("pruning failed: ", pruned.error());
}

/// `relayed` are the ports with a `RelayNet`.
port::Task<void> run_scheduled_backup(const port::Ports* ports, const port::Ports* relayed,
                                      const ScheduledBackup* job) {
    objects::CloudProcess clouds(*ports, daemon::cloud_launcher(*ports));
    // With `state_dir`, a directory whose file system is not mounted is an error.
    const auto store = co_await open_destination(*ports, job->url, job->master_keys,
                                                 {.clouds = &clouds, .state_dir = job->data_dir});
    if (!store) co_return report_backup_error("", store.error());
    client::ClusterConfig config{.bootstrap = {port::Endpoint{.host = "local", .port = 1}}};
    config.connection.client_id = transfer::kCopyClientId;
    client::Cluster cluster(*relayed, std::move(config));
    NodeReporter reporter;
    co_await create_and_prune({*ports, **store, reporter}, &cluster, job);
    cluster.close();
    co_await clouds.stop();
}

std::string backup_status_text(const sasl::Json& status) {
    const auto whole = [](const sasl::Json& object, std::string_view name) {
        return std::to_string(std::llround(object.number(name).value_or(0)));
    };
    std::string retention = "the newest " + whole(status, "keep");
    if (status.number("retention_ms") > 0)
        retention += ", and all of the last " + whole(status, "retention_ms") + " ms";
    std::string text = table_text({{"destination", status.text("destination").value_or("")},
                                   {"schedule", status.text("schedule").value_or("")},
                                   {"retention", retention},
                                   {"last success", status.text("last_success").value_or("none")},
                                   {"next run", status.text("next_run").value_or("-")}});
    std::vector<std::vector<std::string>> rows = {
        {"started", "node", "outcome", "backup", "error"}};
    for (const sasl::Json& attempt : status.objects("attempts")) {
        rows.push_back({attempt.text("started_at").value_or(""), whole(attempt, "node"),
                        attempt.text("outcome").value_or(""), attempt.text("backup").value_or("-"),
                        attempt.text("error").value_or("-")});
    }
    return rows.size() > 1 ? text + '\n' + table_text(std::move(rows)) : text;
}

port::Task<int> show_backup_status(Session& session, bool is_json) {
    const auto settings = co_await client::describe_settings(
        session.cluster,
        {client::ConfigTarget::Kind::kBroker, std::string(backupplan::kStatusResource)},
        session.deadline());
    if (!settings && settings.error().code != protocol::ErrorCode::kInvalidRequest)
        co_return tell(settings.error());
    if (!settings) co_return tell(kFailed, "this server does not support scheduled backups");
    const auto found = std::ranges::find(*settings, "status", &client::Setting::name);
    if (found == settings->end())
        co_return tell(kFailed, "no backups are scheduled: start the nodes with --backup-url");
    const auto status = sasl::Json::parse(found->value.value_or(""));
    if (!status) co_return tell(kFailed, "the node has sent an invalid backup status");
    if (!write_out(is_json ? *found->value + '\n' : backup_status_text(*status))) co_return kFailed;
    const bool is_overdue = std::ranges::count(status->members(), R"("overdue":true)") > 0;
    const auto problem = status->text("problem");
    co_return problem ? tell(is_overdue ? kFailed : kOk, *problem) : kOk;
}

}  // namespace

int backup_status(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return show_backup_status(session, invocation.is_on("json"));
    });
}

int scheduled_backup(std::span<const std::string> words) {
    ScheduledBackup job;
    if (words.size() != 7 || !parse_into(words[3], job.keep) || job.keep == 0 ||
        !parse_into(words[4], job.retention_ms)) {
        return tell(kUsage, "only a node runs this command: use `dlog backup create`");
    }
    job.relay = words[0];
    job.data_dir = words[1];
    job.url = words[2];
    job.master_keys = words[5];
    job.previous_id = words[6];
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (const auto checked = check_no_links({.arguments = {job.url}}); !checked) {
        report_to_node("error", checked.error().substr(0, checked.error().rfind('\n')));
        return kOk;
    }
    reactor::Reactor reactor({.core_count = 1, .io_threads = 4, .compute_threads = 2});
    const port::Ports& ports = reactor.ports(CoreId(0));
    RelayNet net(ports.net, job.relay);
    const port::Ports relayed{ports.clock, ports.disk, net, ports.spawn, ports.entropy, ports.log};
    reactor.run_and_wait(
        CoreId(0), [&](port::Ports&) { return run_scheduled_backup(&ports, &relayed, &job); });
    reactor.stop();
    return kOk;
}

}  // namespace dlog::cli
