/// Chooses topics by their names or by a pattern.
#pragma once

#include <string>
#include <vector>

#include "backup/error.h"

namespace dlog::backup {

/// If both are empty, it chooses all topics.
struct Selection {
    std::vector<std::string> topics = {};
    /// A regular expression that matches whole names.
    std::string pattern = {};
    /// Patterns of topics that are left out, also if another topic needs them.
    std::vector<std::string> excluded = {};

    [[nodiscard]] bool is_all() const { return topics.empty() && pattern.empty(); }
    /// Returns the chosen ones of `names`, sorted. It is an error if a name or the pattern finds
    /// nothing; `owner` is "the cluster" or "backup …" for that text.
    [[nodiscard]] Result<std::vector<std::string>> choose(const std::vector<std::string>& names,
                                                          const std::string& owner) const;
    [[nodiscard]] Result<std::vector<std::string>> without_excluded(
        std::vector<std::string> names) const;
};

}  // namespace dlog::backup
