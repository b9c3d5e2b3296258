/// `dlog cluster recover --data-dir`: makes a stopped node the only controller of its cluster
/// (control/controller_recovery.h).

#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "atrest/encrypted_disk.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/administration/cluster_recovery.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/table.h"
#include "control/controller_recovery.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

using control::DirectorySurvey;

std::string node_text(NodeId node) {
    return std::to_string(node.value);
}

std::string survey_text(const DirectorySurvey& survey) {
    const std::string node = "node " + node_text(survey.node);
    std::vector<std::vector<std::string>> rows{{"topic", "partition", "replicas", "local end"}};
    std::size_t elsewhere = 0;
    CoordinatorRows left_out;
    for (const DirectorySurvey::Partition& one : survey.partitions) {
        if (!one.end) ++elsewhere;
        if (left_out.take(one.topic)) continue;
        rows.push_back({one.topic, std::to_string(one.number), joined(one.replicas, ","),
                        one.end ? std::to_string(one.end->value) : "not here"});
    }
    std::string text = node + " of the cluster " + printable(survey.cluster_id) +
                       ", which has the nodes " + joined(survey.nodes) + "\n";
    if (!survey.partitions.empty()) text += table_text(std::move(rows)) + left_out.text();
    text += "Its copy of the cluster's metadata ends in epoch " +
            std::to_string(survey.metadata_epoch.value) + " at offset " +
            std::to_string(survey.metadata_end.value) +
            ". If several nodes survive, recover only the one with the highest epoch, then the "
            "highest offset.\nRecovery makes " +
            node +
            " the only controller. Later changes to topics, settings, users and ACLs are lost, "
            "even if other nodes have them.\n";
    if (elsewhere > 0) {
        text += "This directory has no records of " + plural(elsewhere, "partition") +
                ". They are lost unless another replica survives.\n";
    }
    if (survey.is_refilling) {
        text += "The node was still rebuilding its replicas and may lack many records.\n";
    }
    if (survey.has_encrypted_topics) {
        text +=
            "Topics with encryption=per-key need a majority of nodes, and are unavailable until "
            "the lost nodes return or are removed. Repeat the last `dlog forget`, which this node "
            "may have missed.\n";
    }
    return text;
}

std::string survey_json(const DirectorySurvey& survey, bool is_done) {
    const auto partition_json = [](const DirectorySurvey::Partition& one) {
        return json_object({{"topic", json_string(one.topic)},
                            {"partition", std::to_string(one.number)},
                            {"replicas", json_array(one.replicas, node_text)},
                            {"end", one.end ? std::to_string(one.end->value) : "null"}});
    };
    return json_object({{"done", json_bool(is_done)},
                        {"cluster", json_string(survey.cluster_id)},
                        {"node", node_text(survey.node)},
                        {"nodes", json_array(survey.nodes, node_text)},
                        {"metadata_epoch", std::to_string(survey.metadata_epoch.value)},
                        {"metadata_end", std::to_string(survey.metadata_end.value)},
                        {"refilling", json_bool(survey.is_refilling)},
                        {"partitions", json_array(survey.partitions, partition_json)}}) +
           '\n';
}

port::Task<int> recover_directory(port::Ports ports, std::string dir, RecoveryMode mode) {
    const auto survey = co_await control::survey_dir(ports, dir);
    if (!survey) co_return tell(kFailed, survey.error());
    if (!mode.is_json) (void)write_out(survey_text(*survey));
    if (!mode.is_dry_run) {
        if (mode.is_json && mode.asks) std::fputs(survey_text(*survey).c_str(), stderr);
        if (mode.asks) {
            const auto agreed = confirm("Are most of the nodes permanently lost?");
            if (!agreed) co_return tell(kFailed, agreed.error());
        }
        const auto marked = co_await control::mark_survivor(ports, dir);
        if (!marked) co_return tell(kFailed, marked.error());
    }
    if (mode.is_json) {
        (void)write_out(survey_json(*survey, !mode.is_dry_run));
    } else if (!mode.is_dry_run) {
        (void)write_out(
            "node " + node_text(survey->node) +
            " becomes the only controller at its next start. Start it and the other surviving "
            "nodes as usual. Then run `dlog cluster recover` for the partitions.\n");
    }
    co_return kOk;
}

port::Task<void> run_directory_recovery(port::Ports ports, std::string dir, RecoveryMode mode,
                                        int* exit_code) {
    *exit_code = co_await recover_directory(ports, std::move(dir), mode);
}

}  // namespace

int rescue_dir(const Invocation& invocation, RecoveryMode mode) {
    if (!invocation.arguments.empty()) {
        return tell(kUsage, "--data-dir recovers the whole cluster and takes no topics");
    }
    const std::string dir = invocation.option("data-dir");
    if (const auto owned = check_same_owner(dir + "/topics"); !owned)
        return tell(kFailed, owned.error());
    const auto keys = unlock_directory(invocation, dir);
    if (!keys) return tell(kFailed, keys.error());
    int exit_code = kFailed;
    reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
    atrest::EncryptedDisk disk(reactor.ports(CoreId(0)), dir, *keys);
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return run_directory_recovery(*keys == nullptr ? ports : disk.ports(), dir, mode,
                                      &exit_code);
    });
    reactor.stop();
    return exit_code;
}

}  // namespace dlog::cli
