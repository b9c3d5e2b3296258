/// A JSON document that keeps the digits of its numbers and the order of its members.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "serde/codec.h"

namespace dlog::serde {

struct Json {
    enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

    Kind kind = Kind::kNull;
    std::string text = "null";  ///< the content of a string, or the JSON of another scalar
    std::string name = {};      ///< set for a member of an object
    std::vector<Json> children = {};

    [[nodiscard]] bool is(Kind other) const { return kind == other; }
    /// Returns the last member with this name, or null.
    [[nodiscard]] const Json* find(std::string_view member) const;
};

/// Rejects documents that are nested more than 256 levels deep.
[[nodiscard]] Result<Json> parse_json(std::string_view text);
/// Appends the value without white space.
void append_json(std::string& to, const Json& json);
/// Returns the start of the value's text, for messages.
[[nodiscard]] std::string excerpt(const Json& json);

}  // namespace dlog::serde
