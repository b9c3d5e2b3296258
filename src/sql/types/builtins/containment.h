/// The operator `@>` on normalized `jsonb` text (PostgreSQL 15 §8.14.3).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::builtins {

/// `whole @> part`
[[nodiscard]] bool contains(std::string_view whole, std::string_view part);

/// The right operand of `@>`, prepared for many left operands. It refers to the text of `part`.
class ContainedValue {
  public:
    explicit ContainedValue(std::string_view part);
    [[nodiscard]] bool is_in(std::string_view whole) const;

  private:
    void add_scalars(std::string_view part);

    std::string_view part_;
    /// Texts that occur in every value that contains the part. A search rejects most others.
    std::vector<std::string_view> scalars_;
};

/// The paths of object keys in a value, ignoring the arrays between them. `@>` reads no other
/// members of its left operand, so `whole @> part` equals `KeyPaths(part).project(whole) @> part`.
class KeyPaths {
  public:
    KeyPaths() = default;
    explicit KeyPaths(std::string_view jsonb) { add(jsonb); }

    /// Returns nested objects with these paths, as in `{"items": {"sku": {}}}`. Values with the
    /// same paths have the same text.
    [[nodiscard]] std::string text() const;
    /// Appends `jsonb` without the members that are on none of the paths.
    void project(std::string_view jsonb, std::string& to) const;

  private:
    void add(std::string_view jsonb);

    std::string key_;                ///< quoted; empty at the root
    std::vector<KeyPaths> members_;  ///< sorted by `key_`
};

}  // namespace dlog::builtins
