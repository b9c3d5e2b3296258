#include "rowstore/store_merge.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "rowstore/replaced_rows.h"
#include "rowstore/row_index.h"
#include "rowstore/store_table.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;

/// Large records are decoded a few at a time.
constexpr std::size_t kChunkBytesMax = std::size_t{1} << 20;

/// Returns the second element of an RDF triple's key. It only orders rows, so a wrong guess is
/// harmless.
std::string_view predicate_in(std::string_view key) {
    constexpr std::string_view kBetween = "\",\"";
    const std::size_t before = key.find(kBetween);
    if (before == std::string_view::npos) return {};
    key.remove_prefix(before + kBetween.size());
    return key.substr(0, key.find(kBetween));
}

/// Appends the first `column_count` columns of `rows`, followed by `ended` if it is given.
void append(StoreTable::Appender& to, DataChunk& rows, idx_t column_count,
            std::span<std::int64_t> ended = {}) {
    DataChunk wanted;
    for (idx_t i = 0; i < column_count; ++i) wanted.data.emplace_back(rows.data[i]);
    if (!ended.empty()) {
        DLOG_ASSERT(ended.size() == rows.size(), ended.size(), rows.size());
        wanted.data.emplace_back(duckdb::LogicalType::BIGINT, duckdb::data_ptr_cast(ended.data()));
    }
    wanted.SetCardinality(rows);
    to.append(wanted);
}

class Merge {
  public:
    Merge(duckdb::ClientContext& context, const StoreState& view, std::int64_t first,
          const std::function<void()>& check)
        : context_(context),
          view_(view),
          first_(first),
          check_(check),
          column_count_(view.place_of(RowPart::kGone)),
          base_(context, view.database, "base"),
          history_(context, view.database, "hist") {}

    std::int64_t run() {
        const std::int64_t removed = view_.base_count > 0 ? remove_replaced() : 0;
        sort_records();
        write_past();
        StoreTable::Appender to(base_);
        decode(rows_, [&](DataChunk& rows) { append(to, rows, column_count_); });
        to.finish();
        return view_.base_count - removed + std::ssize(rows_);
    }

  private:
    /// Row versions to append to `hist`: their source positions, and the offsets that superseded
    /// them.
    struct OldVersions {
        std::vector<std::int64_t> places;
        std::vector<std::int64_t> ended;
    };

    /// Moves the rows of `base` whose keys have newer records to `hist`. Returns their number.
    std::int64_t remove_replaced() {
        std::vector<std::int64_t> replaced;
        OldVersions past;
        const auto known = view_.tail_rows->replaced().find(context_, view_, check_);
        for (const auto& [place, ended] : *known) {
            if (ended >= view_.end) continue;
            replaced.push_back(place);
            if (ended < first_) continue;
            past.places.push_back(place);
            past.ended.push_back(ended);
        }
        std::vector<idx_t> columns(column_count_);
        std::iota(columns.begin(), columns.end(), 0);
        write_history(past,
                      [&](const StoreTable::Use& use) { base_.fetch(past.places, columns, use); });
        base_.remove(replaced);
        return std::ssize(replaced);
    }

    /// Splits the records of `tail` into current rows and superseded versions.
    void sort_records() {
        const bool is_facts = view_.shape->is_facts;
        std::vector<std::pair<std::uint64_t, std::int64_t>> by_predicate;
        for (std::int64_t at = 0; at < view_.tail_count; at += TailRows::kPieceRecords) {
            const std::int64_t end = std::min(view_.tail_count, at + TailRows::kPieceRecords);
            for (const Tail::Version& version : view_.tail->between(at, end)) {
                if (version.is_gone() || version.ended < first_) continue;
                if (version.ended < view_.end) {
                    past_.places.push_back(version.place);
                    past_.ended.push_back(version.ended);
                } else if (is_facts) {
                    by_predicate.emplace_back(hash_of(predicate_in(version.record.key)),
                                              version.place);
                } else {
                    rows_.push_back(version.place);
                }
            }
        }
        // Queries on RDF triples most often filter by predicate. Clustering the rows by predicate
        // lets a scan skip the other columns of non-matching rows.
        std::ranges::sort(by_predicate);
        for (const auto& [hash, place] : by_predicate) rows_.push_back(place);
    }

    void write_past() {
        write_history(past_, [&](const StoreTable::Use& use) { decode(past_.places, use); });
    }

    /// `read` must produce the rows at `past.places`, in that order.
    void write_history(OldVersions& past, const std::function<void(const StoreTable::Use&)>& read) {
        if (past.places.empty()) return;
        std::span<std::int64_t> ended(past.ended);
        StoreTable::Appender to(history_);
        read([&](DataChunk& rows) {
            check_();
            DLOG_ASSERT(rows.size() <= ended.size(), rows.size(), ended.size());
            append(to, rows, column_count_, ended.first(rows.size()));
            ended = ended.subspan(rows.size());
        });
        DLOG_ASSERT(ended.empty(), ended.size());
        to.finish();
    }

    void decode(std::span<const std::int64_t> places, const StoreTable::Use& use) {
        KeyedRows rows(context_, *view_.shape);
        std::size_t bytes = 0;
        for (const std::int64_t& place : places) {
            const contract::Record record = view_.tail->at(place).record;
            rows.add(record);
            bytes += record.value.size();
            if (!rows.is_full() && bytes < kChunkBytesMax && &place != &places.back()) continue;
            bytes = 0;
            check_();
            use(rows.chunk());
            rows.clear();
        }
    }

    duckdb::ClientContext& context_;
    const StoreState& view_;
    const std::int64_t first_;
    const std::function<void()>& check_;
    const idx_t column_count_;  ///< of `base`
    StoreTable base_;
    StoreTable history_;
    // Positions in `tail` of the current rows, and of the superseded versions.
    std::vector<std::int64_t> rows_;
    OldVersions past_;
};

}  // namespace

std::int64_t write_merge(duckdb::ClientContext& context, const StoreState& view, std::int64_t first,
                         const std::function<void()>& check) {
    DLOG_ASSERT(first <= view.end, first, view.end);
    return Merge(context, view, first, check).run();
}

}  // namespace dlog::duck
