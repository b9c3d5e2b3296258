/// Deduplicates the resources named in a request.
#pragma once

#include <functional>
#include <set>
#include <type_traits>
#include <vector>

namespace dlog::kafka {

/// Keeps the first item for each key, so that the cost of a response depends on the existing
/// resources and not on how often they are named. Kafka's Metadata handler does the same.
template <class Item, class KeyOf>
void keep_distinct(std::vector<Item>& items, KeyOf key_of) {
    // The set stores copies of the keys, because `erase_if` moves the items.
    std::set<std::remove_cvref_t<std::invoke_result_t<KeyOf&, const Item&>>> seen;
    std::erase_if(items,
                  [&](const Item& item) { return !seen.insert(std::invoke(key_of, item)).second; });
}

}  // namespace dlog::kafka
