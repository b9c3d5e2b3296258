/// CREATE DOCUMENTS, CREATE FACTS, CREATE GRAPH and CREATE PROPERTY GRAPH, which DuckDB's parser
/// does not know.
#pragma once

#include <string>

namespace dlog::duck {

/// Writes each of them as the CREATE TABLE that it stands for. Other statements stay as they are.
std::string expand_models(std::string text);

}  // namespace dlog::duck
