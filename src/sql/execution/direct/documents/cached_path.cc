#include "direct/documents/cached_path.h"

#include <algorithm>
#include <optional>
#include <stdexcept>

#include <duckdb/planner/expression/bound_reference_expression.hpp>

#include "direct/documents/path_pins.h"
#include "duck/plan_expressions.h"
#include "rowstore/store_table.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

namespace {

/// Evaluates an expression of one column.
class ChainExecutor {
  public:
    ChainExecutor(duckdb::ClientContext& context, const duckdb::Expression& chain)
        : expression_(chain.Copy()), executor_(context) {
        duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
            expression_, [&](duckdb::BoundColumnRefExpression& reference, BoundPtr& part) {
                input_.InitializeEmpty({reference.return_type});
                part =
                    duckdb::make_uniq<duckdb::BoundReferenceExpression>(reference.return_type, 0);
            });
        executor_.AddExpression(*expression_);
    }

    [[nodiscard]] const duckdb::LogicalType& type() const { return expression_->return_type; }

    /// Fills the flat vector `to` with copies, which do not reference the input.
    void run(const duckdb::Vector& from, duckdb::idx_t count, duckdb::Vector& to) {
        for (duckdb::idx_t first = 0; first < count; first += STANDARD_VECTOR_SIZE) {
            const auto end = std::min<duckdb::idx_t>(count, first + STANDARD_VECTOR_SIZE);
            input_.data[0].Reinterpret(duckdb::Vector(from, first, end));
            input_.SetCardinality(end - first);
            duckdb::Vector values(type());
            executor_.ExecuteExpression(input_, values);
            duckdb::VectorOperations::Copy(values, to, end - first, 0, first);
        }
    }

  private:
    BoundPtr expression_;
    duckdb::ExpressionExecutor executor_;
    duckdb::DataChunk input_;
};

}  // namespace

/// Its functions throw if the path cannot be cached.
class CachedPath::Builder {
  public:
    Builder(duckdb::ClientContext& context, const PathExpression& path, CachedPath& column,
            PathPins& pins)
        : context_(context),
          path_(path),
          of_document_(context, *path.expression),
          column_(column),
          pins_(pins) {
        if (path.of_element != nullptr) of_element_.emplace(context, *path.of_element);
    }

    void add_base(const StoreState& view) {
        if (view.base_count == 0) return;
        StoreTable(context_, view.database, "base")
            .scan({path_.column, view.place_of(RowPart::kOffset)},
                  [&](duckdb::DataChunk& rows) { add(rows.data[0], rows.data[1], rows.size()); });
    }

    void add_tail(const StoreState& view) {
        while (column_.tail_count_ < view.tail_count) {
            // A partial piece is evaluated again, so that single writes add no segments.
            if (const std::int64_t partial = column_.tail_count_ % TailRows::kPieceRecords) {
                column_.tail_count_ -= partial;
                column_.bytes_ -= column_.segments_.back()->bytes;
                column_.segments_.pop_back();
            }
            const auto rows = view.tail_rows->piece(context_, column_.tail_count_, view.tail_count);
            add(rows->data[path_.column], rows->data[view.place_of(RowPart::kOffset)],
                rows->size());
            column_.tail_count_ += static_cast<std::int64_t>(rows->size());
        }
    }

  private:
    void evaluate(const duckdb::Vector& documents, duckdb::idx_t count, duckdb::DataChunk& to) {
        using duckdb::FlatVector;
        using duckdb::ListVector;
        to.Initialize(duckdb::Allocator::DefaultAllocator(), {path_.type()}, count);
        to.SetCardinality(count);
        duckdb::Vector& values = to.data[0];
        if (!of_element_) return of_document_.run(documents, count, values);
        duckdb::Vector lists(of_document_.type());
        of_document_.run(documents, count, lists);
        const duckdb::idx_t element_count = ListVector::GetListSize(lists);
        ListVector::Reserve(values, element_count);
        of_element_->run(ListVector::GetEntry(lists), element_count, ListVector::GetEntry(values));
        ListVector::SetListSize(values, element_count);
        std::copy_n(ListVector::GetData(lists), count, ListVector::GetData(values));
        FlatVector::SetValidity(values, FlatVector::Validity(lists));
    }

    void add(const duckdb::Vector& documents, const duckdb::Vector& offsets, duckdb::idx_t count) {
        const auto segment = std::make_shared<Segment>();
        const auto* const first = duckdb::FlatVector::GetData<std::int64_t>(offsets);
        segment->offsets.assign(first, first + count);
        // The merge of a table of RDF triples does not keep the order of the log.
        if (!std::ranges::is_sorted(segment->offsets) ||
            (!column_.segments_.empty() && column_.segments_.back()->offsets.back() >= *first))
            throw std::runtime_error("the rows are not in offset order");
        evaluate(documents, count, segment->values);
        segment->bytes = segment->values.GetAllocationSize() +
                         string_heap_bytes(segment->values.data[0], count) +
                         count * sizeof(std::int64_t);
        column_.bytes_ += segment->bytes;
        column_.segments_.push_back(segment);
        if (!pins_.add({&column_.segments_.back(), 1}))
            throw std::length_error("the values are too large");
    }

    duckdb::ClientContext& context_;
    const PathExpression& path_;
    ChainExecutor of_document_;
    std::optional<ChainExecutor> of_element_;
    CachedPath& column_;
    PathPins& pins_;
};

std::shared_ptr<const CachedPath> CachedPath::build(duckdb::ClientContext& context,
                                                    const StoreState& view,
                                                    const PathExpression& path,
                                                    const CachedPath* known, PathPins& pins) {
    try {
        const auto column = std::make_shared<CachedPath>(known != nullptr ? *known : CachedPath());
        column->name_ = path.name;
        Builder builder(context, path, *column, pins);
        if (known == nullptr) builder.add_base(view);
        builder.add_tail(view);
        return column;
    } catch (const std::exception&) {
        if (context.IsInterrupted()) throw;
        // The record may be superseded, or excluded by a filter. The statement evaluates the
        // expression itself, and so fails only if it would without the cache.
        return nullptr;
    }
}

const CachedPath::Segment* CachedPath::segment_of(std::int64_t offset) const {
    const auto found = std::ranges::lower_bound(
        segments_, offset, {}, [](const auto& segment) { return segment->offsets.back(); });
    return found == segments_.end() ? nullptr : found->get();
}

}  // namespace dlog::duck
