/// Registers scheduled backups with the node.
#include "daemon/feature.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/node/backuprunner/relay.h"
#include "backup/node/backuprunner/runner.h"
#include "base/result.h"
#include "daemon/config_keys.h"
#include "daemon/encryption.h"
#include "daemon/executable.h"
#include "metadata/backupplan/plan.h"
#include "node/core.h"
#include "objects/open.h"
#include "reactor/loop.h"
#include "reactor/process.h"
#include "reactor/wall_clock.h"

namespace dlog::backup {

namespace {

std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "backup.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation =
             "Enables scheduled backups to this `s3://`, `gs://` or `az://` URL, or to "
             "this directory, which all nodes must share. Give all nodes the same "
             "`backup` settings."},
        {.name = "backup.schedule",
         .type = KeyType::kText,
         .default_value = "6h",
         .value_name = "WHEN",
         .documentation = "The interval between backups, or a cron expression in UTC such as "
                          "`30 2 * * *`."},
        {.name = "backup.keep",
         .type = KeyType::kInteger,
         .default_value = "28",
         .value_name = "N",
         .documentation = "How many complete backups of this cluster are kept.",
         .minimum = 1,
         .maximum = INT32_MAX},
        {.name = "backup.retention.ms",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "MS",
         .documentation = "Backups younger than this are kept even if they exceed `backup.keep`.",
         .maximum = daemon::kPeriodMsMax},
        {.name = "backup.overdue.ms",
         .type = KeyType::kInteger,
         .default_value = "3600000",
         .value_name = "MS",
         .documentation = "A backup is overdue if it is not complete this long after it was due.",
         .minimum = 1,
         .maximum = daemon::kPeriodMsMax},
        {.name = "backup.timeout.ms",
         .type = KeyType::kInteger,
         .default_value = "1800000",
         .value_name = "MS",
         .documentation = "A backup that makes no progress for this long is killed and retried.",
         .minimum = 1,
         .maximum = daemon::kPeriodMsMax},
    };
}

daemon::ConfigResult<void> set_backups(const daemon::Config& config, node::NodeConfig& node) {
    if (!config.is_set("backup.url")) {
        const std::string key = config.first_changed("backup.");
        if (key.empty()) return {};
        return unexpected(
            daemon::ConfigError{key + " is set, but no backups are made without backup.url"});
    }
    if (const auto valid = objects::check_location(config.text("backup.url")); !valid) {
        return unexpected(
            daemon::ConfigError{"backup.url: " + valid.error().text + "; " + valid.error().hint});
    }
    auto schedule = backupplan::Schedule::parse(config.text("backup.schedule"));
    if (!schedule) {
        return unexpected(daemon::ConfigError{
            "backup.schedule is \"" + config.text("backup.schedule") + "\": " + schedule.error()});
    }
    node.backups = std::make_shared<const backupplan::Settings>(
        backupplan::Settings{.url = config.text("backup.url"),
                             .schedule = *std::move(schedule),
                             .keep = config.integer("backup.keep"),
                             .retention = milliseconds(config.integer("backup.retention.ms")),
                             .timeout = milliseconds(config.integer("backup.timeout.ms")),
                             .overdue_after = milliseconds(config.integer("backup.overdue.ms")),
                             .configured_at = Timestamp{reactor::unix_ns_now() / 1'000'000}});
    return {};
}

port::Task<std::expected<void, std::string>> start_backups(node::Core* home,
                                                           std::string master_keys) {
    const node::NodeConfig& node = home->config;
    const std::string relay = "unix:" + node.data_dir + "/backup.sock";
    DLOG_CO_TRY(co_await backuprunner::open_relay(home, relay));
    // The credential chains of the object stores may need any environment variable.
    const reactor::Command command{
        .program = daemon::own_program(),
        .arguments = {std::string(backupplan::kScheduledBackupArgument), relay, node.data_dir,
                      node.backups->url, std::to_string(node.backups->keep),
                      std::to_string(node.backups->retention.ms()), std::move(master_keys)},
        .inherited = {""},
        .stream_count = 1};
    backuprunner::start(*home, [command](const std::string& previous_id) {
        reactor::Command next = command;
        next.arguments.push_back(previous_id);
        return reactor::start_process(*reactor::Loop::current(), next);
    });
    co_return {};
}

class NodeService final : public daemon::Service {
  public:
    std::vector<web::Route> attach(const daemon::Host& host) override {
        node_ = &host.node;
        master_keys_ = daemon::master_keys_for(host.process.config, "backup");
        return {};
    }
    Outcome serve() override { return start_backups(node_->cores()[0], master_keys_); }
    [[nodiscard]] std::string metrics_text() const override {
        return node_->is_ready() ? backuprunner::metrics_text(*node_->cores()[0]) : "";
    }

  private:
    broker::Broker* node_ = nullptr;
    std::string master_keys_;
};

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY(set_backups(setup.config, setup.node));
    if (setup.node.backups == nullptr) return nullptr;
    return std::make_unique<NodeService>();
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .configure = configure};
}

}  // namespace dlog::backup
