#include "search/search_plan.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_materialized_cte.hpp>

#include "duck/types/session_client.h"
#include "duck/types/vector_type.h"
#include "duck/vectors.h"
#include "operators/index_scan.h"
#include "search/index_search.h"
#include "search/search_scan.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalGet;
using duckdb::LogicalOperator;

BoundArguments& search_arguments(duckdb::Expression& call) {
    return call.Cast<duckdb::BoundFunctionExpression>().children;
}

std::optional<SearchIndex> find_text_index(const LogTable& table, duckdb::column_t column,
                                           const TextCall& call) {
    for (SearchIndex& index : search_indexes(table.topic()))
        if (index.is_fulltext() && index.column == table.source(column) &&
            schema::fulltext_analyzer(index.definition) == call.analyzer)
            return std::move(index);
    return {};
}

// ---- The statistics of bm25()

/// Counts over all rows of the table, so a score depends on neither the filters nor the segments.
fulltext::Statistics count_texts(ClientContext& context, LogicalGet& get, duckdb::column_t column,
                                 const TextCall& call) {
    const LogTable& table = *scanned_table(get);
    const auto reader = TableReader::open(context, get, {column});
    auto index = find_text_index(table, column, call);
    // A segment still counts the rows that the transaction has replaced or compaction has removed.
    const auto is_compacted = [](const Piece& cut) { return cut.range.compacted_end > 0; };
    if (is_keyed(table) ? reader->has_changes() : std::ranges::any_of(reader->cuts(), is_compacted))
        index.reset();
    const fulltext::Cancellation cancellation(context.interrupted);
    fulltext::Statistics statistics;
    const auto count = [&](duckdb::DataChunk& rows) {
        const Texts texts(rows.data[0], rows.size());
        for (duckdb::idx_t row = 0; row < rows.size(); ++row)
            if (const auto text = texts.at(row))
                value_or_raise(call.query->count(*text, statistics));
    };
    for (const IndexedSpan& span :
         split_by_segments(context, table, index ? &*index : nullptr, reader->cuts())) {
        if (span.segment)
            statistics += value_or_raise(span.segment->text().statistics(
                *call.query, {span.offsets.first, span.offsets.end, reader->current_test(span)}));
        else
            reader->scan(*span.cut, span.offsets, count);
    }
    reader->read_changes(count);
    return statistics;
}

/// Gives statistics to each call of `bm25` on a table's column. The other calls fail if they run.
class ScoreBinder {
  public:
    explicit ScoreBinder(ClientContext& context) : context_(context) {}

    void bind(LogicalOperator& plan) {
        for_each_expression(plan, [&](BoundPtr& part) {
            if (call_arguments(*part, "bm25") == nullptr) return;
            const auto call = text_call_of(context_, *part);
            if (!call || !call->query || call->statistics != nullptr) return;
            if (operators_.empty()) note_operators(plan);
            const auto [get, column] = origin_of(*search_arguments(*part)[0]);
            if (get == nullptr) return;
            const auto [known, is_new] =
                known_.try_emplace({get, column, call->query_text, call->analyzer});
            if (is_new) known->second = count_texts(context_, *get, column, *call);
            set_statistics(*part, known->second);
        });
    }

  private:
    void note_operators(LogicalOperator& plan) {
        if (plan.type == Operator::LOGICAL_EXECUTE) return;  // completed when it was bound
        for (const duckdb::idx_t table_index : plan.GetTableIndex())
            operators_[table_index] = &plan;
        if (plan.type == Operator::LOGICAL_MATERIALIZED_CTE)
            operators_[plan.Cast<duckdb::LogicalMaterializedCTE>().table_index] = &plan;
        for (const auto& child : plan.children) note_operators(*child);
    }

    LogicalOperator* find_operator(duckdb::idx_t table_index) const {
        const auto found = operators_.find(table_index);
        return found == operators_.end() ? nullptr : found->second;
    }

    std::pair<LogicalGet*, duckdb::column_t> origin_of(const duckdb::Expression& text) const {
        if (text.GetExpressionType() != duckdb::ExpressionType::BOUND_COLUMN_REF) return {};
        const auto [table_index, place] = text.Cast<duckdb::BoundColumnRefExpression>().binding;
        LogicalOperator* const plan = find_operator(table_index);
        switch (plan == nullptr ? Operator::LOGICAL_INVALID : plan->type) {
            case Operator::LOGICAL_GET: {
                auto& get = plan->Cast<LogicalGet>();
                if (scanned_table(get) == nullptr) return {};
                return {&get, scanned_column(get, text).value()};
            }
            case Operator::LOGICAL_PROJECTION:
                return origin_of(*plan->expressions.at(place));
            case Operator::LOGICAL_AGGREGATE_AND_GROUP_BY: {
                const auto& aggregate = plan->Cast<duckdb::LogicalAggregate>();
                if (table_index != aggregate.group_index) return {};
                return origin_of(*aggregate.groups.at(place));
            }
            case Operator::LOGICAL_CTE_REF: {
                auto* const with = find_operator(plan->Cast<duckdb::LogicalCTERef>().cte_index);
                if (with == nullptr || with->type != Operator::LOGICAL_MATERIALIZED_CTE) return {};
                return origin_of(duckdb::BoundColumnRefExpression(
                    text.return_type, with->children[0]->GetColumnBindings().at(place)));
            }
            default:
                return {};
        }
    }

