/// Test helpers that read RDF and query results in the formats of the W3C's test suites.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/sparql/rdf_reader.h"

namespace dlog::duck::testing {

using sparql::Fact;

/// A solution: terms by the names of the variables.
using Solution = std::map<std::string, std::string>;

struct Expected {
    std::optional<bool> truth;
    std::vector<Solution> solutions;
    /// The triples of CONSTRUCT or DESCRIBE.
    std::optional<std::vector<Fact>> graph;
    bool is_ordered = false;
};

std::string read_file(const std::string& path);

/// Reads Turtle, TriG, N-Triples or RDF/XML, by file extension. Blank nodes are scoped by `path`.
std::vector<Fact> read_rdf(const std::string& path, const std::string& base);
/// XML, JSON, TSV, or RDF.
Expected read_answer(const std::string& path, const std::string& base);

/// Normalizes blank node labels and number formats. Rows that differ in anything else remain
/// different.
std::multiset<std::string> canonical(const std::vector<Solution>& rows);
std::vector<Solution> rows_of(const std::vector<Fact>& facts);

}  // namespace dlog::duck::testing
