/// Parses a COPY that names a file, and rewrites it to use STDIN or STDOUT.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dlog::cli {

struct FileStatement {
    bool is_import = false;
    std::string path;
    /// The SQL before the path, which ends with FROM or TO, and the SQL after it.
    std::string_view head;
    std::string_view options;

    /// Returns the statement to send to the node. If the options have no format, it is inferred
    /// from `extension` (".csv"). Returns nullopt if there are no options and the extension is
    /// unknown.
    [[nodiscard]] std::optional<std::string> for_node(std::string_view extension) const;
};

/// Returns nullopt for any other statement, such as a COPY that names a URL, which the node
/// runs. The result points into `text`.
[[nodiscard]] std::optional<FileStatement> parse_file_statement(std::string_view text);

}  // namespace dlog::cli
