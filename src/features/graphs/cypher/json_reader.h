/// Parses the JSON (RFC 8259) that `encode` writes, and properties written by other clients.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// Hand-written because SQL parses one value per row, and a library would build a DOM only to copy
/// it into values. DuckDB's parser is linked only into the engine executable, but the CLI also
/// reads graphs.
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
        : text_(text), content_(content), graph_(graph) {}

    /// Parses the whole input as one value. If `may_have_tag` is false, a top-level object is
    /// always read as a plain map.
    [[nodiscard]] Result<Value> read(bool may_have_tag = true);

  private:
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view what) const;
    void skip_whitespace();
    bool take(char c);
    Result<Value> read_value(bool may_have_tag = true);
    Result<Value> read_number();
    Result<Value> read_list();
    Result<Value> read_object(bool may_have_tag);
    /// Reads a string whose opening quote has been consumed.
    Result<std::string> read_text();
    Result<void> read_escape(std::string& to);
    /// Reads the four digits of \uXXXX.
    Result<char32_t> read_unit();
    /// Decodes an object whose first key is "~" followed by `tag`.
    Result<Value> tagged(const std::string& tag, Map members);
    Result<Value> node_of(const Map& members);
    Result<Value> relationship_of(Map members);
    Result<Value> path_of(const Value& elements);

    std::string_view text_;
    Content content_;
    Graph* graph_;
    std::size_t at_ = 0;
    int depth_ = 0;
};

}  // namespace dlog::cypher
