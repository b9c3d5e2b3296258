/// RDF and answers in the formats of the W3C's test suites, for tests.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sparql/rdf_reader.h"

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

/// Turtle, TriG, N-Triples or RDF/XML, by the name's end. Blank nodes are apart by `path`.
std::vector<Fact> read_rdf(const std::string& path, const std::string& base);
/// XML, JSON, TSV, or RDF.
Expected read_answer(const std::string& path, const std::string& base);

/// The rows in one form for all names of blank nodes and all spellings of a number. Rows that
/// differ in more than that differ here.
std::multiset<std::string> canonical(const std::vector<Solution>& rows);
std::vector<Solution> rows_of(const std::vector<Fact>& facts);

}  // namespace dlog::duck::testing
