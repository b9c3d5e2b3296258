#include "session/streamsession/record_guards.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_conjunction_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/operator/logical_any_join.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>
#include <duckdb/planner/planner_extension.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "tables/keyed_table.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace guards {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::ColumnBinding;
using duckdb::DataChunk;
using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::idx_t;
using duckdb::LogicalOperator;
using duckdb::LogicalType;
using Bindings = duckdb::vector<ColumnBinding>;
using Plan = duckdb::unique_ptr<LogicalOperator>;

constexpr const char* kStateName = "dlog_record_guards";
/// A marker is `hash(kMarker, rank, topic, _partition, _offset) IS NOT NULL`. It uses a function of
/// the catalog, because DuckDB copies plans by serializing them.
constexpr const char* kMarker = "dlog source record";
/// The failed records of a refresh are held in memory.
constexpr std::size_t kFailedMax = 1'000'000;
/// A failed chunk is evaluated in slices of this size, and a failed slice row by row.
constexpr idx_t kSliceRows = 32;

/// The columns that identify a row's record in one scan.
struct Origin {
    /// Of the records that an operation reads, the one with the lowest rank is at fault: that of
    /// the first log.
    std::int64_t rank = 0;
    std::string topic;
    ColumnBinding partition;
    ColumnBinding offset;
};
using Origins = std::vector<Origin>;

/// The ranks of the scans from whose records a value is computed.
using Lineage = std::set<std::int64_t>;
/// The rank of a value for which no skippable record is responsible, such as an aggregate.
constexpr std::int64_t kNoRecord = 0;

BoundPtr partition_column(ColumnBinding binding) {
    return duckdb::make_uniq<BoundColumnRefExpression>(LogicalType::INTEGER, binding);
}
BoundPtr offset_column(ColumnBinding binding) {
    return duckdb::make_uniq<BoundColumnRefExpression>(LogicalType::BIGINT, binding);
}

duckdb::LogicalFilter& add_filter_above(Plan& plan) {
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>();
    filter->children.push_back(std::move(plan));
    plan = std::move(filter);
    return plan->Cast<duckdb::LogicalFilter>();
}

// ---- Step 1: markers

ColumnBinding read_column(duckdb::LogicalGet& get, const LogTable& table, Source source) {
    const auto& ids = get.GetColumnIds();
    for (idx_t i = 0; i < ids.size(); ++i)
        if (table.source(ids[i].GetPrimaryIndex()) == source) return {get.table_index, i};
    const auto own = std::ranges::find(table.sources(), source);
    get.AddColumnId(own == table.sources().end()
                        ? hidden_column(source)
                        : static_cast<duckdb::column_t>(own - table.sources().begin()));
    return {get.table_index, ids.size() - 1};
}

void mark_scans(duckdb::ClientContext& context, const RecordGuards& owner, Plan& plan,
                std::int64_t& count) {
    for (Plan& child : plan->children) mark_scans(context, owner, child, count);
    if (plan->type != Operator::LOGICAL_GET) return;
    auto& get = plan->Cast<duckdb::LogicalGet>();
    const bool is_keyed_scan = get.function.name == kKeyedScanName;
    if (!is_keyed_scan && get.function.name != kScanName) return;
    const LogTable& table = is_keyed_scan ? get.bind_data->Cast<KeyedScanData>().table
                                          : get.bind_data->Cast<ScanData>().table;
    if (is_keyed_scan) {
        // LIMIT ALL keeps the query's filters out of the row store, which has superseded rows too.
        Plan barrier = duckdb::make_uniq<duckdb::LogicalLimit>(duckdb::BoundLimitNode(),
                                                               duckdb::BoundLimitNode());
        barrier->children.push_back(std::move(plan));
        plan = std::move(barrier);
    }
    const contract::TopicPtr topic = owner.log().source_of(table.topic());
    if (!owner.may_skip(topic->name)) return;
    const std::int64_t rank = ++count + (topic->is_keyed() ? INT32_MAX : 0);
    BoundArguments arguments;
    for (const duckdb::Value& value :
         {duckdb::Value(kMarker), duckdb::Value::BIGINT(rank), duckdb::Value(topic->name)})
        arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(value));
    arguments.push_back(partition_column(read_column(get, table, Source::kPartition)));
    arguments.push_back(offset_column(read_column(get, table, Source::kOffset)));
    auto marker = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
        duckdb::ExpressionType::OPERATOR_IS_NOT_NULL, LogicalType::BOOLEAN);
    marker->children.push_back(bind_function(context, "hash", std::move(arguments)));
    add_filter_above(plan).expressions.push_back(std::move(marker));
}

