/// Serializes query results in the W3C formats: JSON, XML, CSV and TSV for solutions, and N-Triples
/// for triples.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "backend/body_writer.h"
#include "wire/frames.h"

namespace dlog::graphs {

/// Serializes one query result incrementally. Each call returns the next chunk of output.
class ResultWriter {
  public:
    /// An RDF term, or nullopt for an unbound variable.
    using Term = std::optional<std::string_view>;

    virtual ~ResultWriter() = default;
    [[nodiscard]] virtual std::string begin(std::span<const std::string> variables) = 0;
    [[nodiscard]] virtual std::string row(std::span<const Term> terms) = 0;
    [[nodiscard]] virtual std::string end() = 0;
};

[[nodiscard]] std::unique_ptr<ResultWriter> make_result_writer(wire::SparqlSyntax format);

/// Returns the complete serialized result of an ASK query.
[[nodiscard]] std::string ask_result_text(wire::SparqlSyntax format, bool answer);

[[nodiscard]] std::unique_ptr<backend::BodyWriter> make_sparql_writer(wire::SparqlFormat format);

}  // namespace dlog::graphs
