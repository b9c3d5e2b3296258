#include "cli/feature_program.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/assert.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "daemon/executable.h"

namespace dlog::cli {

std::vector<Command> in_program(std::string_view program, std::vector<Command> commands) {
    for (Command& command : commands) command.program = program;
    return commands;
}

int exec_program(std::string_view program, std::span<const std::string> words) {
    std::string path = daemon::find_program(program);
    std::vector<std::string> copies(words.begin(), words.end());
    std::vector<char*> arguments = {path.data()};
    for (std::string& word : copies) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    ::execv(path.c_str(), arguments.data());
    const std::string reason = std::strerror(errno);
    return tell(kFailed, "this command needs the program " + path + ": " + reason +
                             "\n  install a DLog package, or use `./run`");
}

int feature_main(int argc, char** argv, std::vector<Command> commands,
                 std::initializer_list<std::pair<std::string_view, Handler>> handlers) {
    // A closed pipe or socket must fail the write, not kill the process.
    std::signal(SIGPIPE, SIG_IGN);
    daemon::prepare_bundled_libraries();
    for (Command& command : commands) {
        const auto* const handler = std::ranges::find_if(
            handlers, [&](const auto& entry) { return entry.first == command.name; });
        DLOG_ASSERT(handler != handlers.end(), command.name);
        command.run = handler->second;
        add_implied_options(command);
    }
    const CommandSet table{.commands = std::move(commands)};
    const std::vector<std::string> words(argv + 1, argv + argc);
    // `dlog` has parsed the same words, and has shown any help or usage error itself.
    if (!words.empty()) {
        const auto invocation = parse(table, words);
        if (invocation && invocation->kind == Invocation::Kind::kRun)
            return invocation->command->run(*invocation);
    }
    return tell(kUsage, "this program is started by `dlog`, and is not run directly");
}

}  // namespace dlog::cli
