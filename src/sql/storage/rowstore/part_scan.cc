/// DuckDB scans `base` and `hist` with the plan's filters, and the rows that are not visible are
/// then removed from each chunk:
///
/// 1. A read before the last merge adds filters on `pos` and `ended`.
/// 2. The rows that `tail` replaces are removed by position (`ReplacedRows`). Until that is
///    worthwhile, the key of each row that passes the filters is looked up in `tail`.
/// 3. The rows that an overlay replaces are always found by key.
#include "rowstore/part_scan.h"

#include <algorithm>
#include <atomic>
#include <bitset>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/planner/filter/constant_filter.hpp>
#include <duckdb/storage/data_table.hpp>
#include <duckdb/storage/table/scan_state.hpp>
#include <duckdb/transaction/duck_transaction.hpp>

#include "rowstore/replaced_rows.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::idx_t;

/// Keeps the rows for whose number `is_hidden` returns false.
template <class IsHidden>
void remove_hidden(DataChunk& rows, const IsHidden& is_hidden) {
    duckdb::SelectionVector kept(rows.size());
    idx_t count = 0;
    for (idx_t row = 0; row < rows.size(); ++row) {
        kept.set_index(count, row);
        count += is_hidden(row) ? 0U : 1U;
    }
    if (count < rows.size()) rows.Slice(kept, count);
}

/// The last column of `rows` has their positions.
void remove_by_position(DataChunk& rows, const ReplacedRows::Rows& replaced, std::int64_t end) {
    // The rows are from one vector of the table, but a filter may have changed their order.
    constexpr std::int64_t kReach = STANDARD_VECTOR_SIZE;
    duckdb::Vector& places = rows.data.back();
    const std::int64_t first = places.GetValue(0).GetValue<std::int64_t>() - kReach;
    std::bitset<2 * kReach> hidden;
    for (auto row = std::ranges::lower_bound(replaced, first, {}, &ReplacedRows::Row::place);
         row != replaced.end() && row->place < first + 2 * kReach; ++row)
        hidden[static_cast<std::size_t>(row->place - first)] = row->ended < end;
    if (hidden.none()) return;
    places.Flatten(rows.size());
    const auto* const cells = duckdb::FlatVector::GetData<std::int64_t>(places);
    remove_hidden(
        rows, [&](idx_t row) { return hidden.test(static_cast<std::size_t>(cells[row] - first)); });
}

void remove_by_key(DataChunk& rows, idx_t key_column, const TailAt& tail) {
    duckdb::Vector& keys = rows.data[key_column];
    keys.Flatten(rows.size());
    // This takes the tail's lock once, whereas `find` takes it for each key.
    const auto offsets = first_offsets_in(tail.records(), keys, rows.size());
    remove_hidden(rows, [&](idx_t row) {
        return offsets[row] != Tail::kNever && tail.find(bytes_at(keys, row));
    });
}

class StoredPartScan final : public PartScan {
  public:
    StoredPartScan(ClientContext& context, StorePart& part, const PartScanRequest& request)
        : context_(context),
          store_(part.store()),
          table_(part.table().entry()),
          transaction_(duckdb::DuckTransaction::Get(context, table_.ParentCatalog())),
          tails_(TailAt::all(store_)),
          has_tail_(store_.view->has_tail_before(store_.end)),
          columns_(request.columns),
          filters_(request.filters) {
        if (store_.end < store_.view->merged) {
            using enum duckdb::ExpressionType;
            own_filters_ =
                filters_ ? filters_->Copy() : duckdb::make_uniq<duckdb::TableFilterSet>();
            filters_ = own_filters_.get();
            compare_with_end(RowPart::kOffset, COMPARE_LESSTHAN);
            // The `ended` column of `hist` has the same position as the `gone` column of `tail`.
            if (part.is_history()) compare_with_end(RowPart::kGone, COMPARE_GREATERTHANOREQUALTO);
        }
        table_.GetStorage().InitializeParallelScan(context, groups_, columns_);
    }

    std::unique_ptr<Reader> read() override { return std::make_unique<GroupReader>(*this); }
    [[nodiscard]] std::size_t checked_key_count() const override { return checked_key_count_; }

