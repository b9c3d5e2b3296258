// The commands `log dump` and `log check`.
#include "cli/records/files/commands.h"
#include <cstdio>
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/options.h"
#include "cli/parse.h"
#include "cli/records/files/log_check.h"
#include "cli/records/files/log_dump.h"
#include "cli/session.h"
#include "daemon/serve.h"

namespace dlog::cli {

namespace {

int log_dump(const Invocation& invocation) {
    const DumpOptions options{.shows_records = invocation.is_on("records"),
                              .shows_values = invocation.is_on("values"),
                              .is_json = invocation.is_on("json")};
    int exit_code = kOk;
    for (const std::string& path : invocation.arguments) {
        if (invocation.arguments.size() > 1 && !options.is_json) {
            std::printf("%s:\n", path.c_str());
        }
        if (const auto keys = unlock_directory(invocation, path); !keys)
            return tell(kFailed, keys.error());
        const auto is_intact = dump_file(path, options);
        if (!is_intact) {
            exit_code = tell(kFailed, is_intact.error());
        } else if (!*is_intact) {
            exit_code = kFailed;
        }
    }
    std::fflush(stdout);
    return exit_code;
}

int log_check(const Invocation& invocation) {
    return check_data_directory(invocation, {});
}

Command log_dump_command() {
    return {
        .name = "log dump",
        .run = log_dump,
        .takes_encryption_key = true,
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
        .run = log_check,
        .takes_encryption_key = true,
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

}  // namespace

int check_data_directory(const Invocation& invocation, std::span<const KnownFile> files) {
    const std::string& dir = invocation.arguments.front();
    const std::string owner = daemon::pid_of_running_node(dir);
    if (!owner.empty()) {
        return tell(kFailed, "a node (process " + owner + ") is using " + dir +
                                 ": stop it before checking its files");
    }
    if (const auto keys = unlock_directory(invocation, dir); !keys)
        return tell(kFailed, keys.error());
    const auto report = check_dir(dir, files);
    if (!report) return tell(kFailed, report.error());
    const bool is_quiet = invocation.is_on("quiet");
    const std::string text =
        invocation.is_on("json") ? check_json(*report, is_quiet) : check_text(*report, is_quiet);
    static_cast<void>(write_out(text));
    return report->has_corruption() ? kFailed : kOk;
}

std::vector<Command> file_commands() {
    return {log_dump_command(), log_check_command()};
}

}  // namespace dlog::cli
