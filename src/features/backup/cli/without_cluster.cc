// `dlog backup list`, `dlog backup verify` and `dlog backup prune`.
#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>

#include "backup/cli/backup.h"
#include "backup/cli/summary.h"
#include "backup/prune.h"
#include "backup/verify.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/stores/destination.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/table.h"
#include "transfer/cluster_state.h"

namespace dlog::cli {

using backup::Destination;
using backup::Listed;
using backup::Manifest;
using port::Task;

namespace {

// --- list

/// Returns a note if the backup has no users. It reads the backup's state file, because the
/// presence of secrets does not imply that there are users.
Task<std::string> users_note(Destination at, const Manifest* manifest) {
    if (!manifest->state || manifest->scope.starts_with("topics")) co_return "";
    const auto text = co_await backup::read_small(at, *manifest->state);
    if (!text) co_return " (users unreadable)";
    const auto state = transfer::parse_cluster_state(as_text(text->view()));
    co_return state && state->credentials ? "" : " (without users)";
}

Task<StoreResult> list_all(Destination at) {
    DLOG_CO_TRY_ASSIGN(std::vector<Listed> all, co_await backup::list_backups(at));
    if (all.empty()) DLOG_CO_TRY(co_await backup::list_finished(at));
    StoreOutput output;
    std::vector<std::vector<std::string>> rows = {
        {"id", "topics", "records", "size", "new", "of", "cluster"}};
    std::set<std::string> clusters;
    std::vector<std::string> values;
    for (const Listed& listed : all) {
        const auto manifest = co_await backup::read_manifest(at, listed);
        if (!manifest) {
            output.exit_code = tell(kFailed, manifest.error().text);
            continue;
        }
        const BackupTotals totals = totals_of(*manifest);
        const std::string users = co_await users_note(at, &*manifest);
        rows.push_back({listed.id, std::to_string(manifest->topics.size()),
                        std::to_string(totals.record_count), size_text(totals.size_bytes),
                        size_text(totals.own_bytes),
                        manifest->scope + users + (listed.is_finished ? "" : " (unfinished)") +
                            (manifest->incomplete.empty() ? "" : " (incomplete)"),
                        printable(manifest->cluster_id)});
        clusters.insert(manifest->cluster_id);
        values.push_back(summary_json(*manifest, listed.is_finished));
    }
    if (clusters.size() < 2) {
        for (auto& row : rows) row.pop_back();
    }
    output.text = table_text(std::move(rows));
    output.json = json_array(values);
    co_return output;
}

Task<StoreResult> list_one(Destination at, std::string id) {
    DLOG_CO_TRY_ASSIGN(const std::vector<Listed> all, co_await backup::list_finished(at));
    DLOG_CO_TRY_ASSIGN(const Listed listed, backup::find_backup(all, id));
    DLOG_CO_TRY_ASSIGN(const Manifest manifest, co_await backup::read_manifest(at, listed));
    std::vector<std::vector<std::string>> rows = {
        {"topic", "partition", "start", "end", "size", "newest record"}};
    std::vector<std::string> values;
    for (const backup::SavedTopic& topic : manifest.topics) {
        const bool is_dropped =
            transfer::is_address(topic.definition.name) && !topic.history.versions.empty();
        const std::string& name =
            (is_dropped ? topic.history.versions.back() : topic.definition).name;
        for (const backup::SavedPartition& saved : topic.partitions) {
            std::uint64_t size_bytes = 0;
            Timestamp newest = kNoTimestamp;
            for (const backup::File* const file : saved.files()) size_bytes += file->size_bytes;
            for (const auto& one : saved.segments) newest = std::max(newest, one.contents.time_max);
            const std::string number = std::to_string(saved.number);
            const std::string start = std::to_string(saved.start.value);
            const std::string end = std::to_string(saved.end.value);
            const bool has_time = newest != kNoTimestamp;
            rows.push_back({is_dropped ? name + " (dropped)" : name, number, start, end,
                            size_text(size_bytes), has_time ? utc_text(newest) : "-"});
            values.push_back(
                json_object({{"topic", json_string(topic.definition.name)},
                             {"dropped_name", is_dropped ? json_string(name) : "null"},
                             {"partition", number},
                             {"start", start},
                             {"end", end},
                             {"bytes", std::to_string(size_bytes)},
                             {"newest", has_time ? json_string(utc_text(newest)) : "null"}}));
        }
    }
    co_return StoreOutput{.text = table_text(std::move(rows)), .json = json_array(values)};
}

// --- verify

std::string finding_json(const backup::Finding& finding) {
    return json_object({{"file", finding.file.empty() ? "null" : json_string(finding.file)},
                        {"topic", finding.topic.empty() ? "null" : json_string(finding.topic)},
                        {"problem", json_string(finding.error.text)},
                        {"backups", json_array(finding.backups, json_string)}});
}

std::string verification_text(const backup::Report& report,
                              const std::vector<std::string>& intact) {
    std::string text;
    for (const backup::Finding& finding : report.findings) {
        text += printable(finding.error.text) + "\n  it affects " + joined(finding.backups) + '\n';
        if (!finding.error.hint.empty()) text += "  " + printable(finding.error.hint) + '\n';
    }
    text += "checked " + plural(report.backups.size(), "backup") + ", " +
            plural(report.file_count, "file") + ", " + size_text(report.size_bytes) + ": ";
    if (report.findings.empty()) {
        text += "all intact\n";
    } else {
        text += plural(report.findings.size(), "problem") + '\n';
        text +=
            intact.empty() ? "none of them is intact" : "the newest intact one is " + intact.back();
        text += "; `dlog backup create --full` creates an independent backup\n";
    }
    for (const std::string& key : report.signers) {
        text += "verified topics are signed by " + printable(key) + '\n';
    }
    return text;
}

Task<StoreResult> verify_backups(Destination at, std::vector<std::string> ids) {
    DLOG_CO_TRY_ASSIGN(const backup::Report report, co_await backup::verify(at, std::move(ids)));
    std::vector<std::string> intact = report.backups;
    for (const backup::Finding& finding : report.findings) {
        std::erase_if(intact, [&](const std::string& id) { return finding.backups.contains(id); });
    }
    co_return StoreOutput{
        .text = verification_text(report, intact),
        .json = json_object({{"backups", json_array(report.backups, json_string)},
                             {"intact", json_array(intact, json_string)},
                             {"files", std::to_string(report.file_count)},
                             {"bytes", std::to_string(report.size_bytes)},
                             {"trees", std::to_string(report.tree_count)},
                             {"signers", json_array(report.signers, json_string)},
                             {"problems", json_array(report.findings, finding_json)}}),
        .exit_code = report.findings.empty() ? kOk : kFailed};
}

// --- prune

StoreOutput pruned_output(const backup::Pruned& pruned, bool is_done) {
    std::string text = std::string(is_done ? "removed " : "this removes ") +
                       plural(pruned.removed.size(), "backup") + " and " +
                       plural(pruned.file_count, "file") + " (" + size_text(pruned.size_bytes) +
                       "), and " + (is_done ? "kept " : "keeps ") +
                       plural(pruned.kept_count, "backup") + '\n';
    for (const Listed& one : pruned.removed) {
        text += "  " + one.id + (one.is_finished ? "\n" : " (unfinished)\n");
    }
    const auto id_of = [](const Listed& one) { return json_string(one.id); };
    return {.text = std::move(text),
            .json = json_object({{"done", json_bool(is_done)},
                                 {"removed", json_array(pruned.removed, id_of)},
                                 {"kept", std::to_string(pruned.kept_count)},
                                 {"files", std::to_string(pruned.file_count)},
                                 {"bytes", std::to_string(pruned.size_bytes)}})};
}

Task<StoreResult> prune_backups(Destination at, backup::PruneOptions options, bool asks) {
    if (asks && !options.is_dry) {
        options.is_dry = true;
        DLOG_CO_TRY_ASSIGN(const backup::Pruned plan, co_await backup::prune(at, options));
        if (!plan.removed.empty() || plan.file_count > 0) {
            std::fputs(pruned_output(plan, /*is_done=*/false).text.c_str(), stderr);
            const auto confirmed = confirm("Continue?");
            if (!confirmed) co_return backup::failed(confirmed.error());
        }
        // Remove only the confirmed backups, even if another backup has finished in the meantime.
        options = {};
        for (const Listed& one : plan.removed) options.backups.push_back(one.id);
    }
    DLOG_CO_TRY_ASSIGN(const backup::Pruned pruned, co_await backup::prune(at, options));
    co_return pruned_output(pruned, !options.is_dry);
}

}  // namespace

int backup_list(const Invocation& invocation) {
    return run_alone(invocation, [&](Destination at) {
        return invocation.arguments.size() > 1 ? list_one(at, invocation.arguments[1])
                                               : list_all(at);
    });
}

int backup_verify(const Invocation& invocation) {
    return run_alone(invocation, [&](Destination at) {
        return verify_backups(at, {invocation.arguments.begin() + 1, invocation.arguments.end()});
    });
}

int backup_prune(const Invocation& invocation) {
    backup::PruneOptions options{.backups = invocation.all("backup"),
                                 .is_dry = invocation.is_on("dry-run")};
    if (invocation.is_given("keep")) {
        const auto keep = whole_number("keep", invocation.option("keep"), 1, INT32_MAX);
        if (!keep) return tell(kUsage, keep.error());
        options.keep = static_cast<std::size_t>(*keep);
    } else if (options.backups.empty()) {
        return tell(kUsage, "no backups selected: use --keep N or --backup ID");
    }
    if (const auto checked = check_no_links(invocation); !checked) {
        return tell(kFailed, checked.error());
    }
    return run_alone(invocation, [&](Destination at) {
        return prune_backups(at, options, !invocation.is_on("yes"));
    });
}

}  // namespace dlog::cli
