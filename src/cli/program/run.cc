#include "cli/program/run.h"

#include <string>
#include <utility>

#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/feature_program.h"
#include "cli/help.h"
#include "cli/parse.h"
#include "cli/program/command_table.h"
#include "cli/session.h"

namespace dlog::cli {

namespace {

int tell_usage(const CommandSet& table, std::span<const std::string> words,
               const UsageError& error) {
    if (!words.empty() && words.front() == "help") words = words.subspan(1);
    for (const std::string_view name : help_order()) {
        const bool is_named = (!words.empty() && name == words[0]) ||
                              (words.size() > 1 && name == words[0] + ' ' + words[1]);
        if (is_named && !has_command(table.commands, name)) {
            return tell(kUsage, "`dlog " + std::string(name) +
                                    "` belongs to a feature that this build omits\n  `dlog help "
                                    "all` lists the available commands");
        }
    }
    const std::string help =
        error.command == nullptr ? "dlog help" : "dlog help " + error.command->name;
    return tell(kUsage, printable(error.message) + "\n  `" + help + "` shows the usage");
}

}  // namespace

int run(std::span<const std::string> words, std::vector<CommandSet> features,
        std::string_view commit) {
    const CommandSet table = command_table(std::move(features));
    if (!words.empty()) {
        const Command* first = find_command(table.commands, words.front());
        if (first == nullptr) first = find_command(table.internal_commands, words.front());
        if (first != nullptr && first->run_unparsed != nullptr)
            return first->run_unparsed(words.subspan(1));
    }
    const auto invocation = parse(table, words);
    if (!invocation) return tell_usage(table, words, invocation.error());
    switch (invocation->kind) {
        case Invocation::Kind::kVersion:
            return write_out(version_text(commit)) ? kOk : kFailed;
        case Invocation::Kind::kHelp: {
            const bool is_whole = invocation->command == nullptr;
            return write_out(is_whole ? program_help(table.commands, invocation->family)
                                      : command_help(*invocation->command))
                       ? kOk
                       : kFailed;
        }
        case Invocation::Kind::kRun:
            break;
    }
    for (const Extension& extension : table.extensions) {
        if (extension.command != invocation->command->name) continue;
        if (extension.applies == nullptr || extension.applies(*invocation))
            return extension.run(*invocation);
    }
    const Command& command = *invocation->command;
    return command.program.empty() ? command.run(*invocation)
                                   : exec_program(command.program, words);
}

}  // namespace dlog::cli
