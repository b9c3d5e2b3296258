/// Typed access by path to the members of an untrusted JSON object.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog {
struct JsonValue;
}

namespace dlog::sasl {

/// A JSON object. If several members have the same name, the last one wins.
class Json {
  public:
    /// Returns nullopt if `text` is not a JSON object, is longer than `kBytesMax`, or has more
    /// than 250,000 values or 256 levels.
    [[nodiscard]] static std::optional<Json> parse(std::string_view text);
    static constexpr std::size_t kBytesMax = 1 << 20;

    /// A path names a member, or a nested member as in `realm_access.roles`. A member whose own
    /// name contains the dots takes precedence. The getters return nullopt if the member is absent
    /// or has another type.
    [[nodiscard]] bool has(std::string_view path) const;
    /// True if the member is absent or null.
    [[nodiscard]] bool is_null(std::string_view path) const;
    /// Returns the number of elements of an array.
    [[nodiscard]] std::optional<std::size_t> length(std::string_view path) const;
    [[nodiscard]] std::optional<std::string> text(std::string_view path) const;
    [[nodiscard]] std::optional<double> number(std::string_view path) const;
    /// Accepts an array of strings or a single string.
    [[nodiscard]] std::optional<std::vector<std::string>> texts(std::string_view path) const;
    /// Returns the objects in an array, and skips its other elements.
    [[nodiscard]] std::vector<Json> objects(std::string_view path) const;
    /// Returns each member as compact JSON, such as `"team":"pay"`, ordered by name. Skips those
    /// that are nested more than 16 levels deep.
    [[nodiscard]] std::vector<std::string> members() const;

  private:
    explicit Json(std::shared_ptr<const JsonValue> object) : object_(std::move(object)) {}
    std::shared_ptr<const JsonValue> object_;  ///< shares ownership of the whole document
};

}  // namespace dlog::sasl
