// The commands, their options and examples; those of a family that needs space have a file.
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
                       .documentation = "Print the configuration in effect, as TOML, and leave."});
    return options;
}

Command serve_command() {
    return {
        .name = "serve",
        .summary = "Run a node (also what `dlog` alone does)",
        .description =
            "Runs a node until SIGTERM, SIGINT or SIGHUP; a second signal stops it at once.\n"
            "Every setting is a flag, an environment variable (DLOG_ and the name in capitals, '_' "
            "for '-')\nand a key of the TOML file given with --config ('.' for '-'; "
            "docs/operations.md lists them).\nA flag wins over the environment, the environment "
            "over the file.",
        .options = config_options(),
        .examples = {{"dlog --data-dir /var/lib/dlog", "A node on 127.0.0.1:9092"},
                     {"dlog serve --listen 0.0.0.0:9092 --advertise db1.example.org:9092",
                      "A node that other machines can reach"},
                     {"DLOG_LOG_RETENTION_HOURS=24 dlog serve --config node.toml",
                      "Settings from a file, one of them overridden"},
                     {"dlog serve --config node.toml --print-config",
                      "The settings in effect, and where each comes from"}},
    };
}

Command log_dump_command() {
    return {
        .name = "log dump",
        .summary = "Print what is in a file of a log",
        .description =
            "Reads segments (.log, and .swap and .cleaned of a compaction), their indexes (.index, "
            ".timeindex) and\ncheckpoints (log.checkpoint). It names the position of any damage, "
            "and continues behind it if possible.",
        .arguments = {{.name = "FILE", .documentation = "the file to print", .is_repeated = true}},
        .options = {{.name = "records",
                     .letter = 'r',
                     .documentation = "Each record of a segment, not only its batches."},
                    {.name = "values", .documentation = "Keys and values too (implies --records)."},
                    {.name = "json", .documentation = "Print JSON objects, one a line."}},
        .examples =
            {{"dlog log dump data/topics/orders/0-1f2e3d4c/00000000000000000000.log --records",
              "Batches and records of a segment"}},
    };
}

Command log_check_command() {
    return {
        .name = "log check",
        .summary = "Verify a data folder while its node is stopped",
        .description =
            "Reads every segment, checks CRCs, the order of offsets, indexes and checkpoints, and "
            "names file and\nposition of any damage. Where a compaction was interrupted it checks "
            "what the next start will use.\nChanges nothing. Exit code 0 when all is well, 1 when "
            "there is damage.",
        .arguments = {{.name = "DIR", .documentation = "the data folder (--data-dir of the node)"}},
        .options = {{.name = "quiet", .letter = 'q', .documentation = "Print only damage."},
                    json_option()},
        .examples = {{"dlog log check ./data", "After a suspicious disk"}},
    };
}

Command alerts_check_command() {
    return {
        .name = "alerts check",
        .summary = "Check files of alerting and recording rules",
        .description =
            "Reads the files as --alerts-rules does, and names the line of each mistake. It needs "
            "no node.",
        .arguments = {{.name = "FILE",
                       .documentation = "rules in Prometheus' format",
                       .is_repeated = true}},
        .examples = {{"dlog alerts check rules.yml", "Before the file is given to a node"}},
    };
}

Argument node_argument() {
    return {.name = "NODE", .documentation = "the node's number"};
}

Command cluster_status_command() {
    return {
        .name = "cluster status",
        .summary = "Show nodes, what each leads and holds, and missing replicas",
        .options = {{.name = "wait",
                     .documentation = "Wait until every node answers, and every partition has a "
                                      "leader and all replicas in sync."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog cluster status", "A line for each node"},
                     {"dlog cluster status --wait", "Before the next node is restarted"},
                     {"dlog cluster status --json | jq .under_replicated",
                      "0 when every partition has all its replicas"}},
    };
}

Option no_wait_option() {
    return {.name = "no-wait", .documentation = "Return as soon as the move has begun."};
}

Command cluster_add_command() {
    return {
        .name = "cluster add",
        .summary = "Move a fair share of the replicas to a new node",
        .description =
            "Replicas move to the node, a few partitions at a time and without an interruption, "
            "until it holds\nas many as the others do on average. New topics use the node also "
            "without this command. It ends the\ndraining of a node.",
        .arguments = {node_argument()},
        .options = {no_wait_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster add 4", "After node 4 was started for the first time"}},
    };
}

Command cluster_drain_command() {
    return {
        .name = "cluster drain",
        .summary = "Move all replicas of a node to other nodes",
        .description =
            "The node takes no new replicas, and its replicas move away, a few partitions at a "
            "time and without an\ninterruption. A restart does not need this: a node that stops "
            "hands its partitions over first.",
        .arguments = {node_argument()},
        .options = {no_wait_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster drain 3 && dlog cluster remove 3",
                      "Before the machine of node 3 is given back"}},
    };
}

Command cluster_resume_command() {
    return {
        .name = "cluster resume",
        .summary = "Let a node that was drained take replicas again",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster resume 3", "Node 3 stays in the cluster"}},
    };
}

Command cluster_remove_command() {
    return {
        .name = "cluster remove",
        .summary = "Remove a node that holds no replicas from the cluster",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster remove 3", "After it was drained and stopped"}},
    };
}

Command cluster_upgrade_command() {
    return {
        .name = "cluster upgrade",
        .summary = "Turn on what a new version brings, once all nodes run it",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster upgrade",
                      "After every node was restarted with the new version"}},
    };
}

