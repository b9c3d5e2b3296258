// `dlog backup create` and `dlog backup restore`.
#include <algorithm>
#include <utility>

#include "backup/cli/backup.h"
#include "backup/cli/summary.h"
#include "backup/create.h"
#include "backup/restore.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"
#include "cli/administration/stores/destination.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "cli/table.h"
#include "cli/text.h"
#include "reactor/wall_clock.h"

namespace dlog::cli {

using port::Task;

namespace {

stored::Selection selection_of(const Invocation& invocation) {
    return {.topics = {invocation.arguments.begin() + 1, invocation.arguments.end()},
            .pattern = invocation.option("pattern"),
            .excluded = invocation.all("exclude"),
            .has_dependencies = invocation.is_on("dependencies")};
}

std::expected<backup::CreateOptions, std::string> create_options(const Invocation& invocation) {
    backup::CreateOptions options{.selection = selection_of(invocation),
                                  .is_full = invocation.is_on("full"),
                                  .wants_secrets = invocation.is_on("secrets")};
    if (invocation.is_given("node")) {
        DLOG_TRY_ASSIGN(const std::int64_t node,
                        whole_number("node", invocation.option("node"), 0, INT32_MAX));
        options.node = NodeId(static_cast<std::int32_t>(node));
    }
    DLOG_TRY_ASSIGN(const std::int64_t mib,
                    whole_number("segment-mib", invocation.option("segment-mib"), 1, 1'024));
    options.limits.segment_bytes = static_cast<std::uint64_t>(mib) << 20;
    options.limits.fetch_bytes =
        std::min(options.limits.fetch_bytes, static_cast<std::int32_t>(mib << 20));
    return options;
}

/// Prints the reasons why a backup or restore is incomplete, and returns the exit code.
int report_shortfalls(backup::Observer& observer, const std::string& work,
                      const std::vector<std::string>& shortfalls) {
    for (const std::string& one : shortfalls)
        observer.noted("the " + work + " is incomplete: " + one);
    return shortfalls.empty() ? kOk : kFailed;
}

Task<StoreResult> make_backup(backup::Destination at, client::Cluster& cluster,
                              backup::CreateOptions options) {
    DLOG_CO_TRY_ASSIGN(const backup::Created created,
                       co_await backup::create(at, cluster, std::move(options)));
    const backup::Manifest& manifest = created.manifest;
    const BackupTotals totals = totals_of(manifest);
    co_return StoreOutput{
        .text = "backup " + manifest.id + " has " + plural(manifest.topics.size(), "topic") + ", " +
                plural(totals.record_count, "record") + " and " + size_text(totals.size_bytes) +
                ", of which " + size_text(totals.own_bytes) + " are new\n",
        .json = summary_json(manifest, /*is_finished=*/true),
        .exit_code = report_shortfalls(at.observer, "backup", created.shortfalls)};
}

std::expected<backup::RestoreOptions, std::string> parse_restore_options(
    const Invocation& invocation, Timestamp now) {
    backup::RestoreOptions options{.backups = invocation.all("backup"),
                                   .cluster = invocation.option("cluster"),
                                   .selection = selection_of(invocation),
                                   .uses_record_time = invocation.is_on("record-time"),
                                   .new_name = invocation.option("as"),
                                   .skips_existing = invocation.is_on("skip-existing"),
                                   .allows_partial = invocation.is_on("partial"),
                                   .wants_groups = invocation.is_on("groups"),
                                   .wants_state = invocation.is_on("users"),
                                   .trusts_view_owners = invocation.is_on("trust-view-owners")};
    if (invocation.is_given("as") && (options.selection.topics.size() != 1 ||
                                      invocation.is_given("pattern") || options.new_name.empty())) {
        return unexpected(
            "--as needs one topic, as in `dlog backup restore DESTINATION orders "
            "--as orders_before`");
    }
    if (options.uses_record_time && !invocation.is_given("to")) {
        return unexpected("--record-time needs --to");
    }
    if (invocation.is_given("cluster") && invocation.is_given("backup")) {
        return unexpected("--cluster and --backup both select the backup: use one of them");
    }
    if (invocation.is_given("to")) {
        DLOG_TRY_ASSIGN(options.time, parse_time(invocation.option("to"), now));
        if (options.time->ms < 0) return unexpected("--to is before 1970");
    }
    for (const std::string& text : invocation.all("config")) {
        DLOG_TRY_ASSIGN(const auto setting, parse_setting("config", text));
        if (setting.first.starts_with("mirror.")) {
            return unexpected("--config cannot override " + setting.first);
        }
        options.settings[setting.first] = setting.second;
    }
    return options;
}

Task<StoreResult> restore_backup(backup::Destination at, client::Cluster& cluster,
                                 backup::RestoreOptions options) {
    const std::optional<Timestamp> time = options.time;
    DLOG_CO_TRY_ASSIGN(const backup::Restored restored,
                       co_await backup::restore(at, cluster, std::move(options)));
    std::vector<std::vector<std::string>> rows;
    std::vector<std::string> topics;
    for (const backup::RestoredTopic& topic : restored.topics) {
        const std::string offsets = plural(static_cast<std::size_t>(topic.offset_count), "offset");
        rows.push_back({topic.name,
                        plural(static_cast<std::size_t>(topic.partition_count), "partition"),
                        topic.was_there ? "already restored" : offsets});
        topics.push_back(json_object({{"name", json_string(topic.name)},
                                      {"partitions", std::to_string(topic.partition_count)},
                                      {"offsets", std::to_string(topic.offset_count)},
                                      {"was_there", json_bool(topic.was_there)}}));
    }
    std::string text = "restored " + plural(topics.size(), "topic") + " from backup " +
                       joined(restored.backups, " and ");
    if (time) text += ", as of " + utc_text(*time);
    text += '\n' + table_text(std::move(rows));
    if (restored.group_count > 0) {
        text += "committed the offsets of " +
                plural(static_cast<std::size_t>(restored.group_count), "group") + '\n';
    }
    if (restored.state_changes > 0) {
        text += "made " + plural(static_cast<std::size_t>(restored.state_changes), "change") +
                " to users, ACLs, quotas, settings and keys\n";
    }
    co_return StoreOutput{
        .text = std::move(text),
        .json = json_object({{"backups", json_array(restored.backups, json_string)},
                             {"time", time ? json_string(utc_text(*time)) : "null"},
                             {"topics", json_array(topics)},
                             {"groups", std::to_string(restored.group_count)},
                             {"state_changes", std::to_string(restored.state_changes)},
                             {"incomplete", json_array(restored.shortfalls, json_string)}}),
        .exit_code = report_shortfalls(at.observer, "restore", restored.shortfalls)};
}

}  // namespace

int backup_create(const Invocation& invocation) {
    const auto options = create_options(invocation);
    if (!options) return tell(kUsage, options.error());
    if (const auto checked = check_no_links(invocation); !checked) {
        return tell(kFailed, checked.error());
    }
    return run_session(invocation, [&](Session& session) {
        return run_as_copier(session, &invocation, [&](auto at, client::Cluster& cluster) {
            return make_backup(at, cluster, *options);
        });
    });
}

int backup_restore(const Invocation& invocation) {
    const auto options =
        parse_restore_options(invocation, Timestamp{reactor::unix_ns_now() / 1'000'000});
    if (!options) return tell(kUsage, options.error());
    return run_session(invocation, [&](Session& session) {
        return run_as_copier(session, &invocation, [&](auto at, client::Cluster& cluster) {
            return restore_backup(at, cluster, *options);
        });
    });
}

}  // namespace dlog::cli
