/// The SQL shell's meta-commands, which start with a backslash as in psql.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dlog::shell {

struct BackslashCommand {
    enum class Kind : unsigned char {
        kAsk,     ///< runs `text`
        kWatch,   ///< runs the last statement again every `text` seconds
        kTiming,  ///< `text` is "on", "off", or empty to toggle
        kExpanded,
        kFormat,  ///< `text` is the format name
        kHelp,
        kQuit,
        kUnknown,  ///< `text` is the error message
    };
    Kind kind = Kind::kUnknown;
    std::string text;
};

/// Returns nothing for a line that is SQL.
[[nodiscard]] std::optional<BackslashCommand> parse_backslash(std::string_view line);

[[nodiscard]] std::string_view backslash_help();

}  // namespace dlog::shell
