#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/partition_text.h"
#include "mirror/automatic/arming.h"
#include "mirror/cli/cluster_pair.h"
#include "mirror/cli/follow.h"
#include "mirror/cli/handlers.h"
#include "mirror/failback.h"
#include "mirror/failover.h"
#include "mirror/status.h"
#include "mirror/topic_pairs.h"

namespace dlog::cli {

namespace {

int print_result(const std::string& text, int exit_code = kOk) {
    return write_out(text) ? exit_code : kFailed;
}

std::string status_table(const mirror::Status& status) {
    if (status.topics.empty()) return "no topics\n";
    std::vector<std::vector<std::string>> rows = {
        {"topic", "state", "partitions", "lag", "behind", "missed"}};
    for (const mirror::TopicStatus& topic : status.topics) {
        mirror::Totals totals;
        totals.add(topic);
        std::vector<std::string>& row = rows.emplace_back();
        row = {topic.name,
               std::string(mirror::name_of(topic.relation)),
               std::to_string(totals.partitions),
               std::to_string(totals.lag),
               std::to_string(totals.behind.ms() / 1000) + " s",
               std::to_string(totals.missed)};
        if (topic.partitions.empty()) std::fill(row.begin() + 2, row.end(), "-");
    }
    return table_text(std::move(rows));
}

port::Task<int> show_status(ClusterPair* both, mirror::Selection topics, bool is_json) {
    // The report of a failover is needed most while the source is unreachable.
    const auto failover = co_await mirror::read_failover_record(both->sites.target);
    const bool has_failover = failover && !failover->id.empty();
    if (has_failover && !is_json) print_result(mirror::failover_text(*failover));
    const std::string member =
        has_failover ? "\"failover\":" + mirror::failover_json(*failover) : "";
    client::Result<mirror::Status> status;
    if (const auto source = mirror::at_source(co_await both->sites.source.any_connection());
        source) {
        status = co_await mirror::read_status(both->sites, topics);
    } else {
        status = unexpected(source.error());
    }
    if (!status && has_failover && is_json) print_result('{' + member + "}\n");
    if (!status) co_return report_mirror_error(status.error());
    // A monitoring user need not have the privileges on the record.
    if (!failover && failover.error().code != protocol::ErrorCode::kTopicAuthorizationFailed)
        status->problems.push_back("automatic failover: " + failover.error().text());
    std::string json = mirror::status_json(*status);
    if (has_failover) json.insert(json.size() - 1, ',' + member);
    int exit_code = print_result(is_json ? json + '\n' : status_table(*status));
    for (const std::string& problem : status->all_problems()) exit_code = tell(kFailed, problem);
    if (const std::int64_t missed = status->totals().missed; missed > 0) {
        exit_code = tell(kFailed, "the source has deleted " + plural(missed, "record") +
                                      " that were never mirrored");
    }
    co_return exit_code;
}

std::string taken_text(const std::vector<std::string>& topics, bool is_fenced, bool is_json) {
    if (is_json) {
        return json_object({{"topics", json_array(topics, json_string)},
                            {"source_fenced", json_bool(is_fenced)}}) +
               '\n';
    }
    if (topics.empty()) return "no topics left to fail over\n";
    return joined(topics, "", [](const std::string& name) { return "failed over " + name + '\n'; });
}

/// Explains a failover that changed nothing. A repeated failover succeeds, but one that matches no
/// topic is probably a typo and fails.
port::Task<int> explain_nothing_taken(ClusterPair* both, mirror::Selection topics, std::string to) {
    const auto site = co_await mirror::list_site(both->sites.target, std::move(topics));
    if (!site) co_return report_mirror_error(site.error());
    if (site->topics.empty()) {
        co_return tell(kFailed, "nothing was changed: " + to +
                                    " has no such topic\n  --to is the target cluster, and "
                                    "--topics takes a regular expression such as 'shop.*'");
    }
    co_return tell(kOk, "nothing was changed: " + to +
                            " has no matching mirror topics, and may already be active\n  to fail "
                            "over to the other cluster, give that one as --to");
}

/// Omits a Unix socket address from the hint, because clients cannot use it.
std::string clients_hint(const std::string& to) {
    return "point the clients at " + (to.starts_with("unix:") ? "the target" : to);
}

port::Task<int> take_over(ClusterPair* both, mirror::MirrorConfig config, Duration quiet,
                          const Invocation* invocation) {
    const auto taken = co_await mirror::take_over(both->sites, config, quiet);
    if (!taken) co_return report_mirror_error(taken.error());
    const int exit_code =
        print_result(taken_text(taken->topics, taken->is_source_fenced, invocation->is_on("json")));
    const std::string from = invocation->option("from");
    const std::string to = invocation->option("to");
    if (taken->topics.empty()) co_return co_await explain_nothing_taken(both, config.topics, to);
    co_return tell(exit_code, taken->is_source_fenced
                                  ? clients_hint(to) + "; the source now rejects writes\n" +
                                        "  `dlog mirror failback --from " + to + " --to " + from +
                                        "` makes it a mirror"
                                  : clients_hint(to) +
                                        ", and stop producers on the source\n  it still accepts "
                                        "records, which are no longer mirrored");
}

std::string risk_text(const std::vector<mirror::CopyAtRisk>& copies) {
    std::vector<std::vector<std::string>> rows = {
        {"topic", "newest record", "snapshot", "open transactions", "end offsets"}};
    for (const mirror::CopyAtRisk& copy : copies) {
        rows.push_back(
            {copy.topic, copy.newest == kNoTimestamp ? "-" : utc_text(copy.newest),
             copy.snapshot == kNoTimestamp ? "-" : utc_text(copy.snapshot),
             std::to_string(copy.open_transactions),
             joined(copy.ends, " ", [](Offset end) { return std::to_string(end.value); })});
    }
    return "the source is not contacted or fenced; state of the mirror topics:\n" +
           table_text(std::move(rows)) +
           "  Records after these offsets will be missing, even if the source acknowledged them.\n"
           "  Topics with a snapshot get the state that the source had then. In the others, a "
           "committed\n  transaction may be incomplete, sequences may repeat values, and "
           "continuous queries, functions and triggers\n  may repeat or miss rows. Groups may "
           "reprocess some records.\n  If the source is reachable, omit --force to lose nothing.";
}

bool is_confirmed() {
    if (::isatty(STDIN_FILENO) == 0) return false;
    std::fputs("Fail over? Type yes: ", stderr);
    char typed[8] = {};
    return std::fgets(typed, sizeof typed, stdin) != nullptr && std::string_view(typed) == "yes\n";
}

port::Task<int> force_failover(ClusterPair* both, mirror::Selection selection,
                               const Invocation* invocation) {
    const bool uses_snapshots = !invocation->is_on("no-snapshots");
    const auto copies =
        co_await mirror::copies_at_risk(both->sites.target, selection, uses_snapshots);
    if (!copies) co_return report_mirror_error(copies.error());
    std::vector<std::string> topics;
    for (const mirror::CopyAtRisk& copy : *copies) topics.push_back(copy.topic);
    if (!topics.empty()) {
        tell(kOk, risk_text(*copies));
        if (!invocation->is_on("yes") && !is_confirmed()) {
            co_return tell(kFailed, "nothing was changed; use --yes to confirm");
        }
    }
    // This command is the last resort, so it continues even if the record is unavailable.
    const auto noted = co_await mirror::note_forced_failover(both->sites.target, selection);
    if (!noted) tell(kOk, "the source may keep its site lease: " + noted.error().text());
    if (noted && *noted) tell(kOk, "the source's site lease is no longer renewed");
    if (!topics.empty()) {
        const auto marked = co_await mirror::mark_unaligned_pipelines(both->sites, *copies);
        if (!marked) co_return report_mirror_error(marked.error());
        const auto promoted = co_await mirror::promote_all(both->sites, topics, uses_snapshots);
        if (!promoted) co_return report_mirror_error(promoted.error());
        topics = *promoted;
    }
    const int exit_code = print_result(taken_text(topics, false, invocation->is_on("json")));
    const std::string to = invocation->option("to");
    if (topics.empty()) co_return co_await explain_nothing_taken(both, selection, to);
    co_return tell(exit_code, clients_hint(to) +
                                  "\n  when the source is back, keep its clients away, and run "
                                  "`dlog mirror failback --from " +
                                  to + " --to OLD_SOURCE`");
}

void tell_divergence(const mirror::DivergedTopic& topic) {
    for (const mirror::OwnRecords& own : topic.partitions) {
        const std::string place = client::partition_text(topic.name, own.partition);
        const std::string records = plural(own.count, "record");
        tell(kOk, place + ": the clusters diverge at offset " + std::to_string(own.agreed.value) +
                      (own.is_certain ? "; only the target has " + records
                                      : "; the target has " + records +
                                            " that the source lacks, or has compacted or deleted"));
    }
}

port::Task<int> return_and_follow(ClusterPair* both, FollowOptions options, bool saves) {
    mirror::Sites reversed{both->sites.target, both->sites.source, both->sites.say};
    const auto fenced = co_await mirror::fence_old_source(reversed);
    if (!fenced) co_return report_mirror_error(fenced.error());
    const auto rejoined = co_await mirror::rejoin(both->sites, options.config.topics, saves,
                                                  options.config.copies_users);
    if (!rejoined) co_return report_mirror_error(rejoined.error());
    for (const std::string& name : rejoined->converted) tell(kOk, name + " now mirrors the source");
    for (const mirror::DivergedTopic& topic : rejoined->diverged) {
        tell_divergence(topic);
        if (saves) tell(kOk, topic.name + " is copied again");
    }
    if (!saves && !rejoined->diverged.empty()) {
        co_return tell(
            kFailed,
            "these topics have diverged; is --from the active cluster?\n  --save moves their extra "
            "records to separate topics, deletes them on the target, and copies them again");
    }
    co_return co_await follow(both, std::move(options));
}

}  // namespace

int mirror_follow(const Invocation& invocation) {
    const auto options = follow_options_of(invocation);
    if (!options) return tell(kUsage, options.error());
    return run_on_cluster_pair(invocation, options->config.is_once ? Reach::kBoth : Reach::kLater,
                               [&](ClusterPair& both) { return follow(&both, *options); });
}

int mirror_status(const Invocation& invocation) {
    const auto topics = topics_of(invocation);
    if (!topics) return tell(kUsage, topics.error());
    return run_on_cluster_pair(invocation, Reach::kTargetFirst, [&](ClusterPair& both) {
        return show_status(&both, *topics, invocation.is_on("json"));
    });
}

int mirror_failover(const Invocation& invocation) {
    const auto config = mirror_config_of(invocation);
    if (!config) return tell(kUsage, config.error());
    const auto quiet_ms = whole_number("quiet-ms", invocation.option("quiet-ms"), 0, 3'600'000);
    if (!quiet_ms) return tell(kUsage, quiet_ms.error());
    if (invocation.is_on("force")) {
        return run_on_cluster_pair(invocation, Reach::kTargetOnly, [&](ClusterPair& both) {
            return force_failover(&both, config->topics, &invocation);
        });
    }
    const int exit_code = run_on_cluster_pair(invocation, Reach::kBoth, [&](ClusterPair& both) {
        return take_over(&both, *config, milliseconds(*quiet_ms), &invocation);
    });
    if (exit_code != kUnreachable) return exit_code;
    return tell(exit_code,
                "if the source is lost, --force fails over without it and shows what may be lost");
}

int mirror_failback(const Invocation& invocation) {
    const auto options = follow_options_of(invocation);
    if (!options) return tell(kUsage, options.error());
    return run_on_cluster_pair(invocation, Reach::kBoth, [&](ClusterPair& both) {
        return return_and_follow(&both, *options, invocation.is_on("save"));
    });
}

}  // namespace dlog::cli