bool is_barrier(const LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_LIMIT) return false;
    const auto& limit = plan.Cast<duckdb::LogicalLimit>();
    return limit.limit_val.Type() == duckdb::LimitNodeType::UNSET &&
           limit.offset_val.Type() == duckdb::LimitNodeType::UNSET;
}

/// Checks every part, because a query can contain such an expression too.
std::optional<Origin> parse_marker(Expression& condition) {
    if (condition.GetExpressionType() != duckdb::ExpressionType::OPERATOR_IS_NOT_NULL) return {};
    const BoundArguments* const arguments =
        call_arguments(*condition.Cast<duckdb::BoundOperatorExpression>().children[0], "hash");
    const std::array types = {LogicalType::VARCHAR, LogicalType::BIGINT, LogicalType::VARCHAR,
                              LogicalType::INTEGER, LogicalType::BIGINT};
    if (arguments == nullptr || arguments->size() != types.size()) return {};
    for (std::size_t i = 0; i < types.size(); ++i) {
        const auto kind =
            i < 3 ? ExpressionClass::BOUND_CONSTANT : ExpressionClass::BOUND_COLUMN_REF;
        const Expression& argument = *(*arguments)[i];
        if (argument.GetExpressionClass() != kind || argument.return_type != types[i]) return {};
    }
    const auto value = [&](std::size_t i) -> const duckdb::Value& {
        return (*arguments)[i]->Cast<duckdb::BoundConstantExpression>().value;
    };
    if (value(0).ToString() != kMarker || value(1).IsNull()) return {};
    return Origin{.rank = value(1).GetValue<std::int64_t>(),
                  .topic = value(2).ToString(),
                  .partition = (*arguments)[3]->Cast<BoundColumnRefExpression>().binding,
                  .offset = (*arguments)[4]->Cast<BoundColumnRefExpression>().binding};
}

// ---- Steps 3 and 4: the guard function

enum class GuardKind : std::uint8_t {
    kCondition,  ///< passes the rows for which its one expression is true
    kValues,     ///< passes the rows for which its expressions can be evaluated
    kResult,     ///< passes the rows that the `ResultCheck` accepts
    kOmission,   ///< passes the rows of the records that step 5 does not omit
};

/// The function's arguments are the columns that `expressions` read, and then a partition and an
/// offset for each of `origins`, which are in order of rank.
struct Guard {
    RecordGuards& owner;
    GuardKind kind;
    BoundArguments expressions;
    Origins origins;
    bool has_counted = false;  ///< whether the rows come from a window function or LIMIT
    duckdb::vector<LogicalType> column_types = {};
    std::vector<Lineage> lineages = {};
};

struct GuardData : duckdb::FunctionData {
    explicit GuardData(std::shared_ptr<const Guard> of) : guard(std::move(of)) {}
    std::shared_ptr<const Guard> guard;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<GuardData>(guard);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return guard == other.Cast<GuardData>().guard;
    }
};

/// Evaluates a guard for one chunk.
class Evaluation {
  public:
    Evaluation(duckdb::ClientContext& context, const Guard& guard, DataChunk& rows, bool* passes)
        : context_(context), guard_(guard), rows_(rows), passes_(passes), executor_(context) {
        for (const BoundPtr& expression : guard.expressions) executor_.AddExpression(*expression);
    }

