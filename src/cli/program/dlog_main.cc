// The entry point of the `dlog` program.
#include <csignal>
#include <string>
#include <vector>

#include "cli/program/features.h"
#include "cli/program/run.h"
#include "daemon/executable.h"

/// From cmake/commit.cmake.
extern const char kDlogCommit[];

int main(int argc, char** argv) {
    // A closed pipe or socket must fail the write, not kill the process.
    std::signal(SIGPIPE, SIG_IGN);
    dlog::daemon::prepare_bundled_libraries();
    const std::vector<std::string> words(argv + 1, argv + argc);
    return dlog::cli::run(words, dlog::cli::feature_commands(), kDlogCommit);
}
