/// `dlog facts import` loads RDF files into a table of triples.
#pragma once

#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

int facts_import(const Invocation& invocation);

[[nodiscard]] std::vector<Command> facts_commands();

}  // namespace dlog::cli