    void search(idx_t first, idx_t count) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        std::fill_n(passes_ + first, count, false);
        try {
            return evaluate(first, count);
        } catch (const std::exception& thrown) {
            std::string state = error_from(duckdb::ErrorData(thrown), {}).sqlstate;
            if (!is_data_error(state)) throw;
            if (count == 1 && !blame(first, thrown.what(), std::move(state))) throw;
        }
        if (count == 1) return;
        // An exception costs as much as dozens of rows, so halving the range would be slower.
        const idx_t step = count > kSliceRows ? kSliceRows : 1;
        for (idx_t done = 0; done < count; done += step)
            search(first + done, std::min(step, count - done));
    }

  private:
    void evaluate(idx_t first, idx_t count) {
        if (guard_.kind == GuardKind::kOmission) {
            for (idx_t row = first; row < first + count; ++row)
                passes_[row] = !guard_.owner.omitted().contains(record_at(row, 0).value());
            return;
        }
        part_.Destroy();
        part_.InitializeEmpty(guard_.column_types);
        const duckdb::SelectionVector range(first, count);
        for (idx_t i = 0; i < part_.ColumnCount(); ++i)
            part_.data[i].Slice(rows_.data[i], range, count);
        part_.SetCardinality(count);
        part_.Flatten();
        current_ = 0;
        if (guard_.kind == GuardKind::kCondition) {
            duckdb::SelectionVector chosen(count);
            const idx_t chosen_count = executor_.SelectExpression(part_, chosen);
            for (idx_t i = 0; i < chosen_count; ++i) passes_[first + chosen.get_index(i)] = true;
            return;
        }
        if (guard_.kind == GuardKind::kResult) guard_.owner.check().run(part_);
        executor_.SetChunk(part_);
        for (; guard_.kind == GuardKind::kValues && current_ < guard_.expressions.size();
             ++current_) {
            duckdb::Vector values(guard_.expressions[current_]->return_type);
            executor_.ExecuteExpression(current_, values);
        }
        std::fill_n(passes_ + first, count, true);
    }

    /// Returns the innermost part of the expression that fails for `part_` with this message.
    const Expression& cause_in(const Expression& failed, std::string_view message) {
        const Expression* cause = &failed;
        duckdb::ExpressionIterator::EnumerateChildren(failed, [&](const Expression& part) {
            const ExpressionClass kind = part.GetExpressionClass();
            // The cause of `CASE WHEN x < 0 THEN error('...') END` is its condition.
            if (cause != &failed || kind == ExpressionClass::BOUND_REF ||
                kind == ExpressionClass::BOUND_CONSTANT || (part.IsScalar() && part.IsVolatile()))
                return;
            try {
                duckdb::Vector values(part.return_type);
                duckdb::ExpressionExecutor(context_, part).ExecuteExpression(part_, values);
            } catch (const std::exception& thrown) {
                if (message == thrown.what()) cause = &cause_in(part, message);
            }
        });
        return *cause;
    }

    /// Returns nullopt if an outer join has added the row without a record of that origin.
    std::optional<SourceRecord> record_at(idx_t row, std::size_t origin) const {
        const idx_t column = guard_.column_types.size() + 2 * origin;
        const duckdb::Value offset = rows_.GetValue(column + 1, row);
        if (offset.IsNull()) return std::nullopt;
        return SourceRecord{.topic = guard_.origins[origin].topic,
                            .partition = rows_.GetValue(column, row).GetValue<std::int32_t>(),
                            .offset = offset.GetValue<std::int64_t>()};
    }

    /// Step 4. Returns false if no record is at fault.
    bool blame(idx_t row, std::string_view message, std::string state) {
        Lineage read;
        if (guard_.kind != GuardKind::kResult) {
            const Expression& cause = cause_in(*guard_.expressions[current_], message);
            duckdb::ExpressionIterator::VisitExpression<duckdb::BoundReferenceExpression>(
                cause, [&](const duckdb::BoundReferenceExpression& column) {
                    read.merge(Lineage(guard_.lineages[column.index]));
                });
            if (cause.IsScalar() || read.contains(kNoRecord)) return false;
        }
        for (const bool is_read : {true, false}) {
            for (std::size_t i = 0; i < guard_.origins.size(); ++i) {
                auto record = record_at(row, i);
                if (!record || read.contains(guard_.origins[i].rank) != is_read) continue;
                guard_.owner.note(*std::move(record), std::move(state), guard_.has_counted);
                return true;
            }
        }
        return false;
    }

    duckdb::ClientContext& context_;
    const Guard& guard_;
    DataChunk& rows_;
    bool* const passes_;
    duckdb::ExpressionExecutor executor_;
    /// The rows and the expression that were evaluated last.
    DataChunk part_;
    idx_t current_ = 0;
};

