/// `dlog facts import` loads RDF files into a table of triples.
#pragma once

namespace dlog::cli {

struct Invocation;

int facts_import(const Invocation& invocation);

}  // namespace dlog::cli
