/// Writes values as JSON, and reads them back.
#pragma once

#include <string>
#include <string_view>

#include "cypher/error.h"
#include "cypher/graph.h"
#include "cypher/value.h"

namespace dlog::cypher {

/// JSON that `decode` reads back exactly. Values that JSON lacks are objects whose first key begins
/// with "~", as in {"~date":"2026-12-22"}; such keys of maps get one "~" more.
[[nodiscard]] std::string encode(const Value& value);
/// If a graph is given, elements are taken from it, and those that it does not have are added.
[[nodiscard]] Result<Value> decode(std::string_view json, Graph* graph = nullptr);
/// Reads values that a user gives: there is no element among them, which nobody could trust.
[[nodiscard]] Result<Value> decode_parameters(std::string_view json);
/// Reads a JSON object as properties, without members that are null. Other programs write them too:
/// an object that `encode` would not write as a property is a map.
[[nodiscard]] Result<Map> decode_properties(std::string_view json);
/// Like `decode_properties`, for the value of one property.
[[nodiscard]] Result<Value> decode_property(std::string_view json);
/// The name by which `encode` writes a property.
[[nodiscard]] inline std::string stored_name(std::string_view name) {
    return (name.starts_with('~') ? "~" : "") + std::string(name);
}

/// JSON for people and other programs: {"id":17,"labels":["User"],"props":{}} for a node, {"id":42,
/// "type":"FOLLOWS","from":17,"to":3,"props":{}} for a relationship,
/// {"nodes":[],"relationships":[]} for a path, and a string for a time.
[[nodiscard]] std::string show(const Value& value);

/// The value of the record that stores the element.
[[nodiscard]] std::string record_of(const Node& node);
[[nodiscard]] std::string record_of(const Relationship& relationship);

/// A finite number as JSON. It always has a point or an exponent, as 1.0 has.
[[nodiscard]] std::string text_of(double number);

}  // namespace dlog::cypher