  private:
    class GroupReader final : public Reader {
      public:
        explicit GroupReader(StoredPartScan& scan) : scan_(scan) {}

        DataChunk* next() override {
            duckdb::DataTable& storage = scan_.table_.GetStorage();
            for (;;) {
                if (scan_.context_.IsInterrupted()) throw duckdb::InterruptException();
                if (is_in_group_) {
                    rows_.Reset();
                    storage.Scan(scan_.transaction_, rows_, *state_);
                    is_in_group_ = rows_.size() > 0;
                    if (is_in_group_) remove_replaced();
                    if (rows_.size() > 0) return &rows_;
                    continue;
                }
                if (!state_ || (!replaced_ && scan_.wants_positions())) choose_columns();
                if (storage.NextParallelScan(scan_.context_, scan_.groups_, *state_) == 0)
                    return nullptr;
                is_in_group_ = true;
            }
        }

        [[nodiscard]] idx_t batch() const override { return state_->table_state.batch_index; }

      private:
        void choose_columns() {
            if (scan_.wants_positions()) replaced_ = &scan_.replaced();
            by_key_ = std::span(scan_.tails_).subspan(replaced_ ? 1 : 0);
            auto columns = scan_.columns_;
            if (!by_key_.empty()) columns.emplace_back(scan_.store_.view->place_of(RowPart::kKey));
            if (replaced_ || columns.empty())
                columns.emplace_back(duckdb::COLUMN_IDENTIFIER_ROW_ID);
            duckdb::vector<duckdb::StorageIndex> ids;
            duckdb::vector<duckdb::LogicalType> types;
            for (const duckdb::ColumnIndex& column : columns) {
                ids.push_back(scan_.table_.GetStorageIndex(column));
                types.push_back(column.IsRowIdColumn()
                                    ? duckdb::LogicalType::ROW_TYPE
                                    : scan_.table_.GetColumn(column.ToLogical()).Type());
            }
            rows_.Destroy();
            rows_.Initialize(scan_.context_, types);
            state_.emplace().Initialize(std::move(ids), scan_.context_, scan_.filters_);
        }

        void remove_replaced() {
            if (replaced_)
                remove_by_position(rows_, *replaced_, scan_.store_.end);
            else if (scan_.has_tail_)
                scan_.store_.view->tail_rows->replaced().note_checked(rows_.size());
            if (!by_key_.empty()) scan_.checked_key_count_ += rows_.size();
            for (const TailAt& tail : by_key_)
                if (rows_.size() > 0) remove_by_key(rows_, scan_.columns_.size(), tail);
        }

        StoredPartScan& scan_;
        /// Null while the keys are looked up in `tail`.
        const ReplacedRows::Rows* replaced_ = nullptr;
        std::span<const TailAt> by_key_;
        std::optional<duckdb::TableScanState> state_;
        bool is_in_group_ = false;
        DataChunk rows_;
    };

    void compare_with_end(RowPart column, duckdb::ExpressionType comparison) {
        own_filters_->filters[columns_.size()] = duckdb::make_uniq<duckdb::ConstantFilter>(
            comparison, duckdb::Value::BIGINT(store_.end));
        columns_.emplace_back(store_.view->place_of(column));
    }

    [[nodiscard]] bool wants_positions() const {
        return has_tail_ && store_.view->tail_rows->replaced().is_worthwhile(*store_.view);
    }

    const ReplacedRows::Rows& replaced() {
        const std::lock_guard lock(replaced_mutex_);
        if (!replaced_) replaced_ = store_.view->tail_rows->replaced().find(context_, *store_.view);
        return *replaced_;
    }

    ClientContext& context_;
    const StoreAt& store_;
    duckdb::TableCatalogEntry& table_;
    duckdb::DuckTransaction& transaction_;
    const std::vector<TailAt> tails_;
    /// Whether the first of `tails_` is `tail`. The read then does not need `hist`.
    const bool has_tail_;
    duckdb::vector<duckdb::ColumnIndex> columns_;
    duckdb::unique_ptr<duckdb::TableFilterSet> own_filters_;
    duckdb::optional_ptr<duckdb::TableFilterSet> filters_;
    duckdb::ParallelTableScanState groups_;
    std::atomic<std::size_t> checked_key_count_ = 0;