    ClientContext& context_;
    std::map<duckdb::idx_t, LogicalOperator*> operators_;  ///< by table index
    std::map<std::tuple<LogicalGet*, duckdb::column_t, std::string, std::string>,
             fulltext::Statistics>
        known_;
};

// ---- The choice of an index

struct IndexedTextCall {
    TextCall call;
    SearchIndex index;
};

std::optional<IndexedTextCall> indexed_text_call(ClientContext& context, const LogicalGet& get,
                                                 duckdb::Expression& expression) {
    auto call = text_call_of(context, expression);
    if (!call || !call->query) return {};
    const auto column = scanned_column(get, *search_arguments(expression)[0]);
    auto index = column ? find_text_index(*scanned_table(get), *column, *call) : std::nullopt;
    if (!index) return {};
    return IndexedTextCall{*std::move(call), *std::move(index)};
}

duckdb::unique_ptr<LogicalOperator> scan_of_found(const LogicalGet& get, const SearchIndex& index,
                                                  FoundRows rows) {
    if (!rows) return nullptr;
    return make_index_scan(get.table_index, scanned_table(get)->name, index.definition.name,
                           std::move(rows));
}

duckdb::unique_ptr<LogicalOperator> plan_by_score(ClientContext& context, LogicalGet& get,
                                                  const ScanUse& use) {
    const auto score = indexed_text_call(context, get, *use.order->key);
    if (!score || score->call.statistics == nullptr || !use.order->is_descending) return nullptr;
    const auto is_same_query = [&](const ScanUse::Filter& filter) {
        const auto match = indexed_text_call(context, get, *filter.condition);
        return match && match->index.series == score->index.series &&
               match->call.query_text == score->call.query_text;
    };
    const auto best = [&](const IndexedSpan& span, std::size_t count) {
        std::vector<RankedHit> hits;
        for (const fulltext::Hit& hit : value_or_raise(
                 span.segment->text().top(*score->call.query, *score->call.statistics,
                                          {span.offsets.first, span.offsets.end}, count)))
            hits.push_back({-hit.score, span.cut, hit.offset});
        return hits;
    };
    IndexSearch search(context, get, use, score->index);
    if (!search.is_useful()) return nullptr;
    return scan_of_found(
        get, score->index,
        search.find_best({.best = best,
                          .count_min = 64,
                          .is_complete = std::ranges::any_of(use.filters, is_same_query),
                          .loss_of_others = 0}));
}

/// Returns the elements of a constant vector, or none for any other expression.
std::vector<float> constant_vector(ClientContext& context, const duckdb::Expression& expression) {
    duckdb::Value value;
    if (!expression.IsFoldable() ||
        !duckdb::ExpressionExecutor::TryEvaluateScalar(context, expression, value) ||
        value.IsNull())
        return {};
    std::vector<float> elements;
    for (const duckdb::Value& element : duckdb::ListValue::GetChildren(value)) {
        if (element.IsNull()) return {};
        elements.push_back(element.GetValue<float>());
    }
    return elements;
}

duckdb::unique_ptr<LogicalOperator> plan_by_distance(ClientContext& context, LogicalGet& get,
                                                     const ScanUse& use, const SearchIndex& index) {
    // These are in the order of `schema::VectorMetric`.
    constexpr std::array kDistances = {kL2Distance, kNegativeInnerProduct, kCosineDistance,
                                       kL1Distance};
    const auto options = schema::hnsw_options(index.definition);
    if (!options || use.order->is_descending || use.order->has_nulls_first) return nullptr;
    const BoundArguments* const sides =
        call_arguments(*use.order->key, kDistances.at(static_cast<std::size_t>(options->metric)));
    if (sides == nullptr || sides->size() != 2 ||
        use.order->key->return_type != duckdb::LogicalType::DOUBLE)
        return nullptr;
    const std::size_t side = scanned_column(get, *sides->front()) ? 0 : 1;
    const auto column = scanned_column(get, *sides->at(side));
    if (!column || scanned_table(get)->source(*column) != index.column) return nullptr;
    const std::vector<float> query = constant_vector(context, *sides->at(1 - side));
    if (query.empty()) return nullptr;
    // This is how pgvector's manual obtains the exact result, to measure recall.
    contract::Client* const client = client_of(context);
    if (client != nullptr && client->setting("enable_indexscan") == "off") return nullptr;
    const std::size_t ef_search = hnsw_ef_search(context);
    const auto best = [&](const IndexedSpan& span, std::size_t count) {
        const auto is_in_span = [&](std::int64_t offset) {
            return span.offsets.first <= offset && offset < span.offsets.end;
        };
        std::vector<RankedHit> hits;
        for (const hnsw::Hit& hit :
             span.segment->graph().search(query, count, ef_search, is_in_span))
            if (!std::isnan(hit.distance))
                hits.push_back({static_cast<double>(hit.distance), span.cut, hit.offset});
        return hits;
    };
    IndexSearch search(context, get, use, index);
    if (!search.is_useful() || search.filters_leave_few()) return nullptr;
    return scan_of_found(get, index, search.find_best({.best = best, .count_min = ef_search}));
}

