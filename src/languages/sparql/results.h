/// Answers in the formats of the W3C: JSON, XML, CSV and TSV for solutions, N-Triples for triples.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::sparql {

enum class ResultFormat : std::uint8_t { kJson, kXml, kCsv, kTsv, kNTriples };

/// Writes one answer; each call returns what comes next.
class ResultWriter {
  public:
    /// A term, or nothing for a variable without a value.
    using Term = std::optional<std::string_view>;

    virtual ~ResultWriter() = default;
    [[nodiscard]] virtual std::string begin(std::span<const std::string> variables) = 0;
    [[nodiscard]] virtual std::string row(std::span<const Term> terms) = 0;
    [[nodiscard]] virtual std::string end() = 0;
};

[[nodiscard]] std::unique_ptr<ResultWriter> make_result_writer(ResultFormat format);

/// The whole answer of an ASK.
[[nodiscard]] std::string truth_text(ResultFormat format, bool answer);

}  // namespace dlog::sparql
