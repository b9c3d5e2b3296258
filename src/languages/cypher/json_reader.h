/// Reads the JSON of `encode` (RFC 8259), and what other programs have written as properties.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "cypher/error.h"
#include "cypher/graph.h"
#include "cypher/value.h"

namespace dlog::cypher {

/// Written by hand, since SQL has it read a value for each row: a library would first build a tree,
/// only to copy it into values. DuckDB's own reader is in the engine's program alone, and the
/// command line reads graphs too.
class JsonReader {
  public:
    /// Lists and maps within each other.
    static constexpr int kDepthMost = 400;

    enum class Content : std::uint8_t {
        kValues,      ///< what `encode` writes
        kParameters,  ///< the same without elements
        kProperties,  ///< also what other programs write; there are no elements
    };
    JsonReader(std::string_view text, Content content, Graph* graph = nullptr)
        : text_(text), content_(content), graph_(graph) {}

    /// Reads the whole text, which is one value. If it is an object that cannot have a tag, its
    /// members are names and values.
    [[nodiscard]] Result<Value> read(bool may_have_tag = true);

  private:
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view what) const;
    void skip_blanks();
    bool take(char c);
    Result<Value> read_value(bool may_have_tag = true);
    Result<Value> read_number();
    Result<Value> read_list();
    Result<Value> read_object(bool may_have_tag);
    /// Reads a string whose opening quote has been taken.
    Result<std::string> read_text();
    Result<void> read_escape(std::string& to);
    /// Reads the four digits of \uXXXX.
    Result<char32_t> read_unit();
    /// The value of an object whose first key was "~" and this word.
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