void run_guard(DataChunk& rows, duckdb::ExpressionState& state, duckdb::Vector& result) {
    const auto& call = state.expr.Cast<duckdb::BoundFunctionExpression>();
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    Evaluation(state.GetContext(), *call.bind_info->Cast<GuardData>().guard, rows,
               duckdb::FlatVector::GetData<bool>(result))
        .search(0, rows.size());
}

/// Moves the expression's columns to `columns`, and refers to them by position.
void extract_columns(BoundPtr& expression, BoundArguments& columns) {
    if (expression->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF)
        return duckdb::ExpressionIterator::EnumerateChildren(
            *expression, [&](BoundPtr& child) { extract_columns(child, columns); });
    const LogicalType type = expression->return_type;
    columns.push_back(std::move(expression));
    expression = duckdb::make_uniq<duckdb::BoundReferenceExpression>(type, columns.size() - 1);
}

// ---- Step 2: placing the guards

class Placement {
  public:
    explicit Placement(RecordGuards& owner) : owner_(owner) {}

    void guard_query(Plan& plan) {
        plan->ResolveOperatorTypes();
        const Bindings columns = plan->GetColumnBindings();
        const auto types = plan->types;
        const Origins origins = visit(plan);
        if (owner_.check().run && types == owner_.check().types && !origins.empty()) {
            BoundArguments row;
            for (idx_t i = 0; i < columns.size(); ++i)
                row.push_back(duckdb::make_uniq<BoundColumnRefExpression>(types[i], columns[i]));
            add_filter_above(plan).expressions.push_back(
                make_guard(GuardKind::kResult, std::move(row), origins));
        }
        restore_columns(plan, columns);
    }

  private:
    /// Guards the plan. Its result may gain columns, which are those of the returned origins.
    Origins visit(Plan& plan) {
        if (is_barrier(*plan)) {
            plan = std::move(plan->children[0]);
            return visit(plan);
        }
        std::vector<Bindings> before;
        std::vector<Origins> below;
        bool has_counted = false;
        for (Plan& child : plan->children) {
            before.push_back(child->GetColumnBindings());
            below.push_back(visit(child));
            has_counted |= has_counted_;
        }
        has_counted_ = has_counted;
        trace_columns(*plan);
        Origins origins = guard_operator(plan, before, below);
        has_counted_ |= plan->type == Operator::LOGICAL_WINDOW ||
                        plan->type == Operator::LOGICAL_LIMIT ||
                        plan->type == Operator::LOGICAL_TOP_N;
        return origins;
    }

    /// Notes the lineage of the columns that the operator computes. Those of a lateral function
    /// have none, so the row's first record is at fault.
    void trace_columns(LogicalOperator& plan) {
        const Bindings columns = plan.GetColumnBindings();
        const bool is_lateral = plan.type == Operator::LOGICAL_DELIM_GET ||
                                (plan.type == Operator::LOGICAL_GET && !plan.children.empty());
        const auto own_tables = is_lateral ? duckdb::vector<idx_t>() : plan.GetTableIndex();
        const bool is_row_wise =
            plan.type == Operator::LOGICAL_PROJECTION || plan.type == Operator::LOGICAL_UNNEST;
        for (const ColumnBinding column : columns) {
            if (plan.type != Operator::LOGICAL_DISTINCT &&
                std::ranges::count(own_tables, column.table_index) == 0)
                continue;
            Lineage lineage = {kNoRecord};
            if (is_row_wise) lineage = lineage_of(*plan.expressions[column.column_index]);
            lineages_[column] = std::move(lineage);
        }
    }

    Lineage lineage_of(const Expression& expression) {
        Lineage all;
        duckdb::ExpressionIterator::VisitExpression<BoundColumnRefExpression>(
            expression, [&](const BoundColumnRefExpression& column) {
                all.merge(Lineage(lineages_[column.binding]));
            });
        return all;
    }

