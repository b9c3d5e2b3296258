/// Sorted vectors used as sets.
#pragma once

#include <algorithm>
#include <vector>

namespace dlog {

/// Sorts the items and removes duplicates.
template <class T>
void sort_unique(std::vector<T>& all) {
    std::ranges::sort(all);
    all.erase(std::ranges::unique(all).begin(), all.end());
}

}  // namespace dlog
