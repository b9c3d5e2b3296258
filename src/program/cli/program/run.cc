#include "cli/program/run.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <vector>

#include "backupplan/plan.h"
#include "base/text.h"
#include "cli/actors/commands.h"
#include "cli/administration/acl.h"
#include "cli/administration/alerts.h"
#include "cli/administration/autopilot.h"
#include "cli/administration/capability.h"
#include "cli/administration/cluster.h"
#include "cli/administration/cluster_recovery.h"
#include "cli/administration/compliance.h"
#include "cli/administration/config.h"
#include "cli/administration/group.h"
#include "cli/administration/quota.h"
#include "cli/administration/role.h"
#include "cli/administration/tenant.h"
#include "cli/administration/token.h"
#include "cli/administration/topic.h"
#include "cli/administration/transaction.h"
#include "cli/administration/user.h"
#include "cli/administration/view.h"
#include "cli/administration/whoami.h"
#include "cli/backup/backup.h"
#include "cli/bench/bench.h"
#include "cli/command.h"
#include "cli/coordination/commands.h"
#include "cli/demo/demo.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/federation/commands.h"
#include "cli/files/log_check.h"
#include "cli/files/log_dump.h"
#include "cli/graphs/cypher.h"
#include "cli/graphs/import.h"
#include "cli/login.h"
#include "cli/mirror/automatic.h"
#include "cli/mirror/commands.h"
#include "cli/mirror/repartition.h"
#include "cli/parse.h"
#include "cli/pipelines/commands.h"
#include "cli/profile.h"
#include "cli/program/help.h"
#include "cli/proofs/audit.h"
#include "cli/proofs/log_keys.h"
#include "cli/proofs/proofs.h"
#include "cli/proofs/witness.h"
#include "cli/records/consume.h"
#include "cli/records/erase.h"
#include "cli/records/forget.h"
#include "cli/records/key_values.h"
#include "cli/records/produce.h"
#include "cli/records/rewind.h"
#include "cli/registry/commands.h"
#include "cli/session.h"
#include "cli/sql/import_facts.h"
#include "cli/sql/schema_file.h"
#include "cli/sql/sql.h"
#include "cli/sql/topic_export.h"
#include "cli/sql/topic_import.h"
#include "cli/sql/topic_infer.h"
#include "cli/tables/commands.h"
#include "cli/tier/status.h"
#include "cli/tier/tier.h"
#include "cli/top/top.h"
#include "server/config.h"
#include "server/executable.h"
#include "server/serve.h"

extern char** environ;

