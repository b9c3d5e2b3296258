// The command table, with options and examples. Large command families have their own files.
#include <algorithm>

#include "cli/command.h"
#include "cli/program/command_parts.h"
#include "server/config_keys.h"

namespace dlog::cli {

namespace {

std::vector<Option> config_options() {
    std::vector<Option> options;
    for (const server::ConfigKey& key : server::config_keys()) {
        options.push_back({.name = server::flag_name(key.name),
                           .value_name = std::string(key.value_name),
                           .documentation = std::string(key.documentation),
                           .default_value = std::string(key.default_value),
                           .choices = std::string(key.choices)});
    }
    options.push_back({.name = "print-config",
                       .documentation = "Print the effective configuration as TOML and exit."});
    return options;
}

Command serve_command() {
    return {
        .name = "serve",
        .summary = "Run a node (the default command)",
        .description =
            "Runs a node until SIGTERM, SIGINT or SIGHUP; a second signal stops it "
            "immediately.\nEach setting can be a flag, an environment variable (DLOG_ plus the "
            "name in uppercase, '_' for '-')\nor a key in the TOML file given with --config ('.' "
            "for '-'; see docs/operations.md).\nFlags override the environment, which overrides "
            "the file.",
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

Command demo_command() {
    return {
        .name = "demo",
        .summary = "Fill a running node with a generated shop, and keep it moving",
        .description =
            "Creates tables, materialized views, graphs and consumer groups whose names start with "
            "demo, and\nwrites a few orders per second until Ctrl-C. It also writes traces, logs "
            "and metrics, unless the\nnode has real ones. It never changes other topics. A second "
            "run continues the same shop.",
        .options = {{.name = "seconds",
                     .value_name = "N",
                     .documentation = "Stop after this long.",
                     .default_value = "86400"},
                    {.name = "remove", .documentation = "Remove all that the demo has created."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog demo", "Run the shop, and watch it in the web console"},
                     {"dlog demo --seconds 0", "Write the last hour, and exit"},
                     {"dlog demo --remove", "Remove the shop"}},
    };
}

Command log_dump_command() {
    return {
        .name = "log dump",
        .summary = "Print the contents of log segment, index or checkpoint files",
        .description =
            "Reads segments (.log, and .swap and .cleaned from compaction), indexes (.index, "
            ".timeindex) and\ncheckpoints (log.checkpoint). Reports the position of any corruption "
            "and continues if possible.",
        .arguments = {{.name = "FILE", .documentation = "the file to print", .is_repeated = true}},
        .options = {{.name = "records",
                     .letter = 'r',
                     .documentation = "Print records as well as batches."},
                    {.name = "values",
                     .documentation = "Print keys and values (implies --records)."},
                    {.name = "json", .documentation = "Print one JSON object per line."}},
        .examples =
            {{"dlog log dump data/topics/orders/0-1f2e3d4c/00000000000000000000.log --records",
              "Print a segment's batches and records"}},
    };
}

Command log_check_command() {
    return {
        .name = "log check",
        .summary = "Check a stopped node's data directory for corruption",
        .description =
            "Checks the CRCs, offset order, indexes and checkpoints of every segment, and reports "
            "the file and\nposition of any corruption. After an interrupted compaction, it checks "
            "the files that the next\nstartup will use. The check is read-only. Exits with 1 if it "
            "finds corruption.",
        .arguments = {{.name = "DIR", .documentation = "the node's data directory"}},
        .options = {{.name = "quiet", .letter = 'q', .documentation = "Print only corruption."},
                    json_option()},
        .examples = {{"dlog log check ./data", "Check a node after a disk error"}},
    };
}

Command alerts_check_command() {
    return {
        .name = "alerts check",
        .summary = "Validate alerting and recording rule files",
        .description =
            "Parses the files as --alerts-rules does and reports the line of each error. No node "
            "is required.",
        .arguments = {{.name = "FILE",
                       .documentation = "a Prometheus rule file",
                       .is_repeated = true}},
        .examples = {{"dlog alerts check rules.yml", "Validate a file before deploying it"}},
    };
}

Argument node_argument() {
    return {.name = "NODE", .documentation = "the node id"};
}

Command cluster_status_command() {
    return {
        .name = "cluster status",
        .summary = "Show node state, leader counts and under-replicated partitions",
        .options = {{.name = "wait",
                     .documentation = "Wait until all nodes respond and every partition has a "
                                      "leader and all replicas in sync."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog cluster status", "Show all nodes"},
                     {"dlog cluster status --wait", "Wait between the steps of a rolling restart"},
                     {"dlog cluster status --json | jq .under_replicated",
                      "Count under-replicated partitions"}},
    };
}

Option no_wait_option() {
    return {.name = "no-wait", .documentation = "Return once the reassignment has started."};
}

Command cluster_add_command() {
    return {
        .name = "cluster add",
        .summary = "Rebalance replicas onto a new node",
        .description =
            "Moves replicas to the node, a few partitions at a time and without downtime, until it "
            "has the\naverage replica count. This also stops draining the node. New topics use a "
            "new node even without\nthis command.",
        .arguments = {node_argument()},
        .options = {no_wait_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster add 4", "Run after starting node 4 for the first time"}},
    };
}

Command cluster_drain_command() {
    return {
        .name = "cluster drain",
        .summary = "Move all replicas of a node to other nodes",
        .description =
            "The node gets no new replicas, and its replicas move to other nodes, a few partitions "
            "at a time and\nwithout downtime. A restart needs no drain: a node transfers "
            "leadership before it stops.",
        .arguments = {node_argument()},
        .options = {no_wait_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster drain 3 && dlog cluster remove 3", "Decommission node 3"}},
    };
}

Command cluster_resume_command() {
    return {
        .name = "cluster resume",
        .summary = "Allow replicas on a drained node again",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster resume 3", "Keep node 3 in the cluster"}},
    };
}

Command cluster_remove_command() {
    return {
        .name = "cluster remove",
        .summary = "Remove a drained node from the cluster",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster remove 3", "Run after draining and stopping node 3"}},
    };
}

Command cluster_upgrade_command() {
    return {
        .name = "cluster upgrade",
        .summary = "Enable a new version's features after a rolling upgrade",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster upgrade", "Run once all nodes are on the new version"}},
    };
}

Command cluster_balance_command() {
    return {
        .name = "cluster balance",
        .summary = "Run a preferred leader election for all partitions",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster balance", "Rebalance leaders after restarts"}},
    };
}

Command cluster_loss_command() {
    return {
        .name = "cluster loss",
        .summary = "Estimate the probability of data loss if several nodes fail",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster loss", "Compare actual and random replica placement"}},
    };
}

Command cluster_recover_command() {
    return {
        .name = "cluster recover",
        .summary = "Run an unclean recovery of partitions that lost their quorum",
        .description =
            "Makes the best surviving replica the leader of each partition without a quorum. "
            "Records missing from\nthat replica are lost, even if acknowledged, so restart the "
            "other nodes instead if you can. The\ncommand shows the possible loss and prompts for "
            "confirmation. If the cluster has no controller,\nstart with --data-dir.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topics to recover; by default, all that need it",
                       .is_required = false,
                       .is_repeated = true}},
        .options =
            {{.name = "data-dir",
              .value_name = "DIR",
              .documentation =
                  "Make the stopped node with this data directory the cluster's only controller."},
             {.name = "dry-run", .documentation = "Only show what may be lost."},
             {.name = "yes", .letter = 'y', .documentation = "Skip confirmation."},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog cluster recover --dry-run", "Show the possible data loss"},
                     {"dlog cluster recover orders", "Recover one topic"},
                     {"dlog cluster recover --data-dir /var/lib/dlog",
                      "Recover the controller on the last surviving node"}},
    };
}

Command cluster_secret_command() {
    return {
        .name = "cluster secret",
        .summary = "Generate a shared secret for a cluster's nodes",
        .description =
            "Nodes use the secret to authenticate each other and encrypt their traffic. Start "
            "every node with\n--cluster-secret-file FILE.",
        .examples = {{"(umask 077; dlog cluster secret > cluster.secret)",
                      "Write the secret to a private file"}},
    };
}

Command cluster_rotate_key_command() {
    return {
        .name = "cluster rotate-key",
        .summary = "Rotate the signing key of verified topics",
        .description =
            "The old and new keys cross-sign each other, so verifiers that trust the old key need "
            "no changes.\nExisting receipts remain valid. Verifiers that require an ML-DSA "
            "signature need the new ML-DSA key.",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster rotate-key", "Rotate yearly, or if the key may have leaked"}},
    };
}

Command cluster_local_command() {
    return {
        .name = "cluster local",
        .summary = "Run a local test cluster",
        .description =
            "Runs each node as a child process and stops them all on exit. Kill a node to test "
            "failover.",
        .options = {{.name = "nodes",
                     .letter = 'n',
                     .value_name = "N",
                     .documentation = "The number of nodes.",
                     .default_value = "3"},
                    {.name = "port",
                     .value_name = "N",
                     .documentation = "The first node's Kafka port; the others use the next ports.",
                     .default_value = "9092"},
                    {.name = "data-dir",
                     .value_name = "PATH",
                     .documentation = "The parent of the nodes' data directories.",
                     .default_value = "./cluster"}},
        .examples = {{"dlog cluster local", "Run three nodes on 127.0.0.1:9092 to 9094"}},
    };
}

/// The commands that open a data directory or an object store.
constexpr std::string_view kFileCommands[] = {
    "backup create", "backup list",       "backup verify",    "backup restore", "backup prune",
    "tier verify",   "tier recover",      "log dump",         "log check",      "cluster recover",
    "audit",         "encryption status", "encryption rotate"};

Option encryption_key_option() {
    return {.name = "encryption-key",
            .value_name = "URI",
            .documentation =
                "The master key of encrypted files, such as file:master.key. "
                "Repeatable; the first one encrypts. Default: DLOG_ENCRYPTION_KEY.",
            .is_repeated = true};
}

Command completion_command() {
    return {
        .name = "completion",
        .summary = "Print a shell completion script",
        .arguments = {{.name = "SHELL", .documentation = "bash, zsh or fish"}},
        .examples = {{"source <(dlog completion bash)", "For the current bash session"},
                     {"dlog completion zsh > ~/.zfunc/_dlog", "For zsh, with ~/.zfunc in fpath"},
                     {"dlog completion fish > ~/.config/fish/completions/dlog.fish", "For fish"}},
    };
}

}  // namespace

const std::vector<Command>& commands() {
    static const std::vector<Command> table = [] {
        std::vector<Command> all = {serve_command(), demo_command()};
        const std::vector<Command> nodes = {
            cluster_status_command(),  cluster_add_command(),        cluster_drain_command(),
            cluster_resume_command(),  cluster_remove_command(),     cluster_upgrade_command(),
            cluster_balance_command(), cluster_loss_command(),       cluster_recover_command(),
            cluster_secret_command(),  cluster_rotate_key_command(), cluster_local_command(),
            log_dump_command(),        log_check_command(),          alerts_check_command(),
            completion_command()};
        for (const auto& family : {administration_commands(),
                                   transaction_commands(),
                                   access_commands(),
                                   governance_commands(),
                                   tenant_commands(),
                                   record_commands(),
                                   sql_commands(),
                                   view_commands(),
                                   registry_commands(),
                                   pipeline_commands(),
                                   actor_commands(),
                                   coordination_commands(),
                                   graph_commands(),
                                   key_value_commands(),
                                   table_commands(),
                                   proof_commands(),
                                   federation_commands(),
                                   backup_commands(),
                                   mirror_commands(),
                                   tier_commands(),
                                   nodes,
                                   autopilot_commands()}) {
            all.insert(all.end(), family.begin(), family.end());
        }
        for (Command& command : all) {
            if (std::ranges::count(kFileCommands, command.name) > 0)
                command.options.push_back(encryption_key_option());
            const bool has_broker = std::ranges::any_of(
                command.options, [](const Option& option) { return option.name == "bootstrap"; });
            if (!has_broker) continue;
            for (Option& option : security_options()) command.options.push_back(std::move(option));
        }
        const std::vector<Command> profiles = profile_commands();
        all.insert(all.end() - 1, profiles.begin(), profiles.end());
        return all;
    }();
    return table;
}

const Command* find_command(std::string_view name) {
    constexpr std::pair<std::string_view, std::string_view> kAliases[] = {
        {"cluster rescue", "cluster recover"},
        {"mirror takeover", "mirror failover"},
        {"mirror return", "mirror failback"}};
    for (const auto& [alias, current] : kAliases) {
        if (name == alias) name = current;
    }
    for (const Command& command : commands()) {
        if (command.name == name) return &command;
    }
    return nullptr;
}

const std::vector<Option>& common_options() {
    static const std::vector<Option> table = {
        {.name = "help", .letter = 'h', .documentation = "Show this help."},
        {.name = "version", .documentation = "Show the version."}};
    return table;
}

}  // namespace dlog::cli
