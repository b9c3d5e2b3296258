/// Chooses topics by their names or by a pattern.
#pragma once

#include <string>
#include <vector>

#include "transfer/stored/error.h"

namespace dlog::transfer::stored {

/// Selects all topics if `topics` and `pattern` are empty.
struct Selection {
    std::vector<std::string> topics = {};
    /// A regular expression that matches whole names.
    std::string pattern = {};
    /// Patterns of topics to exclude, even if another topic depends on them.
    std::vector<std::string> excluded = {};
    /// If true, also selects all topics that the selected ones refer to. See
    /// `transfer::is_part_of`.
    bool has_dependencies = false;

    [[nodiscard]] bool is_all() const { return topics.empty() && pattern.empty(); }
    /// Returns the selected subset of `names`, sorted. Fails if a name or the pattern matches
    /// nothing. The error names `owner`, which is "the cluster" or "backup …".
    [[nodiscard]] Result<std::vector<std::string>> choose(const std::vector<std::string>& names,
                                                          const std::string& owner) const;
    [[nodiscard]] Result<std::vector<std::string>> without_excluded(
        std::vector<std::string> names) const;
    /// Returns the selected names that are not excluded. Unlike `choose`, it accepts that selected
    /// topics are absent. An invalid pattern selects nothing.
    [[nodiscard]] std::vector<std::string> among(std::vector<std::string> names) const;
};

}  // namespace dlog::transfer::stored
