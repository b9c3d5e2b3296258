/// Reads RDF files in Turtle, TriG, N-Triples and N-Quads. A file need not say which of them it is:
/// no text means different things in two of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sparql/error.h"
#include "sparql/token_reader.h"

namespace dlog::sparql {

/// Terms as N-Triples writes them. The default graph's name is empty.
struct Fact {
    std::string subject;
    std::string predicate;
    std::string object;
    std::string graph;

    auto operator<=>(const Fact&) const = default;
};

class RdfReader final : TokenReader {
  public:
    /// The file's blank nodes become `_:` with this text before their labels, so that they are not
    /// those of another file.
    explicit RdfReader(std::string blank_prefix, std::string base = {})
        : blank_prefix_(std::move(blank_prefix)), base_(std::move(base)) {}

    /// Appends the facts of all statements that are whole, and returns how many bytes these take.
    /// The next text begins there. If it `is_last`, all of it is read.
    [[nodiscard]] Result<std::size_t> read(std::string_view text, bool is_last,
                                           std::vector<Fact>& facts);

  private:
    static constexpr int kDepthMost = 64;

    Result<void> read_statement();
    Result<void> read_directive(bool is_prefix, bool has_dot);
    Result<void> read_triples();
    Result<void> read_properties(const std::string& subject);
    /// The end of a statement: a dot, which may lack before the end of a graph.
    Result<void> end_statement();
    Result<std::string> read_iri() override;
    Result<std::string> read_node(bool is_object);
    Result<std::string> read_blank_properties();
    Result<std::string> read_collection();
    std::string new_blank();
    void add(std::string subject, std::string predicate, std::string object);

    std::string blank_prefix_;
    std::string base_;
    std::map<std::string, std::string, std::less<>> prefixes_;
    /// The reader is between `{` and `}`.
    bool is_in_graph_ = false;
    std::string graph_;
    std::uint64_t blanks_ = 0;
    int depth_ = 0;

    /// The place behind the last whole statement.
    std::size_t end_ = 0;
    std::vector<Fact>* facts_ = nullptr;
};

}  // namespace dlog::sparql
