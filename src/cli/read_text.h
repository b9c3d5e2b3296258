/// Reads files named on the command line.
#pragma once

#include <expected>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

struct Invocation;

/// Returns "cannot <action> <path>: " and the description of `errno`.
[[nodiscard]] std::string file_error(std::string_view action, const std::string& path);

/// Returns a read error for `path` with the description of `errno`.
[[nodiscard]] std::unexpected<std::string> cannot_read(const std::string& path);

[[nodiscard]] std::expected<std::ifstream, std::string> open_file(const std::string& path);

/// Reads the whole file.
[[nodiscard]] std::expected<std::string, std::string> read_text(const std::string& path);

/// Returns the --command values, then the contents of the --file files. If there are neither and
/// `reads_input` is set, reads standard input.
[[nodiscard]] std::expected<std::vector<std::string>, std::string> texts_of(
    const Invocation& invocation, bool reads_input);

}  // namespace dlog::cli
