/// A ranked search (`find_best`) works as follows, where k is LIMIT plus OFFSET:
///
/// 1. Take the n best hits of all segments, starting with n = k.
/// 2. Read the rows of the new hits as of the snapshot, and apply the statement's filters.
/// 3. Stop if k rows have passed, and no later hit can tie with the last of them or ties do not
///    matter. Otherwise multiply n. Give up if that would cost about as much as a scan.
/// 4. Scan the rows that no segment covers, and keep those that can be among the best k.
///
/// The plan then filters, sorts and limits the rows as usual.
#include "search/index_search.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <numbers>
#include <ranges>
#include <set>
#include <utility>

#include "duck/plan_expressions.h"
#include "tables/keyed_table.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;
using duckdb::DataChunk;
using duckdb::idx_t;

constexpr double kWorstLoss = std::numeric_limits<double>::infinity();
constexpr std::size_t kWideningFactor = 4;
/// A scan reads this many rows in the time that it takes to find and fetch one ranked hit.
constexpr std::size_t kRankedScanFactor = 32;
/// Reading this many rows outside the segments, or this many matches, is always acceptable.
constexpr std::size_t kFewSearchedRows = 1 << 14;
/// A vector search is exact if its filters leave at most this many rows.
constexpr std::size_t kExactRowsMax = 500;

std::int64_t integer_at(DataChunk& rows, idx_t column, idx_t row) {
    duckdb::UnifiedVectorFormat format;
    rows.data[column].ToUnifiedFormat(rows.size(), format);
    return duckdb::UnifiedVectorFormat::GetData<std::int64_t>(format)[format.sel->get_index(row)];
}

}  // namespace

IndexSearch::IndexSearch(duckdb::ClientContext& context, duckdb::LogicalGet& scan,
                         const ScanUse& use, const SearchIndex& index)
    : context_(context), use_(use) {
    const LogTable& table = *scanned_table(scan);
    ScanColumns columns;
    for (const auto& id : scan.GetColumnIds()) {
        if (table.source(id.GetPrimaryIndex()) == index.column) indexed_place_ = columns.size();
        columns.push_back(id.GetPrimaryIndex());
    }
    columns.push_back(hidden_column(Source::kOffset));
    const auto executor_of = [&](const duckdb::Expression& expression) {
        refer_to_chunk(expressions_.emplace_back(expression.Copy()));
        return std::make_unique<duckdb::ExpressionExecutor>(context, *expressions_.back());
    };
    BoundArguments conditions;
    for (const ScanUse::Filter& each : use.filters) {
        conditions.push_back(each.condition->Copy());
        if (use.limit) filters_.push_back(executor_of(*each.condition));
    }
    if (use.limit && use.order) {
        key_ = executor_of(*use.order->key);
        keys_.Initialize(context, {use.order->key->return_type});
    }
    reader_ = TableReader::open(context, scan, columns, std::move(conditions));
    spans_ = split_by_segments(context, table, &index, reader_->cuts());
    for (const auto& [cut, offsets, segment] : spans_)
        (segment ? indexed_count_ : unindexed_count_) +=
            static_cast<std::size_t>(offsets.within({cut->range.first, cut->range.end}).size());
    auto types = reader_->types();
    types.pop_back();
    found_ = duckdb::make_uniq<duckdb::ColumnDataCollection>(context, std::move(types));
}

bool IndexSearch::is_useful() const {
    return unindexed_count_ <= indexed_count_ + kFewSearchedRows;
}

void IndexSearch::filter(DataChunk& rows) {
    try {
        for (const auto& each : filters_) {
            if (rows.size() == 0) return;
            duckdb::SelectionVector passed(rows.size());
            const idx_t count = each->SelectExpression(rows, passed);
            if (count < rows.size()) rows.Slice(passed, count);
        }
        if (rows.size() == 0) return;
        keys_.Reset();
        key_->Execute(rows, keys_);
        keys_.Flatten();
    } catch (const duckdb::Exception&) {
        if (context_.IsInterrupted()) throw;
        has_failed_ = true;
        rows.SetCardinality(0);
    }
}

void IndexSearch::add(DataChunk& rows, const std::function<bool(idx_t)>& is_wanted) {
    duckdb::SelectionVector chosen(STANDARD_VECTOR_SIZE);
    idx_t count = 0;
    for (idx_t row = 0; row < rows.size(); ++row)
        if (!is_wanted || is_wanted(row)) chosen.set_index(count++, row);
    if (count == 0) return;
    DataChunk kept;
    for (idx_t i = 0; i < found_->ColumnCount(); ++i)
        kept.data.emplace_back(rows.data[i], chosen, count);
    kept.SetCardinality(count);
    found_->Append(kept);
}

