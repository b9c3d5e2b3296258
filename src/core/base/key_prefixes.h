/// Prefixes of record keys that do not count when keys are compared.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog {

/// Keys that differ only in which of these prefixes they have are one key. The prefixes are the
/// schemas that a table's key has had (serde/cdc/key_format.h), so none starts with another.
struct KeyPrefixes {
    std::vector<std::string> all = {};

    /// Returns the key with the first prefix in place of its own, or unchanged if it has none. The
    /// result may point into `scratch`.
    [[nodiscard]] std::string_view unify(std::string_view key, std::string& scratch) const {
        for (std::size_t i = 1; i < all.size(); ++i) {
            if (key.starts_with(all[i]))
                return scratch.assign(all.front()).append(key.substr(all[i].size()));
        }
        return key;
    }

    bool operator==(const KeyPrefixes&) const = default;
};

}  // namespace dlog
