/// Parses RDF files in Turtle, TriG, N-Triples and N-Quads. The format need not be specified, since
/// no input has different meanings in two of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/sparql/error.h"
#include "graphs/sparql/token_reader.h"

namespace dlog::sparql {

/// An RDF triple and its graph, as terms in N-Triples syntax. The default graph's name is empty.
struct Fact {
    std::string subject;
    std::string predicate;
    std::string object;
    std::string graph;

    auto operator<=>(const Fact&) const = default;
};

class RdfReader final : TokenReader {
  public:
    /// `blank_prefix` is prepended to blank node labels, so that they do not collide with those of
    /// other files.
    explicit RdfReader(std::string blank_prefix, std::string base = {})
        : TokenReader({}, std::move(base)), blank_prefix_(std::move(blank_prefix)) {}

    /// Appends the triples of all complete statements and returns the number of bytes consumed. The
    /// next chunk must start at that offset. With `is_last`, the whole input is parsed.
    [[nodiscard]] Result<std::size_t> read(std::string_view text, bool is_last,
                                           std::vector<Fact>& facts);

  private:
    static constexpr int kDepthMax = 64;

    Result<void> read_statement();
    Result<void> read_directive(bool is_prefix, bool has_dot);
    Result<void> read_triples();
    Result<void> read_properties(const std::string& subject);
    /// Reads the dot that ends a statement. It is optional before a graph's closing brace.
    Result<void> end_statement();
    Result<std::string> read_node(bool is_object);
    Result<std::string> read_blank_properties();
    Result<std::string> read_collection();
    std::string new_blank();
    void add(std::string subject, std::string predicate, std::string object);

    std::string blank_prefix_;
    /// The reader is between `{` and `}`.
    bool is_in_graph_ = false;
    std::string graph_;
    std::uint64_t blanks_ = 0;
    int depth_ = 0;

    /// Byte offset after the last complete statement.
    std::size_t end_ = 0;
    std::vector<Fact>* facts_ = nullptr;
};

}  // namespace dlog::sparql
