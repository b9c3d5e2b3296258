/// Reads a COPY that names a file, and turns it into a COPY with STDIN or STDOUT.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dlog::cli {

struct FileStatement {
    bool is_import = false;
    std::string path;
    /// The text before the path, which ends with FROM or TO, and the text behind it.
    std::string_view head;
    std::string_view options;

    /// The statement for the node. If the options name no format, `extension` (".csv") chooses it.
    /// Returns nothing if there are no options and the extension is unknown.
    [[nodiscard]] std::optional<std::string> for_node(std::string_view extension) const;
};

/// Returns nothing for any other statement. The result views `text`.
[[nodiscard]] std::optional<FileStatement> parse_file_statement(std::string_view text);

}  // namespace dlog::cli