    Origins guard_operator(Plan& plan, const std::vector<Bindings>& before,
                           const std::vector<Origins>& below) {
        switch (plan->type) {
            case Operator::LOGICAL_FILTER:
                return guard_filter(plan->Cast<duckdb::LogicalFilter>(), before[0], below[0]);
            case Operator::LOGICAL_PROJECTION:
                return guard_projection(plan->Cast<duckdb::LogicalProjection>(), below[0]);
            case Operator::LOGICAL_AGGREGATE_AND_GROUP_BY:
                guard_aggregate(plan->Cast<duckdb::LogicalAggregate>(), below[0]);
                return {};
            case Operator::LOGICAL_WINDOW:
            case Operator::LOGICAL_UNNEST:
                guard_values(plan->children[0], arguments_of(plan->expressions), below[0]);
                return below[0];
            case Operator::LOGICAL_ORDER_BY:
                pass_on(plan->Cast<duckdb::LogicalOrder>().projection_map, before[0],
                        *plan->children[0], below[0]);
                return below[0];
            case Operator::LOGICAL_LIMIT:
            case Operator::LOGICAL_TOP_N:
                return below[0];
            case Operator::LOGICAL_CROSS_PRODUCT:
                return both(below);
            case Operator::LOGICAL_ANY_JOIN:
            case Operator::LOGICAL_COMPARISON_JOIN:
            case Operator::LOGICAL_DELIM_JOIN:
                return guard_join(static_cast<duckdb::LogicalJoin&>(*plan), before, below);
            default:
                for (std::size_t i = 0; i < before.size(); ++i)
                    restore_columns(plan->children[i], before[i]);
                return {};
        }
    }

    Origins guard_filter(duckdb::LogicalFilter& filter, const Bindings& before, Origins origins) {
        auto all = duckdb::make_uniq<duckdb::BoundConjunctionExpression>(
            duckdb::ExpressionType::CONJUNCTION_AND);
        for (BoundPtr& condition : std::exchange(filter.expressions, {})) {
            const std::optional<Origin> origin = parse_marker(*condition);
            if (!origin) {
                all->children.push_back(std::move(condition));
                continue;
            }
            origins.push_back(*origin);
            for (const ColumnBinding column : before)
                if (column.table_index == origin->offset.table_index)
                    lineages_[column] = {origin->rank};
            if (!owner_.omitted().empty())
                add_filter_above(filter.children[0])
                    .expressions.push_back(make_guard(GuardKind::kOmission, {}, {*origin}));
        }
        if (all->children.size() == 1)
            filter.expressions = std::move(all->children);
        else if (!all->children.empty())
            filter.expressions.push_back(std::move(all));
        for (BoundPtr& condition : filter.expressions) guard_condition(condition, origins);
        pass_on(filter.projection_map, before, *filter.children[0], origins);
        return origins;
    }

    Origins guard_projection(duckdb::LogicalProjection& projection, Origins origins) {
        BoundArguments& columns = projection.expressions;
        BoundArguments values;
        for (const BoundPtr& column : columns) values.push_back(column->Copy());
        guard_values(projection.children[0], std::move(values), origins);
        for (Origin& origin : origins) {
            columns.push_back(partition_column(origin.partition));
            origin.partition = {projection.table_index, columns.size() - 1};
            columns.push_back(offset_column(origin.offset));
            origin.offset = {projection.table_index, columns.size() - 1};
        }
        return origins;
    }

    void guard_aggregate(duckdb::LogicalAggregate& aggregate, const Origins& origins) {
        // DuckDB evaluates the arguments even of rows that FILTER excludes. Such a row is not bad.
        for (BoundPtr& expression : aggregate.expressions) {
            auto& call = expression->Cast<duckdb::BoundAggregateExpression>();
            for (BoundPtr& argument : call.children) {
                if (!call.filter || !can_fail(*argument)) continue;
                auto null = duckdb::make_uniq<duckdb::BoundConstantExpression>(
                    duckdb::Value(argument->return_type));
                argument = duckdb::make_uniq<duckdb::BoundCaseExpression>(
                    call.filter->Copy(), std::move(argument), std::move(null));
            }
        }
        BoundArguments values = arguments_of(aggregate.expressions);
        for (const BoundPtr& group : aggregate.groups) values.push_back(group->Copy());
        guard_values(aggregate.children[0], std::move(values), origins);
    }

