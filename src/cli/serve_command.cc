#include "cli/serve_command.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/split.h"
#include "cli/exit_code.h"
#include "cli/help.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "daemon/config.h"
#include "daemon/config_keys.h"
#include "daemon/serve.h"

extern char** environ;

namespace dlog::cli {

namespace {

std::vector<daemon::NamedValue> environment() {
    std::vector<daemon::NamedValue> variables;
    for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
        const std::string_view text = *variable;
        const std::size_t equals = text.find('=');
        if (equals == std::string_view::npos) continue;
        variables.emplace_back(text.substr(0, equals), text.substr(equals + 1));
    }
    return variables;
}

int serve(const Invocation& invocation) {
    if (invocation.is_on("help-all"))
        return write_out(command_help(*invocation.command, true)) ? kOk : kFailed;
    std::vector<daemon::NamedValue> flags;
    for (const auto& [name, value] : invocation.options) {
        if (name != "print-config") flags.emplace_back(name, value);
    }
    const auto config = daemon::load_config(flags, environment());
    if (!config) return tell(kUsage, config.error().message);
    if (invocation.is_on("print-config")) {
        for (const std::string& warning : config->warnings) static_cast<void>(tell(kOk, warning));
        return write_out(config->as_toml()) ? kOk : kFailed;
    }
    switch (daemon::serve(*config)) {
        case daemon::ServeOutcome::kStopped:
            return kOk;
        case daemon::ServeOutcome::kBadConfig:
            return kUsage;
        case daemon::ServeOutcome::kFailed:
            return kFailed;
    }
    return kFailed;
}

/// The settings that `--help` shows. It must fit two screens.
constexpr std::string_view kMainSettings =
    "config node.id data.dir cores log.level listen advertise postgres http otlp "
    "anonymous.access super.users ssl.keystore.location ssl.key.location encryption.key "
    "cluster.nodes cluster.listen cluster.secret.file rack tier.url backup.url sql.memory.bytes "
    "auto.create.topics.enable num.partitions default.replication.factor min.insync.replicas "
    "log.retention.hours";

std::vector<Option> config_options() {
    const std::vector<std::string_view> shown = split_at(kMainSettings, ' ');
    std::vector<Option> options;
    for (const daemon::ConfigKey& key : daemon::config_keys()) {
        options.push_back({.name = daemon::flag_name(key.name),
                           .value_name = std::string(key.value_name),
                           .documentation = std::string(key.documentation),
                           .default_value = std::string(key.default_value),
                           .choices = std::string(key.choices),
                           .is_advanced = std::ranges::count(shown, key.name) == 0});
    }
    options.push_back({.name = "print-config",
                       .documentation = "Print the effective configuration as TOML and exit."});
    options.push_back({.name = "help-all", .documentation = "Show this help with all settings."});
    return options;
}

}  // namespace

Command serve_command() {
    return {
        .name = "serve",
        .run = serve,
        .summary = "Run a node (the default command)",
        .description =
            "Runs a node until SIGTERM, SIGINT or SIGHUP; a second signal stops it "
            "immediately.\nEach setting can be a flag, an environment variable (DLOG_ plus the "
            "name in uppercase, '_' for '-')\nor a key in the TOML file given with --config ('.' "
            "for '-'; see docs/guides/cluster/operations.md).\nFlags override the environment, "
            "which overrides "
            "the file.\nThese are the main settings; `dlog serve --help-all` lists all of them.",
        .options = config_options(),
        .examples = {{"dlog --data-dir /var/lib/dlog", "Listen on 127.0.0.1:9092"},
                     {"dlog serve --listen 0.0.0.0:9092 --advertise db1.example.org:9092",
                      "Accept connections from other machines"},
                     {"DLOG_LOG_RETENTION_HOURS=24 dlog serve --config node.toml",
                      "Load settings from a file, and override one"},
                     {"dlog serve --config node.toml --print-config",
                      "Show the effective settings and their sources"}},
    };
}

}  // namespace dlog::cli