    std::mutex replaced_mutex_;
    std::shared_ptr<const ReplacedRows::Rows> replaced_;
};

class TailPartScan final : public PartScan {
  public:
    TailPartScan(ClientContext& context, const StorePart& part, const PartScanRequest& request)
        : context_(context),
          tail_(part.tail()),
          shape_(*part.store().view->shape),
          request_(request) {}

    std::unique_ptr<Reader> read() override { return std::make_unique<PieceReader>(*this); }

  private:
    class PieceReader final : public Reader {
      public:
        explicit PieceReader(TailPartScan& scan) : scan_(scan) {
            duckdb::vector<duckdb::LogicalType> types;
            for (const duckdb::ColumnIndex& column : scan.request_.columns)
                types.push_back(scan.shape_.types.at(column.GetPrimaryIndex()));
            if (!types.empty()) rows_.Initialize(scan.context_, types);
            if (!scan.request_.filters) return;
            for (const auto& [column, filter] : scan.request_.filters->filters)
                filters_.push_back(duckdb::TableFilterState::Initialize(scan.context_, *filter));
        }

        DataChunk* next() override {
            while ((first_ = scan_.next_.fetch_add(TailRows::kPieceRecords)) <
                   scan_.tail_.count()) {
                if (scan_.context_.IsInterrupted()) throw duckdb::InterruptException();
                read_piece();
                if (rows_.size() > 0) return &rows_;
            }
            return nullptr;
        }

        [[nodiscard]] idx_t batch() const override {
            return static_cast<idx_t>(first_ / TailRows::kPieceRecords);
        }

      private:
        void read_piece() {
            const TailAt& tail = scan_.tail_;
            const std::int64_t end = std::min(tail.count(), first_ + TailRows::kPieceRecords);
            std::vector<Tail::Version> versions = tail.records().between(first_, end);
            tail.keep_current(versions);
            duckdb::SelectionVector chosen(STANDARD_VECTOR_SIZE);
            idx_t count = 0;
            for (const Tail::Version& version : versions)
                if (!version.is_gone())
                    chosen.set_index(count++, static_cast<idx_t>(version.place - first_));
            rows_.Reset();
            if (count > 0 && rows_.ColumnCount() > 0) {
                const auto piece = tail.rows().piece(scan_.context_, first_, tail.count());
                if (!filters_.empty()) apply_filters(*piece, chosen, count);
                // Other statements share the piece, and operators may modify their input.
                for (idx_t i = 0; i < rows_.ColumnCount(); ++i)
                    duckdb::VectorOperations::Copy(column_of(*piece, i), rows_.data[i], chosen,
                                                   count, 0, 0);
            }
            rows_.SetCardinality(count);
        }

        void apply_filters(const DataChunk& piece, duckdb::SelectionVector& chosen, idx_t& count) {
            auto state = filters_.begin();
            for (const auto& [column, filter] : scan_.request_.filters->filters) {
                if (count == 0) return;
                duckdb::Vector values(column_of(piece, column).GetType(), nullptr);
                values.Reference(column_of(piece, column));
                duckdb::UnifiedVectorFormat format;
                values.ToUnifiedFormat(piece.size(), format);
                duckdb::ColumnSegment::FilterSelection(chosen, values, format, *filter, **state++,
                                                       piece.size(), count);
            }
        }

        [[nodiscard]] const duckdb::Vector& column_of(const DataChunk& piece, idx_t i) const {
            return piece.data.at(scan_.request_.columns.at(i).GetPrimaryIndex());
        }

        TailPartScan& scan_;
        /// In the order of the request's filters.
        std::vector<duckdb::unique_ptr<duckdb::TableFilterState>> filters_;
        std::int64_t first_ = 0;
        DataChunk rows_;
    };

    ClientContext& context_;
    const TailAt& tail_;
    const RowShape& shape_;
    const PartScanRequest& request_;
    std::atomic<std::int64_t> next_ = 0;
};

}  // namespace

std::unique_ptr<PartScan> PartScan::of(ClientContext& context, StorePart& part,
                                       const PartScanRequest& request) {
    if (part.is_tail()) return std::make_unique<TailPartScan>(context, part, request);
    return std::make_unique<StoredPartScan>(context, part, request);
}

}  // namespace dlog::duck