    Origins guard_join(duckdb::LogicalJoin& join, const std::vector<Bindings>& before,
                       const std::vector<Origins>& below) {
        pass_on(join.left_projection_map, before[0], *join.children[0], below[0]);
        pass_on(join.right_projection_map, before[1], *join.children[1], below[1]);
        // A semi join, for example, returns the columns of only one side.
        const Bindings columns = join.GetColumnBindings();
        Origins origins = both(below);
        std::erase_if(origins, [&](const Origin& origin) {
            return std::ranges::count(columns, origin.offset) == 0;
        });
        if (join.type == Operator::LOGICAL_ANY_JOIN) {
            guard_condition(join.Cast<duckdb::LogicalAnyJoin>().condition, both(below));
            return origins;
        }
        auto& comparison = join.Cast<duckdb::LogicalComparisonJoin>();
        if (comparison.predicate) guard_condition(comparison.predicate, origins);
        for (const std::size_t side : {0U, 1U}) {
            BoundArguments keys;
            for (const duckdb::JoinCondition& condition : comparison.conditions)
                keys.push_back((side == 0 ? condition.left : condition.right)->Copy());
            guard_values(join.children[side], std::move(keys), below[side]);
        }
        return origins;
    }

    /// An expression without columns fails for every record, so it is the query's fault.
    static bool can_fail(const Expression& expression) {
        return expression.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF &&
               !expression.IsScalar();
    }

    void guard_condition(BoundPtr& condition, const Origins& origins) {
        if (origins.empty() || !can_fail(*condition)) return;
        BoundArguments one;
        one.push_back(std::move(condition));
        condition = make_guard(GuardKind::kCondition, std::move(one), origins);
    }

    void guard_values(Plan& input, BoundArguments values, const Origins& origins) {
        std::erase_if(values, [](const BoundPtr& value) { return !can_fail(*value); });
        if (origins.empty() || values.empty()) return;
        add_filter_above(input).expressions.push_back(
            make_guard(GuardKind::kValues, std::move(values), origins));
    }

    BoundPtr make_guard(GuardKind kind, BoundArguments expressions, Origins origins) {
        BoundArguments arguments;
        for (BoundPtr& expression : expressions) extract_columns(expression, arguments);
        std::ranges::sort(origins, {}, &Origin::rank);
        Guard guard{.owner = owner_,
                    .kind = kind,
                    .expressions = std::move(expressions),
                    .origins = origins,
                    .has_counted = has_counted_};
        for (const BoundPtr& column : arguments) {
            guard.column_types.push_back(column->return_type);
            guard.lineages.push_back(lineage_of(*column));
        }
        for (const Origin& origin : origins) {
            arguments.push_back(partition_column(origin.partition));
            arguments.push_back(offset_column(origin.offset));
        }
        duckdb::ScalarFunction function("dlog_guard", {}, LogicalType::BOOLEAN, run_guard);
        function.SetVolatile();
        function.SetFallible();
        function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        return duckdb::make_uniq<duckdb::BoundFunctionExpression>(
            LogicalType::BOOLEAN, std::move(function), std::move(arguments),
            duckdb::make_uniq<GuardData>(std::make_shared<const Guard>(std::move(guard))));
    }

    static BoundArguments arguments_of(const BoundArguments& calls) {
        BoundArguments arguments;
        for (const BoundPtr& call : calls)
            duckdb::ExpressionIterator::EnumerateChildren(
                std::as_const(*call),
                [&](const Expression& argument) { arguments.push_back(argument.Copy()); });
        return arguments;
    }

    static Origins both(const std::vector<Origins>& sides) {
        Origins all = sides[0];
        all.insert(all.end(), sides[1].begin(), sides[1].end());
        return all;
    }

    static idx_t position_in(const Bindings& columns, ColumnBinding column) {
        const auto found = std::ranges::find(columns, column);
        DLOG_ASSERT(found != columns.end(), column.table_index, column.column_index);
        return static_cast<idx_t>(found - columns.begin());
    }

    /// Updates an operator's map of the columns that it takes from `input`, which had the columns
    /// `before`, and adds those of the origins. An empty map takes all columns.
    static void pass_on(duckdb::vector<idx_t>& map, const Bindings& before, LogicalOperator& input,
                        const Origins& origins) {
        if (map.empty()) return;
        const Bindings now = input.GetColumnBindings();
        for (idx_t& position : map) position = position_in(now, before[position]);
        for (const Origin& origin : origins)
            for (const ColumnBinding column : {origin.partition, origin.offset})
                if (const idx_t at = position_in(now, column); std::ranges::count(map, at) == 0)
                    map.push_back(at);
    }

