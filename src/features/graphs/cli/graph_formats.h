/// Recognizes the file formats of graphs and RDF data, so that an import can name one that it
/// cannot read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::cli {

enum class GraphImporter : std::uint8_t { kGraph, kFacts };

/// Returns the first bytes of a regular file, without a byte order mark. Returns an empty string
/// for a pipe, which can be read only once.
[[nodiscard]] std::string head_of_file(const std::string& path);

[[nodiscard]] bool is_cypher_script(std::string_view path, std::string_view head);

/// If the file has a format that the importer cannot read, returns an error message that names the
/// format and says what to do.
[[nodiscard]] std::optional<std::string> find_format_error(GraphImporter importer,
                                                           std::string_view path,
                                                           std::string_view head);

}  // namespace dlog::cli
