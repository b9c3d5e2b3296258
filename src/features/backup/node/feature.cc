#include "server/backup_settings.h"

#include <memory>
#include <utility>

#include "backupplan/plan.h"
#include "backuprunner/relay.h"
#include "backuprunner/runner.h"
#include "base/result.h"
#include "node/core.h"
#include "objects/open.h"
#include "reactor/loop.h"
#include "reactor/process.h"
#include "reactor/wall_clock.h"
#include "server/config_keys.h"
#include "server/executable.h"

namespace dlog::server {

ConfigResult<void> set_backups(const Config& config, node::NodeConfig& node) {
    if (!config.is_set("backup.url")) {
        for (const ConfigKey& key : config_keys()) {
            if (!key.name.starts_with("backup.") || config.text(key.name) == key.default_value)
                continue;
            return unexpected(ConfigError{std::string(key.name) +
                                          " is set, but no backups are made without backup.url"});
        }
        return {};
    }
    if (const auto valid = objects::check_location(config.text("backup.url")); !valid) {
        return unexpected(
            ConfigError{"backup.url: " + valid.error().text + "; " + valid.error().hint});
    }
    auto schedule = backupplan::Schedule::parse(config.text("backup.schedule"));
    if (!schedule) {
        return unexpected(ConfigError{"backup.schedule is \"" + config.text("backup.schedule") +
                                      "\": " + schedule.error()});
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
    if (node.backups == nullptr) co_return {};
    const std::string relay = "unix:" + node.data_dir + "/backup.sock";
    DLOG_CO_TRY(co_await backuprunner::open_relay(home, relay));
    // The credential chains of the object stores may need any environment variable.
    const reactor::Command command{
        .program = own_program(),
        .arguments = {std::string(kScheduledBackupArgument), relay, node.data_dir,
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

}  // namespace dlog::server