    /// Removes the added columns for a consumer that reads columns by position.
    static void restore_columns(Plan& plan, const Bindings& columns) {
        const Bindings now = plan->GetColumnBindings();
        if (now == columns) return;
        auto& map = add_filter_above(plan).projection_map;
        for (const ColumnBinding column : columns) map.push_back(position_in(now, column));
    }

    RecordGuards& owner_;
    duckdb::column_binding_map_t<Lineage> lineages_;
    /// Whether the plan that was visited last has a window function or LIMIT.
    bool has_counted_ = false;
};

}  // namespace
}  // namespace guards

std::string_view failure_reason(std::string_view state) {
    static constexpr std::array<std::pair<std::string_view, std::string_view>, 15> kReasons = {{
        {sqlstate::kStringDataRightTruncation, "value too long for its type"},
        {sqlstate::kNumericValueOutOfRange, "numeric value out of range"},
        {sqlstate::kNullValueNotAllowed, "null value not allowed"},
        {sqlstate::kInvalidDatetimeFormat, "invalid date or time format"},
        {sqlstate::kDatetimeFieldOverflow, "date or time out of range"},
        {sqlstate::kDivisionByZero, "division by zero"},
        {sqlstate::kInvalidRegularExpression, "invalid regular expression"},
        {sqlstate::kInvalidArgumentForLog, "invalid argument for logarithm"},
        {sqlstate::kInvalidArgumentForPowerFunction, "invalid argument for power function"},
        {sqlstate::kCharacterNotInRepertoire, "invalid byte sequence"},
        {sqlstate::kInvalidParameterValue, "invalid argument of a function"},
        {sqlstate::kInvalidTextRepresentation, "invalid input syntax for a type"},
        {sqlstate::kInvalidBinaryRepresentation, "schema id is not a version of the subject"},
        {sqlstate::kNotNullViolation, "null value in a key column"},
        {sqlstate::kProgramLimitExceeded, "row or value too large"},
    }};
    for (const auto& [known, reason] : kReasons)
        if (known == state) return reason;
    return "invalid value";
}

bool is_data_error(std::string_view state) {
    // A value can also exceed a limit, or be NULL in a declared key.
    return state.starts_with("22") || state.starts_with("54") ||
           state == sqlstate::kNotNullViolation;
}

RecordGuards::Scope::Scope(duckdb::ClientContext& context,
                           const duckdb::shared_ptr<RecordGuards>& active)
    : context_(context) {
    active->counted_.clear();
    active->omitted_.clear();
    context.registered_state->Insert(guards::kStateName, active);
}

RecordGuards::Scope::~Scope() {
    context_.registered_state->Remove(guards::kStateName);
}

bool RecordGuards::omit_counted() {
    const std::size_t known_count = omitted_.size();
    omitted_.merge(counted_);
    return omitted_.size() > known_count;
}

void RecordGuards::note(SourceRecord record, std::string state, bool has_counted) {
    const std::lock_guard lock(mutex_);
    if (has_counted) counted_.insert(record);
    failed_.try_emplace(std::move(record), std::move(state));
    if (failed_.size() > guards::kFailedMax)
        raise(sqlstate::kProgramLimitExceeded,
              "the query fails for more than a million records of one refresh",
              "Run the query to see the error, and correct it with CREATE OR REPLACE.");
}

void register_record_guards(duckdb::DBConfig& config) {
    duckdb::PlannerExtension marking;
    marking.post_bind_function = [](duckdb::PlannerExtensionInput& input,
                                    duckdb::BoundStatement& statement) {
        const auto active = input.context.registered_state->Get<RecordGuards>(guards::kStateName);
        std::int64_t count = 0;
        if (active && statement.plan)
            guards::mark_scans(input.context, *active, statement.plan, count);
    };
    duckdb::PlannerExtension::Register(config, std::move(marking));
    duckdb::OptimizerExtension placing;
    placing.optimize_function = [](duckdb::OptimizerExtensionInput& input, guards::Plan& plan) {
        const auto active = input.context.registered_state->Get<RecordGuards>(guards::kStateName);
        if (active) guards::Placement(*active).guard_query(plan);
    };
    duckdb::OptimizerExtension::Register(config, std::move(placing));
}

}  // namespace dlog::duck
