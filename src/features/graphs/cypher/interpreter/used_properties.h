/// Determines which labels and properties a query reads, so that a hop can skip loading the others.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "graphs/cypher/tree.h"

namespace dlog::cypher {

/// The parts of an element that are loaded only on demand. Its id is always loaded, and so are a
/// relationship's type and ends.
struct Parts {
    bool labels = false;
    bool properties = false;

    bool operator==(const Parts&) const = default;
    [[nodiscard]] Parts with(Parts more) const {
        return {.labels = labels || more.labels, .properties = properties || more.properties};
    }
    [[nodiscard]] bool has(Parts wanted) const { return with(wanted) == *this; }
};
inline constexpr Parts kAllParts{.labels = true, .properties = true};

/// A conservative analysis that may report too much but never too little. Variables with the same
/// name are merged, and an element that escapes into a list, another variable or the result is
/// loaded in full.
class UsedProperties {
  public:
    /// Requires all parts of all elements.
    UsedProperties() = default;
    /// Finds the parts that the query reads. `query` is a result of `bind`.
    explicit UsedProperties(const Query& query);

    /// Returns the parts needed for the elements that a pattern binds to `variable`.
    [[nodiscard]] Parts of(const std::string& variable) const;

  private:
    std::optional<std::map<std::string, Parts>> by_variable_;
};

}  // namespace dlog::cypher
