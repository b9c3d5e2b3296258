/// CREATE DOCUMENTS, CREATE FACTS, CREATE GRAPH and CREATE PROPERTY GRAPH, which DuckDB cannot
/// parse.
#pragma once

#include <string>

namespace dlog::duck {

/// Rewrites each of these statements as the equivalent CREATE TABLE. Leaves other statements
/// unchanged.
std::string expand_models(std::string text);

}  // namespace dlog::duck
