// `backup`.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Argument destination_argument() {
    return {.name = "DESTINATION", .documentation = "a folder, or s3://BUCKET/PREFIX"};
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
            .documentation = "Only the topics whose whole names match this regular expression."};
}

Option dependencies_option() {
    return {.name = "dependencies",
            .documentation =
                "Add the topics that views, foreign keys and defaults of the selected topics refer "
                "to. A topic's owner can refer to any topic."};
}

Option exclude_option() {
    return {.name = "exclude",
            .value_name = "REGEX",
            .documentation =
                "Not the topics whose whole names match this regular expression; may "
                "be given several times.",
            .is_repeated = true};
}

Command backup_create_command() {
    return {
        .name = "backup create",
        .summary = "Save topics, offsets, users and keys while the cluster runs",
        .description =
            "A destination holds many backups, which share their files: only new records are "
            "fetched. If the\ncommand is interrupted, the next one goes on from there.",
        .arguments = {destination_argument(), topics_argument()},
        .options = {pattern_option(),
                    exclude_option(),
                    dependencies_option(),
                    {.name = "node",
                     .value_name = "N",
                     .documentation = "Only the partitions that this node holds."},
                    {.name = "full",
                     .documentation =
                         "Fetch everything again. The backup then lacks what "
                         "compaction has removed, and shares no file with older ones."},
                    {.name = "secrets",
                     .documentation = "Save the hashes of passwords, the signing keys, and the "
                                      "keyrings of encrypted topics.",
                     .is_on_by_default = true},
                    {.name = "segment-mib",
                     .value_name = "N",
                     .documentation = "Begin a new file after this many MiB of a partition.",
                     .default_value = "128"},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog backup create backups", "The whole cluster"},
                     {"dlog backup create s3://acme/dlog orders payments",
                      "Two topics, into a bucket"},
                     {"dlog backup create backups --node 2 --no-secrets",
                      "The partitions of one node, without secrets"}},
    };
}

Command backup_list_command() {
    return {
        .name = "backup list",
        .summary = "List the backups in a destination, or the partitions in one of them",
        .description = "An id begins with the day and the time in UTC at which its backup began.",
        .arguments = {destination_argument(),
                      {.name = "ID",
                       .documentation = "a backup's id, or its beginning",
                       .is_required = false}},
        .options = {json_option()},
        .examples = {{"dlog backup list backups", "All backups"},
                     {"dlog backup list backups 20261227", "The backup of that day"}},
    };
}

Command backup_verify_command() {
    return {
        .name = "backup verify",
        .summary = "Read backups, and name their damaged and missing files",
        .description =
            "Checks each file's hash and each batch's CRC, offsets and records. For verified "
            "topics "
            "it also\ncompares the Merkle tree with the signed checkpoint. It needs no cluster.",
        .arguments = {destination_argument(),
                      {.name = "ID",
                       .documentation = "only these backups",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {json_option()},
        .examples = {{"dlog backup verify backups", "All backups; shared files are read once"}},
    };
}

std::vector<Option> restore_options() {
    return {
        pattern_option(),
        exclude_option(),
        dependencies_option(),
        {.name = "backup",
         .value_name = "ID",
         .documentation = "The backup's id, or its beginning. By default it is the newest one "
                          "that has the topics, or the first one after --to. Give it several "
                          "times to join the backups of several nodes.",
         .is_repeated = true},
        {.name = "to",
         .value_name = "TIME",
         .documentation = "Restore what SQL's AT (TIMESTAMP => TIME) reads: "
                          "2026-11-22T20:00:00Z, 2026-11-22, or a span before now (-1h)."},
        {.name = "as", .value_name = "NAME", .documentation = "Another name for the topic."},
        {.name = "config",
         .letter = 'c',
         .value_name = "KEY=VALUE",
         .documentation = "A topic setting in place of the saved one; may be given several times.",
         .is_repeated = true},
        {.name = "skip-existing",
         .documentation = "Leave out the topics that exist, instead of failing."},
        {.name = "partial",
         .documentation = "Leave partitions empty that the backup of a node lacks."},
        {.name = "groups",
         .documentation = "Commit the saved offsets of consumer groups in the restored topics.",
         .is_on_by_default = true},
        {.name = "trust-view-owners",
         .documentation = "Start live views with the owners that the backup names. Restoring the "
                          "users implies it."},
        {.name = "users",
         .documentation = "If no topics are named, add the users, rules, roles, quotas and "
                          "settings that the cluster lacks.",
         .is_on_by_default = true},
        json_option(),
        bootstrap_option(),
        timeout_option()};
}

Command backup_restore_command() {
    return {
        .name = "backup restore",
        .summary = "Bring topics back from a backup, with their offsets",
        .description =
            "It checks the files before it writes, and never overwrites a topic. Topics refuse "
            "producers until\nthey are whole. If the command is interrupted, run it again.",
        .arguments = {destination_argument(), topics_argument()},
        .options = restore_options(),
        .examples = {{"dlog backup restore backups", "Everything, into a new cluster"},
                     {"dlog backup restore backups orders --to 2026-11-22T20:00:00Z --as old",
                      "One topic as it was then, beside the one in use"},
                     {"dlog backup restore backups logs -c retention.ms=-1",
                      "Old records, which retention would delete again"}},
    };
}

Command backup_prune_command() {
    return {
        .name = "backup prune",
        .summary = "Remove old backups, and the files that only they need",
        .arguments = {destination_argument()},
        .options = {{.name = "keep",
                     .value_name = "N",
                     .documentation = "Keep the newest N backups of each cluster and each choice "
                                      "of topics or node."},
                    {.name = "backup",
                     .value_name = "ID",
                     .documentation = "Remove this backup; may be given several times.",
                     .is_repeated = true},
                    {.name = "dry-run", .documentation = "Show what would be removed."},
                    {.name = "yes", .letter = 'y', .documentation = "Do not ask."},
                    json_option()},
        .examples = {{"dlog backup prune backups --keep 14 --yes", "After a daily backup"}},
    };
}

}  // namespace

std::vector<Command> backup_commands() {
    return {backup_create_command(), backup_list_command(), backup_verify_command(),
            backup_restore_command(), backup_prune_command()};
}

}  // namespace dlog::cli
