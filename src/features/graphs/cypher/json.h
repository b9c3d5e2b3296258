/// Writes values as JSON, and reads them back.
#pragma once

#include <string>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// Encodes a value as JSON that `decode` restores exactly. Types that JSON lacks become objects
/// whose first key begins with "~", as in {"~date":"2026-12-22"}. Map keys that begin with "~" are
/// escaped with another "~".
[[nodiscard]] std::string encode(const Value& value);
/// If `graph` is given, decoded elements resolve to the graph's own, and unknown ones are added to
/// it.
[[nodiscard]] Result<Value> decode(std::string_view json, Graph* graph = nullptr);
/// Decodes user-supplied values. Rejects nodes, relationships and paths, since they could be
/// forged.
[[nodiscard]] Result<Value> decode_parameters(std::string_view json);
/// Decodes a JSON object as properties, dropping null members. Other clients also write properties,
/// so an object that is not one of `encode`'s property values becomes a map.
[[nodiscard]] Result<Map> decode_properties(std::string_view json);
/// Like `decode_properties`, for the value of one property.
[[nodiscard]] Result<Value> decode_property(std::string_view json);
/// Returns the escaped JSON key under which `encode` writes a property.
[[nodiscard]] inline std::string stored_name(std::string_view name) {
    return (name.starts_with('~') ? "~" : "") + std::string(name);
}

/// Formats a value as JSON for clients: {"id":17,"labels":["User"],"props":{}} for a node,
/// {"id":42, "type":"FOLLOWS","from":17,"to":3,"props":{}} for a relationship,
/// {"nodes":[],"relationships":[]} for a path, and a string for a temporal value.
[[nodiscard]] std::string show(const Value& value);

/// Returns the record value under which the element is stored.
[[nodiscard]] std::string record_of(const Node& node);
[[nodiscard]] std::string record_of(const Relationship& relationship);

/// Formats a finite number as JSON, always with a decimal point or an exponent, as in 1.0.
[[nodiscard]] std::string text_of(double number);

}  // namespace dlog::cypher
