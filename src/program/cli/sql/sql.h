/// `dlog sql`: runs statements from the command line, a file or a prompt.
#pragma once

namespace dlog::cli {

struct Invocation;

int sql(const Invocation& invocation);
/// `dlog sparql` runs SPARQL queries and updates on a table of RDF triples. It has no interactive
/// mode.
int sparql(const Invocation& invocation);

}  // namespace dlog::cli
