/// The definition of a `dlog` command. It drives parsing, help and shell completion.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/node_actors.h"

namespace dlog::cli {

struct Invocation;

/// Runs a command and returns the exit code.
using Handler = int (*)(const Invocation&);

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
    /// Only `--help-all` shows it.
    bool is_advanced = false;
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
    std::string name;              ///< "serve", "topic create"
    std::string former_name = {};  ///< still accepted, but not shown
    Handler run = nullptr;
    /// Replaces `run` in a command that parses the words after its name itself.
    int (*run_unparsed)(std::span<const std::string>) = nullptr;
    /// Replaces `run`: the program that runs the command instead of `dlog` (feature_program.h).
    std::string program = {};
    /// Adds --encryption-key, for a command that opens a data directory or an object store.
    bool takes_encryption_key = false;
    std::string summary;  ///< one line
    std::string description;
    std::vector<Argument> arguments;
    std::vector<Option> options;
    std::vector<Example> examples;
};

/// A feature's addition to a command of another module. It has no effect without that command.
struct Extension {
    std::string command;
    Handler run = nullptr;  ///< Replaces the command's handler.
    /// Selects the invocations that `run` handles. Null selects all.
    bool (*applies)(const Invocation&) = nullptr;
    std::vector<Option> options = {};
};

/// The commands of a feature, or of the whole program.
struct CommandSet {
    std::vector<Command> commands;
    /// Only a node starts these, so help omits them. They have `run_unparsed`.
    std::vector<Command> internal_commands = {};
    std::vector<Extension> extensions = {};
    /// Further rows of `dlog actor list --all`.
    std::vector<client::NodeActorSource> node_actors = {};
};

/// Looks up a command by its current or former name. Returns null if there is none.
[[nodiscard]] const Command* find_command(std::span<const Command> commands, std::string_view name);

/// Options that every command has.
[[nodiscard]] const std::vector<Option>& common_options();

/// Appends the options for encryption keys and authentication, if the command needs them.
void add_implied_options(Command& command);

}  // namespace dlog::cli
