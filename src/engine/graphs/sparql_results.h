/// Serializes query results in the W3C formats: JSON, XML, CSV and TSV for solutions, and N-Triples
/// for triples.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::sparql {

enum class ResultFormat : std::uint8_t { kJson, kXml, kCsv, kTsv, kNTriples };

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

[[nodiscard]] std::unique_ptr<ResultWriter> make_result_writer(ResultFormat format);

/// Returns the complete serialized result of an ASK query.
[[nodiscard]] std::string ask_result_text(ResultFormat format, bool answer);

}  // namespace dlog::sparql
