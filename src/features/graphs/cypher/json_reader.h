/// Parses the JSON (RFC 8259) that `encode` writes, and properties written by other clients.
#pragma once

#include <string>
#include <string_view>

#include "base/json_cursor.h"
#include "graphs/cypher/error.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// Builds values directly from a cursor, because SQL parses one value per row.
class JsonReader {
  public:
    /// Maximum nesting depth of lists and maps.
    static constexpr int kDepthMax = 400;

    enum class Content : std::uint8_t {
        kValues,      ///< the output of `encode`
        kParameters,  ///< like kValues, but without graph elements
        kProperties,  ///< also JSON from other clients; no graph elements
    };
    JsonReader(std::string_view text, Content content, Graph* graph = nullptr)
        : cursor_(text, JsonCursor::Strings::kLenient), content_(content), graph_(graph) {}

    /// Parses the whole input as one value. If `may_have_tag` is false, a top-level object is
    /// always read as a plain map.
    [[nodiscard]] Result<Value> read(bool may_have_tag = true);

  private:
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view what) const;
    Result<Value> read_value(bool may_have_tag = true);
    Result<Value> read_number();
    Result<Value> read_list();
    Result<Value> read_object(bool may_have_tag);
    Result<std::string> read_text();
    /// Decodes an object whose first key is "~" followed by `tag`.
    Result<Value> tagged(const std::string& tag, Map members);
    Result<Value> node_of(const Map& members);
    Result<Value> relationship_of(Map members);
    Result<Value> path_of(const Value& elements);

    JsonCursor cursor_;
    Content content_;
    Graph* graph_;
    int depth_ = 0;
};

}  // namespace dlog::cypher
