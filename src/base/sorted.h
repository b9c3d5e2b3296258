/// Vectors that serve as sets.
#pragma once

#include <algorithm>
#include <vector>

namespace dlog {

/// Sorts the items, and keeps one of each group of equal ones.
template <class T>
void sort_without_repeats(std::vector<T>& all) {
    std::ranges::sort(all);
    all.erase(std::ranges::unique(all).begin(), all.end());
}

}  // namespace dlog