FoundRows IndexSearch::find_matching(const fulltext::Query& query) {
    std::map<const Piece*, std::vector<std::int64_t>> hits;
    std::size_t count = 0;
    for (const IndexedSpan& span : spans_) {
        if (!span.segment) continue;
        const auto more = find_matches(span, query);
        count += more.size();
        // A scan with an unordered LIMIT ends early if matches are frequent.
        const bool ends_early = use_.limit && !use_.order && count > kFewSearchedRows;
        if (ends_early || count > kFewSearchedRows + indexed_count_ / 2) return nullptr;
        hits[span.cut].insert(hits[span.cut].end(), more.begin(), more.end());
    }
    for (auto& [cut, offsets] : hits)
        reader_->fetch(*cut, std::move(offsets), [&](DataChunk& rows) { add(rows); });
    const auto add_matching = [&](DataChunk& rows) {
        keep_matches(rows, indexed_place_, query);
        add(rows);
    };
    for (const IndexedSpan& span : spans_)
        if (!span.segment) reader_->scan(*span.cut, span.offsets, add_matching);
    reader_->read_changes(add_matching);
    return std::move(found_);
}

// ---- ORDER BY a score or a distance

std::size_t IndexSearch::count_passing(std::size_t first, std::size_t end) {
    // Multiples of the golden ratio spread evenly at any sample size, and have no period.
    std::set<std::int64_t> places;
    for (std::size_t i = first; i < end; ++i) {
        const double fraction = std::fmod(static_cast<double>(i + 1) * std::numbers::phi, 1);
        places.insert(static_cast<std::int64_t>(fraction * static_cast<double>(indexed_count_)));
    }
    std::size_t count = 0;
    std::int64_t before = 0;
    auto place = places.begin();
    for (const auto& [cut, all, segment] : spans_) {
        if (!segment) continue;
        const OffsetSpan span = all.within({cut->range.first, cut->range.end});
        std::vector<std::int64_t> offsets;
        for (; place != places.end() && *place < before + span.size(); ++place)
            offsets.push_back(span.first + *place - before);
        before += span.size();
        if (offsets.empty()) continue;
        reader_->fetch(*cut, std::move(offsets), [&](DataChunk& rows) {
            filter(rows);
            count += rows.size();
        });
    }
    return count;
}

bool IndexSearch::filters_leave_few() {
    if (filters_.empty()) return false;
    if (indexed_count_ <= kExactRowsMax) return true;
    // The hits cannot serve as the sample, because the few rows may all be near the query.
    std::size_t passed = 0;
    for (std::size_t done = 0, size = 8;; done = std::exchange(size, 2 * size)) {
        passed += count_passing(done, size);
        const double expected_of_few =
            static_cast<double>(size * kExactRowsMax) / static_cast<double>(indexed_count_);
        // The count is a Poisson variable, which passes this bound by chance in under 1% of cases.
        if (static_cast<double>(passed) >= 2 * expected_of_few + 3) return false;
        if (expected_of_few >= 4 || has_failed_) return true;
    }
}

std::vector<RankedHit> IndexSearch::best_hits(const SearchRanking& ranking,
                                              std::size_t count) const {
    std::vector<RankedHit> hits;
    for (const IndexedSpan& span : spans_) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        if (!span.segment) continue;
        const auto more = ranking.best(span, count);
        hits.insert(hits.end(), more.begin(), more.end());
        std::ranges::sort(hits, std::less());
        hits.resize(std::min(hits.size(), count));
    }
    return hits;
}

double IndexSearch::loss_at(idx_t row) const {
    if (duckdb::FlatVector::IsNull(keys_.data[0], row)) return kWorstLoss;
    const double key = duckdb::FlatVector::GetData<double>(keys_.data[0])[row];
    return std::isnan(key) ? kWorstLoss : use_.order->is_descending ? -key : key;
}

void IndexSearch::add_unindexed(double worst) {
    const auto add_good = [&](DataChunk& rows) {
        filter(rows);
        add(rows, [&](idx_t row) { return loss_at(row) <= worst; });
    };
    for (const IndexedSpan& span : spans_)
        if (!span.segment) reader_->scan(*span.cut, span.offsets, add_good);
    reader_->read_changes(add_good);
}