Command cluster_balance_command() {
    return {
        .name = "cluster balance",
        .summary = "Give every partition to its preferred leader now",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster balance", "After nodes were restarted"}},
    };
}

Command cluster_loss_command() {
    return {
        .name = "cluster loss",
        .summary = "Show how likely data is lost when several nodes fail at once",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster loss", "For the placement as it is, and for a random one"}},
    };
}

Command cluster_rescue_command() {
    return {
        .name = "cluster rescue",
        .summary = "Go on with the replicas that are left when most are lost",
        .description =
            "Partitions without a quorum get their best replica as the leader. Records that it "
            "lacks are lost,\nalso acknowledged ones, so start the other nodes instead if you can. "
            "The command shows what may\nbe lost, and asks first. If the cluster has no controller "
            "any more, begin with --data-dir.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "Only these topics. By default all that need it.",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {{.name = "data-dir",
                     .value_name = "FOLDER",
                     .documentation = "Make the stopped node with this data folder the only "
                                      "controller of its cluster."},
                    {.name = "dry-run", .documentation = "Show what may be lost; change nothing."},
                    {.name = "yes", .letter = 'y', .documentation = "Do not ask."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog cluster rescue --dry-run", "Which partitions need it, and their loss"},
                     {"dlog cluster rescue orders", "One topic, after a question"},
                     {"dlog cluster rescue --data-dir /var/lib/dlog",
                      "Two of three nodes are lost, and this is the third"}},
    };
}

Command cluster_secret_command() {
    return {
        .name = "cluster secret",
        .summary = "Print a new secret for the nodes of a cluster",
        .description =
            "Nodes that know the same secret speak to each other, encrypted, and to nobody else. "
            "Every node is started with --cluster-secret-file FILE.",
        .examples = {{"(umask 077; dlog cluster secret > cluster.secret)",
                      "A file that nobody else can read"}},
    };
}

Command cluster_rotate_key_command() {
    return {
        .name = "cluster rotate-key",
        .summary = "Sign for the logs of verified topics with another key",
        .description =
            "The present key and the new one sign for each other: whoever trusts the old key goes "
            "on without\ndoing anything. Old receipts hold for ever.",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster rotate-key", "Once a year, or when somebody may have the key"}},
    };
}

Command cluster_local_command() {
    return {
        .name = "cluster local",
        .summary = "Run a cluster on this machine, to try it",
        .description =
            "Starts the nodes as processes of their own and stops them with it. Kill one "
            "to see what happens.",
        .options = {{.name = "nodes",
                     .letter = 'n',
                     .value_name = "N",
                     .documentation = "How many nodes.",
                     .default_value = "3"},
                    {.name = "port",
                     .value_name = "N",
                     .documentation = "Where clients find the first node; the others follow.",
                     .default_value = "9092"},
                    {.name = "data-dir",
                     .value_name = "PATH",
                     .documentation = "The folder of the nodes' folders.",
                     .default_value = "./cluster"}},
        .examples = {{"dlog cluster local", "Three nodes on 127.0.0.1:9092 to 9094"}},
    };
}

Command completion_command() {
    return {
        .name = "completion",
        .summary = "Print a completion script for a shell",
        .arguments = {{.name = "SHELL", .documentation = "bash, zsh or fish"}},
        .examples = {{"source <(dlog completion bash)", "For this shell"},
                     {"dlog completion zsh > ~/.zfunc/_dlog", "For zsh, with ~/.zfunc in fpath"},
                     {"dlog completion fish > ~/.config/fish/completions/dlog.fish", "For fish"}},
    };
}

}  // namespace

const std::vector<Command>& commands() {
    static const std::vector<Command> table = [] {
        std::vector<Command> all = {serve_command()};
        const std::vector<Command> nodes = {
            cluster_status_command(),  cluster_add_command(),        cluster_drain_command(),
            cluster_resume_command(),  cluster_remove_command(),     cluster_upgrade_command(),
            cluster_balance_command(), cluster_loss_command(),       cluster_rescue_command(),
            cluster_secret_command(),  cluster_rotate_key_command(), cluster_local_command(),
            log_dump_command(),        log_check_command(),          alerts_check_command(),
            completion_command()};
        for (const auto& family :
             {administration_commands(), transaction_commands(), access_commands(),
              record_commands(), sql_commands(), view_commands(), graph_commands(),
              key_value_commands(), table_commands(), proof_commands(), backup_commands(),
              mirror_commands(), nodes}) {
            all.insert(all.end(), family.begin(), family.end());
        }
        for (Command& command : all) {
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
