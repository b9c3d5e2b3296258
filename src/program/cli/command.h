/// The table of all `dlog` commands. It drives parsing, help, shell completion and the
/// documentation.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

/// `--name VALUE`, or a switch when `value_name` is empty.
struct Option {
    std::string name;
    char letter = 0;  ///< `-x`, or 0 for none
    std::string value_name;
    std::string documentation;
    std::string default_value = {};
    std::string choices = {};  ///< "a|b|c"; empty allows anything
    bool is_repeated = false;
    /// A switch that is on by default; `--no-name` turns it off.
    bool is_on_by_default = false;
};

/// A positional argument.
struct Argument {
    std::string name;
    std::string documentation;
    bool is_required = true;
    bool is_repeated = false;
};

struct Example {
    std::string line;
    std::string documentation;
};

/// `dlog help all` lists every command.
inline constexpr std::string_view kAllCommands = "all";

struct Command {
    std::string name;     ///< "serve", "topic create"
    std::string summary;  ///< one line
    std::string description;
    std::vector<Argument> arguments;
    std::vector<Option> options;
    std::vector<Example> examples;
};

/// Returns every command, in help order. The table is built on the first call.
[[nodiscard]] const std::vector<Command>& commands();

/// Looks up a command by its current or former name. Returns null if there is none.
[[nodiscard]] const Command* find_command(std::string_view name);

/// Options that every command has.
[[nodiscard]] const std::vector<Option>& common_options();

}  // namespace dlog::cli
