/// `dlog cluster rescue --data-dir`: a node that does not run becomes the only controller of its
/// cluster (control/controller_recovery.h).
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/text.h"
#include "cli/administration/cluster_recovery.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/table.h"
#include "cli/text.h"
#include "control/controller_recovery.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

using control::FolderSurvey;

std::string node_text(NodeId node) {
    return std::to_string(node.value);
}

std::string survey_text(const FolderSurvey& survey) {
    const std::string node = "node " + node_text(survey.node);
    std::vector<std::vector<std::string>> rows{{"topic", "partition", "replicas", "ends here at"}};
    std::size_t elsewhere = 0;
    CoordinatorRows left_out;
    for (const FolderSurvey::Partition& one : survey.partitions) {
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
            ". If several nodes are left, rescue only the one with the highest epoch, and then the "
            "highest offset.\nA rescue makes " +
            node +
            " the only controller. Later changes of topics, settings, users and rules are lost, "
            "also if other nodes have them.\n";
    if (elsewhere > 0) {
        text += "This folder has no records of " + plural(elsewhere, "partition") +
                ". They are lost unless one of their nodes is left.\n";
    }
    if (survey.is_refilling) {
        text += "The node was still copying from the others, so it may lack much.\n";
    }
    if (survey.has_encrypted_topics) {
        text +=
            "Topics with encryption=per-key need most nodes: they work again when the lost nodes "
            "are back or removed. Repeat the last `dlog forget`, which this node may have "
            "missed.\n";
    }
    return text;
}

std::string survey_json(const FolderSurvey& survey, bool is_done) {
    const auto partition_json = [](const FolderSurvey::Partition& one) {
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

port::Task<int> rescue_directory(port::Ports ports, std::string folder, RescueMode mode) {
    const auto survey = co_await control::survey_folder(ports, folder);
    if (!survey) co_return tell(kFailed, survey.error());
    if (!mode.is_json) (void)write_out(survey_text(*survey));
    if (!mode.is_dry_run) {
        if (mode.is_json && mode.asks) std::fputs(survey_text(*survey).c_str(), stderr);
        if (mode.asks) {
            const auto agreed = confirm("Are most of the other nodes lost for good?");
            if (!agreed) co_return tell(kFailed, agreed.error());
        }
        const auto marked = co_await control::mark_survivor(ports, folder);
        if (!marked) co_return tell(kFailed, marked.error());
    }
    if (mode.is_json) {
        (void)write_out(survey_json(*survey, !mode.is_dry_run));
    } else if (!mode.is_dry_run) {
        (void)write_out("node " + node_text(survey->node) +
                        " takes the cluster over at its next start. Start it as before, and the "
                        "other nodes that are left. Then run `dlog cluster rescue` for the "
                        "partitions.\n");
    }
    co_return kOk;
}

port::Task<void> run_directory_rescue(port::Ports ports, std::string folder, RescueMode mode,
                                      int* exit_code) {
    *exit_code = co_await rescue_directory(ports, std::move(folder), mode);
}

}  // namespace

int rescue_folder(const Invocation& invocation, RescueMode mode) {
    if (!invocation.arguments.empty()) {
        return tell(kUsage, "--data-dir rescues the whole cluster, and takes no topics");
    }
    const std::string folder = invocation.option("data-dir");
    // The node could not write the files that another user makes here.
    struct stat meta = {};
    if (::stat((folder + "/meta").c_str(), &meta) == 0 && meta.st_uid != ::geteuid()) {
        return tell(kFailed, "the folder belongs to another user\n  run this with sudo -u '#" +
                                 std::to_string(meta.st_uid) + "'");
    }
    int exit_code = kFailed;
    reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return run_directory_rescue(ports, folder, mode, &exit_code);
    });
    reactor.stop();
    return exit_code;
}

}  // namespace dlog::cli
