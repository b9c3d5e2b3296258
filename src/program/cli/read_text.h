/// Files that the command line names.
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

/// Says in words why the file cannot be read, as `errno` has it.
[[nodiscard]] std::unexpected<std::string> cannot_read(const std::string& path);

[[nodiscard]] std::expected<std::ifstream, std::string> open_file(const std::string& path);

/// The whole file.
[[nodiscard]] std::expected<std::string, std::string> read_text(const std::string& path);

/// The texts of --command, then those in the files of --file. If neither option is given, the text
/// of standard input if `reads_input`, else none.
[[nodiscard]] std::expected<std::vector<std::string>, std::string> texts_of(
    const Invocation& invocation, bool reads_input);

}  // namespace dlog::cli