FoundRows IndexSearch::find_best(const SearchRanking& ranking) {
    const std::size_t limit = use_.limit.value();
    const bool needs_ties = use_.order->needs_ties;
    const std::size_t count_max =
        kWideningFactor * (limit + 8) + indexed_count_ / kRankedScanFactor;
    std::set<std::pair<const Piece*, std::int64_t>> fetched;
    std::set<std::pair<const Piece*, std::int64_t>> passed;
    double worst = -kWorstLoss;
    const auto add_passing = [&](const Piece* cut, DataChunk& rows) {
        filter(rows);
        for (idx_t row = 0; row < rows.size(); ++row) {
            passed.emplace(cut, integer_at(rows, found_->ColumnCount(), row));
            worst = std::max(worst, loss_at(row));
        }
        add(rows);
    };
    std::vector<RankedHit> hits;
    std::size_t searched = 0;
    for (std::size_t count = limit + (needs_ties ? 1 : 0);; count *= kWideningFactor) {
        if (count > count_max) return nullptr;
        if (count > searched)
            hits = best_hits(ranking, searched = std::max(count, ranking.count_min));
        const auto taken = std::span(hits).first(std::min(count, hits.size()));
        std::map<const Piece*, std::vector<std::int64_t>> fresh;
        for (const RankedHit& hit : taken)
            if (fetched.emplace(hit.cut, hit.offset).second) fresh[hit.cut].push_back(hit.offset);
        for (auto& [cut, offsets] : fresh) {
            std::ranges::sort(offsets);
            reader_->fetch(*cut, std::move(offsets), std::bind_front(add_passing, cut));
        }
        if (has_failed_) return nullptr;
        std::size_t passed_count = 0;
        const auto last = std::ranges::find_if(taken, [&](const RankedHit& hit) {
            return passed.contains({hit.cut, hit.offset}) && ++passed_count == limit;
        });
        const bool is_exhausted = taken.size() < count;
        if (is_exhausted && ranking.is_complete) {
            if (last == taken.end()) worst = kWorstLoss;
            break;
        }
        if (last != taken.end() && (ranking.is_complete || last->loss < ranking.loss_of_others) &&
            (!needs_ties || is_exhausted || taken.back().loss > last->loss))
            break;
        if (is_exhausted) return nullptr;
    }
    add_unindexed(worst);
    return has_failed_ ? nullptr : std::move(found_);
}

// ---- ORDER BY _timestamp DESC or _offset DESC

std::int64_t IndexSearch::read_matches(const IndexedSpan& span, OffsetSpan offsets,
                                       const fulltext::Query& query, std::size_t hits_max,
                                       const TableReader::Use& use) {
    const auto use_passing = [&](DataChunk& rows) {
        filter(rows);
        use(rows);
    };
    if (!span.segment) {
        reader_->scan(*span.cut, offsets, use_passing);
        return offsets.first;
    }
    auto hits = find_matches({span.cut, offsets, span.segment}, query);
    if (hits.size() > hits_max) {
        hits.erase(hits.begin(), hits.end() - static_cast<std::ptrdiff_t>(hits_max));
        offsets.first = hits.front();
    }
    reader_->fetch(*span.cut, std::move(hits), use_passing);
    return offsets.first;
}

FoundRows IndexSearch::find_newest(const fulltext::Query& query, const contract::TopicPtr& topic,
                                   bool is_by_timestamp) {
    const std::size_t limit = use_.limit.value();
    // Each partition is read backwards, in growing steps, until enough of its rows have passed.
    std::vector<std::int64_t> keys;
    const auto add_all = [&](DataChunk& rows) {
        for (idx_t row = 0; row < rows.size(); ++row) keys.push_back(integer_at(keys_, 0, row));
        add(rows);
    };
    const Piece* cut = nullptr;
    std::size_t enough = 0;
    std::size_t step = 0;
    for (IndexedSpan& span : spans_ | std::views::reverse) {
        if (std::exchange(cut, span.cut) != span.cut) enough = keys.size() + (step = limit);
        while (keys.size() < enough && !span.offsets.is_empty() && !has_failed_) {
            const auto depth = static_cast<std::int64_t>(step) * (span.segment ? 1024 : 16);
            const auto last = span.offsets.within({span.offsets.end - depth, span.offsets.end});
            span.offsets.end = read_matches(span, last, query, step, add_all);
            step = std::min(2 * step, std::max(limit, kFewSearchedRows));
        }
    }
    if (has_failed_) return nullptr;
    if (!is_by_timestamp || keys.size() < limit) return std::move(found_);
    // Producers set the timestamps, so an earlier record may still be among the newest.
    const auto kth = keys.begin() + static_cast<std::ptrdiff_t>(limit - 1);
    std::ranges::nth_element(keys, kth, std::greater());
    std::vector<std::int64_t> firsts(static_cast<std::size_t>(topic->partition_count));
    if (*kth > 0) firsts = LogTransaction::of(context_).first_at(topic, milliseconds_before(*kth));
    const auto add_newer = [&](DataChunk& rows) {
        add(rows, [&](idx_t row) {
            const std::int64_t key = integer_at(keys_, 0, row);
            return key > *kth || (key == *kth && use_.order->needs_ties);
        });
    };
    for (const IndexedSpan& span : spans_) {
        const std::int64_t first = firsts.at(static_cast<std::size_t>(span.cut->partition));
        const OffsetSpan rest = span.offsets.within({first, span.offsets.end});
        if (!rest.is_empty()) read_matches(span, rest, query, SIZE_MAX, add_newer);
    }
    return has_failed_ ? nullptr : std::move(found_);
}

}  // namespace dlog::duck
