/// CREATE DOCUMENTS, CREATE FACTS, CREATE GRAPH and CREATE PROPERTY GRAPH, which DuckDB cannot
/// parse.
#pragma once

#include <string>

namespace dlog::duck {

using RewritePropertyGraph = std::string (*)(const std::string& definition);

/// Rewrites each of these statements as the equivalent CREATE TABLE. Leaves other statements
/// unchanged. Throws 0A000 for a property graph if `rewrite_property_graph` is null.
std::string expand_models(std::string text, RewritePropertyGraph rewrite_property_graph);

}  // namespace dlog::duck
