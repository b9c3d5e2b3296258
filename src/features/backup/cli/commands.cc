// Definitions of the `backup` commands.
#include "backup/cli/backup.h"
#include "backup/destination.h"
#include "cli/administration/stores/encryption.h"
#include "cli/command.h"
#include "cli/options.h"
#include "metadata/backupplan/plan.h"

namespace dlog::cli {

namespace {

Argument destination_argument() {
    return {.name = "DESTINATION", .documentation = "a directory, or s3://BUCKET/PREFIX"};
}

Argument topics_argument() {
    return {.name = "TOPIC",
            .documentation = "only these topics, with their constraint topics and sequences",
            .is_required = false,
            .is_repeated = true};
}

Option pattern_option() {
    return {.name = "pattern",
            .value_name = "REGEX",
            .documentation = "Select topics whose full name matches this regular expression."};
}

Option dependencies_option() {
    return {.name = "dependencies",
            .documentation =
                "Include topics referenced by the selected topics' views, foreign keys and "
                "defaults. A topic's owner can reference any topic."};
}

Option exclude_option() {
    return {.name = "exclude",
            .value_name = "REGEX",
            .documentation =
                "Exclude topics whose full name matches this regular expression. Repeatable.",
            .is_repeated = true};
}

Command backup_create_command() {
    return {
        .name = "backup create",
        .run = backup_create,
        .takes_encryption_key = true,
        .summary = "Back up topics, offsets, users and keys of a running cluster",
        .description =
            "Backups in one destination share files, so only new records are fetched. If the "
            "command is\ninterrupted, the next run resumes.",
        .arguments = {destination_argument(), topics_argument()},
        .options =
            {pattern_option(),
             exclude_option(),
             dependencies_option(),
             {.name = "node",
              .value_name = "N",
              .documentation = "Back up only the partitions on this node."},
             {.name = "full",
              .documentation = "Fetch all records again. The backup omits records removed by "
                               "compaction and shares no files with older backups."},
             {.name = "secrets",
              .documentation =
                  "Include password hashes, signing keys, and the keyrings of encrypted topics.",
              .is_on_by_default = true},
             {.name = "segment-mib",
              .value_name = "N",
              .documentation = "Start a new file after N MiB of a partition.",
              .default_value = "128"},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog backup create backups", "Back up the whole cluster"},
                     {"dlog backup create s3://acme/dlog orders payments",
                      "Back up two topics to S3"},
                     {"dlog backup create backups --node 2 --no-secrets",
                      "Back up one node's partitions, without secrets"}},
    };
}

Command backup_list_command() {
    return {
        .name = "backup list",
        .run = backup_list,
        .takes_encryption_key = true,
        .summary = "List backups, or the partitions in one backup",
        .description = "A backup id starts with the backup's start date and time in UTC.",
        .arguments = {destination_argument(),
                      {.name = "ID",
                       .documentation = "a backup id or id prefix",
                       .is_required = false}},
        .options = {json_option()},
        .examples = {{"dlog backup list backups", "List all backups"},
                     {"dlog backup list backups 20261227", "Show that day's backup"}},
    };
}

Command backup_verify_command() {
    return {
        .name = "backup verify",
        .run = backup_verify,
        .takes_encryption_key = true,
        .summary = "Check backups for corrupt and missing files",
        .description =
            "Checks each file's hash and each batch's CRC, offsets and records. For verified "
            "topics it also\ncompares the Merkle tree with the signed checkpoint. No cluster is "
            "required.",
        .arguments = {destination_argument(),
                      {.name = "ID",
                       .documentation = "only these backups",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {json_option()},
        .examples = {{"dlog backup verify backups",
                      "Verify all backups, reading shared files once"}},
    };
}

std::vector<Option> restore_options() {
    return {
        pattern_option(),
        exclude_option(),
        dependencies_option(),
        {.name = "backup",
         .value_name = "ID",
         .documentation =
             "A backup id or id prefix. Default: the newest backup with the topics, or the first "
             "after --to. Repeat it to combine the backups of several nodes.",
         .is_repeated = true},
        {.name = "cluster",
         .value_name = "ID",
         .documentation = "Choose among the backups of this cluster. Required if several clusters "
                          "have backups of the topics."},
        {.name = "to",
         .value_name = "TIME",
         .documentation = "Restore to a point in time, like SQL's AT (TIMESTAMP => TIME): "
                          "2026-11-22T20:00:00Z, 2026-11-22, or a relative time (-1h)."},
        {.name = "record-time",
         .documentation = "Compare --to with record timestamps instead of commit timestamps. This "
                          "can divide a transaction."},
        {.name = "as", .value_name = "NAME", .documentation = "Restore the topic under this name."},
        {.name = "config",
         .letter = 'c',
         .value_name = "KEY=VALUE",
         .documentation = "Override a saved topic setting. Repeatable.",
         .is_repeated = true},
        {.name = "skip-existing", .documentation = "Skip existing topics instead of failing."},
        {.name = "partial",
         .documentation = "Leave partitions empty if a node's backup lacks them, and allow the "
                          "topics of an actor type to be from different snapshots."},
        {.name = "groups",
         .documentation = "Restore consumer group offsets for the restored topics.",
         .is_on_by_default = true},
        {.name = "trust-view-owners",
         .documentation = "Restore live views, functions and triggers with the owners recorded in "
                          "the backup. Implied when users are restored."},
        {.name = "users",
         .documentation = "If no topics are named, also restore missing users, ACLs, roles, quotas "
                          "and settings.",
         .is_on_by_default = true},
        json_option(),
        bootstrap_option(),
        timeout_option()};
}

Command backup_restore_command() {
    return {
        .name = "backup restore",
        .run = backup_restore,
        .takes_encryption_key = true,
        .summary = "Restore topics from a backup, preserving offsets",
        .description =
            "Verifies the files before writing and never overwrites a topic. A topic rejects "
            "writes until it is\nfully restored. If the command is interrupted, run it again.",
        .arguments = {destination_argument(), topics_argument()},
        .options = restore_options(),
        .examples = {{"dlog backup restore backups", "Restore everything into a new cluster"},
                     {"dlog backup restore backups orders --to 2026-11-22T20:00:00Z --as old",
                      "Restore one topic to a point in time, under a new name"},
                     {"dlog backup restore backups logs -c retention.ms=-1",
                      "Keep retention from deleting the restored records"}},
    };
}

Command backup_prune_command() {
    return {
        .name = "backup prune",
        .run = backup_prune,
        .takes_encryption_key = true,
        .summary = "Remove old backups and unreferenced files",
        .arguments = {destination_argument()},
        .options = {{.name = "keep",
                     .value_name = "N",
                     .documentation =
                         "Keep the newest N backups per cluster and per topic or node selection."},
                    {.name = "backup",
                     .value_name = "ID",
                     .documentation = "Remove this backup. Repeatable.",
                     .is_repeated = true},
                    {.name = "dry-run", .documentation = "Show what would be removed."},
                    {.name = "yes", .letter = 'y', .documentation = "Skip confirmation."},
                    json_option()},
        .examples = {{"dlog backup prune backups --keep 14 --yes", "Keep the newest 14 backups"}},
    };
}

Command backup_status_command() {
    return {
        .name = "backup status",
        .run = backup_status,
        .summary = "Show the backup schedule and the recent attempts",
        .description =
            "Nodes with --backup-url make and prune backups on a schedule. The exit code is 1 if "
            "a backup\nis overdue, or none is scheduled.",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog backup status", "Show the next run and the last ten attempts"}},
    };
}

/// Fails only if the location's newest backup has another format. Damage must not stop a rotation.
port::Task<backup::Result<void>> check_backup_format(backup::Destination at) {
    const auto all = co_await backup::list_backups(at);
    if (!all || all->empty()) co_return {};
    const auto newest = co_await backup::read_manifest(at, all->back());
    if (!newest && newest.error().is_other_format) co_return std::unexpected(newest.error());
    co_return {};
}

int rotate_with_format_check(const Invocation& invocation) {
    return run_encryption(invocation, check_backup_format);
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::backup {

cli::CommandSet commands() {
    return {.commands = {cli::backup_create_command(), cli::backup_list_command(),
                         cli::backup_verify_command(), cli::backup_restore_command(),
                         cli::backup_prune_command(), cli::backup_status_command()},
            .internal_commands = {{.name = std::string(backupplan::kScheduledBackupArgument),
                                   .run_unparsed = cli::scheduled_backup}},
            .extensions = {{.command = "encryption rotate", .run = cli::rotate_with_format_check}}};
}

}  // namespace dlog::backup
