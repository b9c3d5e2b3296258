/// `dlog log dump`: prints a segment, an index or a checkpoint, as text or as JSON objects.
#pragma once

#include <expected>
#include <string>

namespace dlog::cli {

struct DumpOptions {
    bool shows_records = false;
    bool shows_values = false;
    bool is_json = false;
};

/// Prints the file to standard output, including any corruption. Returns false if the file is
/// corrupt, or an error if it cannot be dumped at all.
[[nodiscard]] std::expected<bool, std::string> dump_file(const std::string& path,
                                                         const DumpOptions& options);

}  // namespace dlog::cli
