// Definitions of the `cluster` commands.
#include "cli/administration/cluster_recovery.h"
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Argument node_argument() {
    return {.name = "NODE", .documentation = "the node id"};
}

Option no_wait_option() {
    return {.name = "no-wait", .documentation = "Return once the reassignment has started."};
}

Command cluster_status_command() {
    return {
        .name = "cluster status",
        .run = cluster_status,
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

Command cluster_add_command() {
    return {
        .name = "cluster add",
        .run = cluster_add,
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
        .run = cluster_drain,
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
        .run = cluster_resume,
        .summary = "Allow replicas on a drained node again",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster resume 3", "Keep node 3 in the cluster"}},
    };
}

Command cluster_remove_command() {
    return {
        .name = "cluster remove",
        .run = cluster_remove,
        .summary = "Remove a drained node from the cluster",
        .arguments = {node_argument()},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster remove 3", "Run after draining and stopping node 3"}},
    };
}

Command cluster_upgrade_command() {
    return {
        .name = "cluster upgrade",
        .run = cluster_upgrade,
        .summary = "Enable a new version's features after a rolling upgrade",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster upgrade", "Run once all nodes are on the new version"}},
    };
}

Command cluster_balance_command() {
    return {
        .name = "cluster balance",
        .run = cluster_balance,
        .summary = "Run a preferred leader election for all partitions",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster balance", "Rebalance leaders after restarts"}},
    };
}

Command cluster_loss_command() {
    return {
        .name = "cluster loss",
        .run = cluster_loss,
        .summary = "Estimate the probability of data loss if several nodes fail",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster loss", "Compare actual and random replica placement"}},
    };
}

Command cluster_recover_command() {
    return {
        .name = "cluster recover",
        .former_name = "cluster rescue",
        .run = cluster_recover,
        .takes_encryption_key = true,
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
        .run = cluster_secret,
        .summary = "Generate a shared secret for a cluster's nodes",
        .description =
            "Nodes use the secret to authenticate each other and encrypt their traffic. Start "
            "every node with\n--cluster-secret-file FILE.",
        .examples = {{"(umask 077; dlog cluster secret > cluster.secret)",
                      "Write the secret to a private file"}},
    };
}

Command cluster_local_command() {
    return {
        .name = "cluster local",
        .run = cluster_local,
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

}  // namespace

std::vector<Command> cluster_commands() {
    return {cluster_status_command(),  cluster_add_command(),    cluster_drain_command(),
            cluster_resume_command(),  cluster_remove_command(), cluster_upgrade_command(),
            cluster_balance_command(), cluster_loss_command(),   cluster_recover_command(),
            cluster_secret_command(),  cluster_local_command()};
}

}  // namespace dlog::cli
