/// A rarely used feature runs its commands in a program of its own, which ./run builds at its first
/// use. `dlog` has only their definitions, so help, completion and usage errors need no build.
#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/command.h"

namespace dlog::cli {

/// Returns `commands`, marked to run in `program`.
[[nodiscard]] std::vector<Command> in_program(std::string_view program,
                                              std::vector<Command> commands);

/// Replaces this process with one of DLog's programs. `words` are argv without the program's name.
/// Returns only if it cannot be started, with an exit code, after reporting the reason.
[[nodiscard]] int exec_program(std::string_view program, std::span<const std::string> words);

/// The `main` of such a program. `handlers` has an entry for the name of each of `commands`.
[[nodiscard]] int feature_main(
    int argc, char** argv, std::vector<Command> commands,
    std::initializer_list<std::pair<std::string_view, Handler>> handlers);

}  // namespace dlog::cli
