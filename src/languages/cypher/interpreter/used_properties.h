/// Finds out which labels and properties a query looks at, so that a hop need not read the others.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cypher/tree.h"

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

/// It may name too much, never too little: variables of one name count as one, and an element
/// that goes into a list, another variable or the result is needed whole.
class Needs {
  public:
    /// All parts of all elements.
    Needs() = default;
    /// Finds the parts that the query reads. `query` is a result of `bind`.
    explicit Needs(const Query& query);

    /// The parts of the elements that a pattern binds to the variable.
    [[nodiscard]] Parts of(const std::string& variable) const;

  private:
    std::optional<std::map<std::string, Parts>> by_variable_;
};

}  // namespace dlog::cypher
