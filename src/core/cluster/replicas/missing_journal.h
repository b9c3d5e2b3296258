/// Detects a missing journal file (see group_journal.h) in a data directory.
#pragma once

#include <string>
#include <vector>

namespace dlog::replicas {

/// True if the file names of a data directory include a journal.
[[nodiscard]] bool has_journal(const std::vector<std::string>& names);

/// Given the file names in a data directory, returns a missing journal file that prevents startup,
/// or an empty string.
[[nodiscard]] std::string missing_journal(const std::vector<std::string>& names);

}  // namespace dlog::replicas
