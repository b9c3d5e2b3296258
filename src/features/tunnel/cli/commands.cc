// `dlog tunnel`, which runs the program dlog-tunnel.
#include <unistd.h>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include "cli/command.h"
#include "cli/exit_code.h"
#include "cli/options.h"
#include "cli/session.h"
#include "daemon/executable.h"

namespace dlog::cli {

namespace {

/// Replaces this process by dlog-tunnel, which parses its own options. Returns only on failure.
int exec_tunnel(std::span<const std::string> words) {
    auto program = daemon::find_tunnel_program();
    if (!program) return tell(kFailed, program.error());
    std::vector<char*> arguments = {program->data()};
    for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
    arguments.push_back(nullptr);
    ::setenv("DLOG_TUNNEL_COMMAND", "dlog tunnel", 1);
    ::execv(program->c_str(), arguments.data());
    return tell(kFailed, "cannot run " + *program + ": " + std::strerror(errno));
}

Command tunnel_command() {
    return {
        .name = "tunnel",
        .run_unparsed = exec_tunnel,
        .summary = "Manage WireGuard peers, or connect through a tunnel",
        .description =
            "Runs the program dlog-tunnel. `dlog tunnel --help` lists its commands, and `dlog "
            "tunnel COMMAND\n--help` their options. Start the nodes with --wireguard HOST:PORT "
            "first.",
        .arguments = {{.name = "COMMAND",
                       .documentation =
                           "A command, such as add, list, remove or connect, and its arguments.",
                       .is_repeated = true}},
        .examples = {{"dlog tunnel add ann --output ann.conf", "Let a new key authenticate as ann"},
                     {"dlog tunnel connect ann.conf", "Offer the cluster on local ports"},
                     {"dlog tunnel remove ann", "Revoke the key, and end its connections"}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::tunnel {

cli::CommandSet commands() {
    return {.commands = {cli::tunnel_command()}};
}

}  // namespace dlog::tunnel