namespace dlog::cli {

namespace {

std::vector<server::NamedValue> environment() {
    std::vector<server::NamedValue> variables;
    for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
        const std::string_view text = *variable;
        const std::size_t equals = text.find('=');
        if (equals == std::string_view::npos) continue;
        variables.emplace_back(text.substr(0, equals), text.substr(equals + 1));
    }
    return variables;
}

int serve(const Invocation& invocation) {
    std::vector<server::NamedValue> flags;
    for (const auto& [name, value] : invocation.options) {
        if (name != "print-config") flags.emplace_back(name, value);
    }
    const auto config = server::load_config(flags, environment());
    if (!config) return tell(kUsage, config.error().message);
    if (invocation.is_on("print-config")) {
        for (const std::string& warning : config->warnings) static_cast<void>(tell(kOk, warning));
        return write_out(config->as_toml()) ? kOk : kFailed;
    }
    switch (server::serve(*config)) {
        case server::ServeOutcome::kStopped:
            return kOk;
        case server::ServeOutcome::kBadConfig:
            return kUsage;
        case server::ServeOutcome::kFailed:
            return kFailed;
    }
    return kFailed;
}

int dump(const Invocation& invocation) {
    const DumpOptions options{.shows_records = invocation.is_on("records"),
                              .shows_values = invocation.is_on("values"),
                              .is_json = invocation.is_on("json")};
    int exit_code = kOk;
    for (const std::string& path : invocation.arguments) {
        if (invocation.arguments.size() > 1 && !options.is_json) {
            std::printf("%s:\n", path.c_str());
        }
        if (const auto keys = unlock_directory(invocation, path); !keys)
            return tell(kFailed, keys.error());
        const auto is_intact = dump_file(path, options);
        if (!is_intact) {
            exit_code = tell(kFailed, is_intact.error());
        } else if (!*is_intact) {
            exit_code = kFailed;
        }
    }
    std::fflush(stdout);
    return exit_code;
}

int check(const Invocation& invocation) {
    const std::string& dir = invocation.arguments.front();
    const std::string owner = server::pid_of_running_node(dir);
    if (!owner.empty()) {
        return tell(kFailed, "a node (process " + owner + ") is using " + dir +
                                 ": stop it before checking its files");
    }
    if (const auto keys = unlock_directory(invocation, dir); !keys)
        return tell(kFailed, keys.error());
    const auto report = check_dir(dir);
    if (!report) return tell(kFailed, report.error());
    const bool is_quiet = invocation.is_on("quiet");
    const std::string text =
        invocation.is_on("json") ? check_json(*report, is_quiet) : check_text(*report, is_quiet);
    static_cast<void>(write_out(text));
    return report->has_corruption() ? kFailed : kOk;
}

int completion(const Invocation& invocation) {
    const auto script = completion_script(invocation.arguments.front());
    if (!script) {
        return tell(kUsage, "no completion for \"" + invocation.arguments.front() +
                                "\"; supported shells are bash, zsh and fish");
    }
    return write_out(*script) ? kOk : kFailed;
}

/// Replaces this process by dlog-tunnel, which parses its own options. Returns only on failure.
int exec_tunnel(std::span<const std::string> words) {
    auto program = server::find_tunnel_program();
    if (!program) return tell(kFailed, program.error());
    std::vector<char*> arguments = {program->data()};
    for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
    arguments.push_back(nullptr);
    ::setenv("DLOG_TUNNEL_COMMAND", "dlog tunnel", 1);
    ::execv(program->c_str(), arguments.data());
    return tell(kFailed, "cannot run " + *program + ": " + std::strerror(errno));
}

int verify_receipt(const Invocation& invocation) {
    return is_federated_verification(invocation) ? verify_federated(invocation)
                                                 : verify(invocation);
}

struct CommandHandler {
    std::string_view command;
    int (*run)(const Invocation&);
};

constexpr CommandHandler kHandlers[] = {
    {"serve", serve},
    {"demo", demo},
    {"topic create", topic_create},
    {"topic list", topic_list},
    {"topic describe", topic_describe},
    {"topic alter", topic_alter},
    {"topic split", topic_split},
    {"topic merge", topic_merge},
    {"topic infer", topic_infer},
    {"topic import", topic_import},
    {"topic export", topic_export},
    {"topic delete", topic_delete},
    {"topic erase", topic_erase},
    {"topic repartition", topic_repartition},
    {"topic rewind", topic_rewind},
    {"config get", config_get},
    {"config set", config_set},
    {"config subscriptions", config_subscriptions},
    {"cluster status", cluster_status},
    {"cluster add", cluster_add},
    {"cluster drain", cluster_drain},
    {"cluster resume", cluster_resume},
    {"cluster remove", cluster_remove},
    {"cluster upgrade", cluster_upgrade},
    {"cluster balance", cluster_balance},
    {"cluster loss", cluster_loss},
    {"autopilot", autopilot_status},
    {"autopilot mode", autopilot_mode},
    {"cluster recover", cluster_recover},
    {"cluster secret", cluster_secret},
    {"cluster rotate-key", rotate_key},
    {"witness", witness},
    {"cluster local", cluster_local},
    {"group list", group_list},
    {"group describe", group_describe},
    {"group reset", group_reset},
    {"group delete", group_delete},
    {"view list", view_list},
    {"view describe", view_describe},
    {"function deploy", function_deploy},
    {"function list", pipeline_list},
    {"function logs", pipeline_logs},
    {"function pause", pipeline_pause},
    {"function resume", pipeline_resume},
    {"function delete", pipeline_delete},
    {"trigger create", trigger_create},
    {"trigger list", pipeline_list},
    {"trigger logs", pipeline_logs},
    {"trigger pause", pipeline_pause},
    {"trigger resume", pipeline_resume},
    {"trigger delete", pipeline_delete},
    {"actor list", actor_list},
    {"actor describe", actor_describe},
    {"actor ask", actor_ask},
    {"actor tell", actor_tell},
    {"actor restart", actor_restart},
    {"actor stop", actor_stop},
    {"actor replay", actor_replay},
    {"id next", id_next},
    {"id timestamp", id_timestamp},
    {"id decode", id_decode},
    {"counter next", counter_next},
    {"lease acquire", lease_acquire},
    {"lease renew", lease_renew},
    {"lease release", lease_release},
    {"lease describe", lease_describe},
    {"lease create-table", lease_create_table},
    {"lock", hold_lock},
    {"registry list", registry_list},
    {"registry describe", registry_describe},
    {"registry get", registry_get},
    {"registry register", registry_register},
    {"registry alter", registry_alter},
    {"registry delete", registry_delete},
    {"txn list", txn_list},
    {"txn describe", txn_describe},
    {"txn find-hanging", txn_find_hanging},
    {"txn abort", txn_abort},
    {"produce", produce},
    {"consume", consume},
    {"forget", forget},
    {"quota list", quota_list},
    {"quota set", quota_set},
    {"quota delete", quota_delete},
    {"user add", user_add},
    {"user delete", user_delete},
    {"user list", user_list},
    {"acl add", acl_add},
    {"acl delete", acl_delete},
    {"acl list", acl_list},
    {"acl test", acl_test},
    {"role create", role_create},
    {"role delete", role_delete},
    {"role list", role_list},
    {"role grant", role_grant},
    {"role revoke", role_revoke},
    {"whoami", whoami},
    {"token create", token_create},
    {"token list", token_list},
    {"token renew", token_renew},
    {"token expire", token_expire},
    {"capability issue", capability_issue},
    {"capability narrow", capability_narrow},
    {"capability inspect", capability_inspect},
    {"bench produce", bench_produce},
    {"bench consume", bench_consume},
    {"bench e2e", bench_e2e},
    {"sql", sql},
    {"sparql", sparql},
    {"facts import", facts_import},
    {"cypher", cypher},
    {"graph import", graph_import},
    {"schema check", schema_check},
    {"schema migrate", schema_migrate},
    {"prove", prove},
    {"notarize", notarize},
    {"verify", verify_receipt},
    {"federation key", federation_key},
    {"federation init", federation_init},
    {"federation run", federation_run},
    {"federation local", federation_local},
    {"federation status", federation_status},
    {"federation prove", federation_prove},
    {"federation submit", federation_submit},
    {"federation sign", federation_sign},
    {"audit", audit},
    {"kv get", kv_get},
    {"kv put", kv_put},
    {"kv erase", kv_erase},
    {"kv scan", kv_scan},
    {"kv watch", kv_watch},
    {"table build", table_build},
    {"table follow", table_follow},
    {"table get", table_get},
    {"table info", table_info},
    {"table verify", table_verify},
    {"backup create", backup_create},
    {"backup list", backup_list},
    {"backup verify", backup_verify},
    {"backup restore", backup_restore},
    {"backup prune", backup_prune},
    {"backup status", backup_status},
    {"login", login},
    {"logout", logout},
    {"compliance report", compliance_report},
    {"tenant create", tenant_create},
    {"tenant list", tenant_list},
    {"tenant describe", tenant_describe},
    {"tenant alter", tenant_alter},
    {"tenant delete", tenant_delete},
    {"encryption status", encryption_keys},
    {"encryption rotate", encryption_keys},
    {"tier status", tier_status},
    {"tier verify", tier_verify},
    {"tier recover", tier_recover},
    {"mirror", mirror_follow},
    {"mirror status", mirror_status},
    {"mirror failover", mirror_failover},
    {"mirror failback", mirror_failback},
    {"mirror arm", mirror_arm},
    {"mirror disarm", mirror_disarm},
    {"mirror guard", mirror_guard},
    {"top", top},
    {"alerts check", alerts_check},
    {"log dump", dump},
    {"log check", check},
    {"profile add", profile_add},
    {"profile list", profile_list},
    {"profile remove", profile_remove},
    {"completion", completion},
};

}  // namespace

int run(std::span<const std::string> words, std::string_view commit) {
    if (!words.empty() && words.front() == "tunnel") return exec_tunnel(words.subspan(1));
    if (!words.empty() && words.front() == backupplan::kScheduledBackupArgument)
        return scheduled_backup(words.subspan(1));
    const auto invocation = parse(words);
    if (!invocation) {
        const UsageError& error = invocation.error();
        const std::string help =
            error.command == nullptr ? "dlog help" : "dlog help " + error.command->name;
        return tell(kUsage, printable(error.message) + "\n  `" + help + "` shows the usage");
    }
    switch (invocation->kind) {
        case Invocation::Kind::kVersion:
            return write_out(version_text(commit)) ? kOk : kFailed;
        case Invocation::Kind::kHelp: {
            const bool is_whole = invocation->command == nullptr;
            return write_out(is_whole ? program_help(invocation->family)
                                      : command_help(*invocation->command))
                       ? kOk
                       : kFailed;
        }
        case Invocation::Kind::kRun:
            break;
    }
    for (const CommandHandler& handler : kHandlers) {
        if (handler.command == invocation->command->name) return handler.run(*invocation);
    }
    return tell(kFailed, "internal error: the command has no handler");
}

}  // namespace dlog::cli
