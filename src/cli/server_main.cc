// The entry point of `dlog-server`, which is `dlog serve` without the other commands. The first
// ./run starts it while `dlog` still compiles.
#include <csignal>
#include <string>
#include <vector>

#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/help.h"
#include "cli/parse.h"
#include "cli/serve_command.h"
#include "cli/session.h"

int main(int argc, char** argv) {
    using namespace dlog::cli;
    // A closed pipe or socket must fail the write, not kill the process.
    std::signal(SIGPIPE, SIG_IGN);
    const CommandSet table{.commands = {serve_command()}};
    const auto invocation = parse(table, std::vector<std::string>(argv + 1, argv + argc));
    if (!invocation) return tell(kUsage, dlog::printable(invocation.error().message));
    const Command& serve = table.commands.front();
    if (invocation->kind == Invocation::Kind::kRun) return serve.run(*invocation);
    if (invocation->kind == Invocation::Kind::kVersion)
        return tell(kUsage, "dlog-server only runs a node: use dlog --version");
    return write_out(command_help(serve)) ? kOk : kFailed;
}
