// Writes SPARQL results in the W3C formats.
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "graphs/engine/sparql_results.h"

namespace dlog::graphs {

namespace {

/// Writes a Boolean (ASK) result, solutions or triples.
class SparqlWriter final : public backend::BodyWriter {
  public:
    explicit SparqlWriter(wire::SparqlFormat format)
        : format_(std::move(format)), writer_(make_result_writer(format_.format)) {}

    void begin(std::span<const contract::Column> columns, wire::Output& output) override {
        is_truth_ = columns.size() == 1 && columns[0].type == contract::Type::kBool;
        // An SQL result has at least one column, even if the SPARQL query has no variables.
        DLOG_ASSERT(is_truth_ || columns.size() >= format_.variables.size(), columns.size(),
                    format_.variables.size());
        if (!is_truth_) output.text(writer_->begin(format_.variables));
    }

    bool add(const contract::Chunk* rows, wire::Output& output) override {
        if (is_truth_) {
            const bool is_true =
                rows != nullptr && rows->row_count > 0 && rows->columns[0].at<bool>(0);
            output.text(ask_result_text(format_.format, is_true));
            return false;
        }
        if (rows == nullptr) {
            output.text(writer_->end());
            return false;
        }
        std::vector<ResultWriter::Term> terms(format_.variables.size());
        for (std::size_t row = 0; row < rows->row_count; ++row) {
            for (std::size_t i = 0; i < terms.size(); ++i) {
                terms[i].reset();
                if (!rows->columns[i].is_null_at(row)) {
                    terms[i] = rows->columns[i].at<std::string_view>(row);
                }
            }
            output.text(writer_->row(terms));
        }
        return true;
    }

  private:
    const wire::SparqlFormat format_;
    const std::unique_ptr<ResultWriter> writer_;
    bool is_truth_ = false;
};

}  // namespace

std::unique_ptr<backend::BodyWriter> make_sparql_writer(wire::SparqlFormat format) {
    return std::make_unique<SparqlWriter>(std::move(format));
}

}  // namespace dlog::graphs
