/// Parses a command line into a command and its options, validated against its definition.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::cli {

struct Command;
struct CommandSet;

/// A command-line error, with a message that says how to fix it.
struct UsageError {
    std::string message;
    /// The command whose help to suggest, or nullptr for the top-level help.
    const Command* command = nullptr;
};

struct Invocation {
    enum class Kind { kRun, kHelp, kVersion };
    Kind kind = Kind::kRun;
    /// Null only for top-level help, command family help and --version.
    const Command* command = nullptr;
    /// All commands. Set if `kind` is kRun.
    const CommandSet* table = nullptr;
    /// The command family to show help for, such as "topic" in `dlog topic --help`.
    std::string family;
    /// Options in the order given; a switch has "true" or "false".
    std::vector<std::pair<std::string, std::string>> options;
    std::vector<std::string> arguments;

    /// Returns the last value given, otherwise the option's default, otherwise an empty string.
    [[nodiscard]] std::string option(std::string_view name) const;
    [[nodiscard]] bool is_given(std::string_view name) const;
    [[nodiscard]] bool is_on(std::string_view name) const { return option(name) == "true"; }
    [[nodiscard]] std::vector<std::string> all(std::string_view name) const;
};

/// `words` is argv without the program name. The default command is `serve`.
[[nodiscard]] std::expected<Invocation, UsageError> parse(const CommandSet& table,
                                                          std::span<const std::string> words);

/// Parses an integer option in the range [least, greatest]. The error is a user-facing message.
[[nodiscard]] std::expected<std::int64_t, std::string> whole_number(std::string_view name,
                                                                    std::string_view text,
                                                                    std::int64_t least,
                                                                    std::int64_t greatest);

}  // namespace dlog::cli