duckdb::unique_ptr<LogicalOperator> plan_by_match(ClientContext& context, LogicalGet& get,
                                                  const ScanUse& use, const IndexedTextCall& match,
                                                  BoundPtr& condition) {
    const LogTable& table = *scanned_table(get);
    IndexSearch search(context, get, use, match.index);
    if (!search.is_useful()) return nullptr;
    FoundRows rows;
    if (is_keyed(table)) {
        rows = search.find_matching(*match.call.query);
        if (!rows) return nullptr;
    } else if (use.limit && use.order && use.order->is_descending) {
        const auto column = scanned_column(get, *use.order->key);
        const Source by = column ? table.source(*column) : Source::kRow;
        if (by == Source::kTimestamp || by == Source::kOffset)
            rows = search.find_newest(*match.call.query, table.topic(), by == Source::kTimestamp);
    }
    if (!rows) use_search_scan(get, match.index, match.call);
    // All rows now match, so count(*) needs no text.
    condition = duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(true));
    return scan_of_found(get, match.index, std::move(rows));
}

/// DuckDB's join optimizer names an output that has no alias by printing it, which for a query
/// vector costs as much as the search.
void name_sort_key(std::span<LogicalOperator* const> above, const duckdb::Expression& key) {
    const std::string& name = key.Cast<duckdb::BoundFunctionExpression>().function.name;
    for (LogicalOperator* const plan : above)
        for (const BoundPtr& output : plan->expressions)
            if (!output->HasAlias() && call_arguments(*output, name.c_str()) != nullptr)
                output->SetAlias(name);
}

duckdb::unique_ptr<LogicalOperator> plan_search(ClientContext& context, LogicalGet& get,
                                                std::span<LogicalOperator* const> above) {
    const LogTable* const table = scanned_table(get);
    if (table == nullptr || table->topic()->indexes.empty()) return nullptr;
    const std::vector<SearchIndex> indexes = search_indexes(table->topic());
    const auto has_no_place = [&](const duckdb::ColumnIndex& id) {
        return is_keyed(*table) && table->source(id.GetPrimaryIndex()) == Source::kRow;
    };
    // The plan below an EXECUTE was rewritten when it was bound.
    if (indexes.empty() || std::ranges::any_of(get.GetColumnIds(), has_no_place) ||
        std::ranges::count(above, Operator::LOGICAL_EXECUTE, &LogicalOperator::type) > 0)
        return nullptr;
    const fulltext::Cancellation cancellation(context.interrupted);
    const ScanUse use = find_scan_use(context, get, above);
    if (use.limit && use.order) {
        if (auto rows = plan_by_score(context, get, use)) return rows;
        for (const SearchIndex& index : indexes) {
            if (index.is_fulltext()) continue;
            if (auto rows = plan_by_distance(context, get, use, index)) {
                name_sort_key(above, *use.order->key);
                return rows;
            }
        }
    }
    for (const ScanUse::Filter& filter : use.filters)
        if (const auto match = indexed_text_call(context, get, *filter.condition))
            return plan_by_match(context, get, use, *match, *filter.original);
    return nullptr;
}

}  // namespace

SearchPasses search_passes(std::function<bool(contract::Log&)> is_live) {
    SearchPasses passes;
    passes.prepare = [](ClientContext& context, LogicalOperator& plan) {
        ScoreBinder(context).bind(plan);
    };
    passes.replace_scan = [is_live = std::move(is_live)](ClientContext& context, LogicalGet& get,
                                                         std::span<LogicalOperator* const> above) {
        return is_live(*SessionState::of(context)->log) ? nullptr
                                                        : plan_search(context, get, above);
    };
    return passes;
}

}  // namespace dlog::duck
