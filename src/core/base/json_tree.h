/// A JSON document (RFC 8259) that keeps the digits of its numbers and the order of its members.
/// Code that runs for each record uses `json_cursor.h` instead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace dlog {

struct JsonValue {
    enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

    Kind kind = Kind::kNull;
    bool is_sorted = false;      ///< The children are members with unique names, in name order.
    std::uint32_t position = 0;  ///< among the children of its parent, as written
    std::string name = {};       ///< set for a member of an object
    std::string text = "null";   ///< the content of a string, or the JSON of another scalar
    std::vector<JsonValue> children = {};

    [[nodiscard]] bool is(Kind other) const { return kind == other; }
    [[nodiscard]] bool is_true() const { return is(Kind::kBoolean) && text == "true"; }
    /// Returns the last member with this name, or null. Takes linear time unless it `is_sorted`.
    [[nodiscard]] const JsonValue* find(std::string_view member) const;
    [[nodiscard]] std::vector<const JsonValue*> in_written_order() const;
};

struct JsonOptions {
    /// The treatment of members with the same name. All but `kKeepAll` sort the members.
    enum class Duplicates : std::uint8_t { kKeepAll, kKeepLast, kReject };

    Duplicates duplicates = Duplicates::kKeepAll;
    /// Levels of arrays and objects. Functions on the tree are recursive.
    std::size_t depth_max = 256;
    /// Each value takes about 100 bytes. By default, only the length of the text limits them.
    std::size_t values_max = SIZE_MAX;
};

/// Skips a byte order mark. Fails with a message if the text is not JSON in UTF-8, has a number
/// that overflows a double, or violates the options.
[[nodiscard]] std::expected<JsonValue, std::string> parse_json(std::string_view text,
                                                               const JsonOptions& options = {});
/// Validates like `parse_json` without building a tree, at any depth. Rejects a byte order mark.
[[nodiscard]] bool is_json_text(std::string_view text);

/// `kSorted` affects only objects that were sorted when they were parsed.
enum class MemberOrder : std::uint8_t { kWritten, kSorted };
/// Appends the value without white space.
void append_json(std::string& to, const JsonValue& json, MemberOrder order = MemberOrder::kWritten);
/// Returns the start of the value's text, for messages.
[[nodiscard]] std::string excerpt(const JsonValue& json);

}  // namespace dlog
