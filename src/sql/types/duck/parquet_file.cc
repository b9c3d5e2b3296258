#include "duck/parquet_file.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/multi_file/multi_file_states.hpp>
#include <duckdb/parallel/thread_context.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/filter/conjunction_filter.hpp>
#include <duckdb/planner/filter/constant_filter.hpp>

#include "base/ascii.h"
#include "base/assert.h"

namespace duckdb {
/// The DuckDB library exports this class, but its header is not public.
class ParquetScanFunction {
  public:
    static TableFunctionSet GetFunctionSet();  // NOLINT(readability-identifier-naming): DuckDB's
};
}  // namespace duckdb

namespace dlog::duck {
namespace {

using duckdb::idx_t;

/// Returns the overload that takes a single file name.
duckdb::TableFunction& scan_function() {
    static auto* const function = new duckdb::TableFunction(
        duckdb::ParquetScanFunction::GetFunctionSet().GetFunctionByOffset(0));
    DLOG_ASSERT(function->arguments.at(0) == duckdb::LogicalType::VARCHAR);
    return *function;
}

}  // namespace

ParquetFile::ParquetFile(duckdb::ClientContext& context, const std::string& path) {
    duckdb::TableFunction& function = scan_function();
    duckdb::vector<duckdb::Value> inputs{duckdb::Value(path)};
    // Otherwise a directory named `a=b` in the path would add a column.
    duckdb::named_parameter_map_t named{{"hive_partitioning", duckdb::Value::BOOLEAN(false)}};
    duckdb::vector<duckdb::LogicalType> no_types;
    duckdb::vector<std::string> no_names;
    const duckdb::TableFunctionRef no_reference;
    duckdb::TableFunctionBindInput input(inputs, named, no_types, no_names,
                                         function.function_info.get(), nullptr, function,
                                         no_reference);
    bound_ = function.bind(context, input, types_, names_);
    const auto& reader = bound_->Cast<duckdb::MultiFileBindData>().initial_reader;
    for (const auto& column : reader->GetColumns()) {
        const bool has_id = column.identifier.type() == duckdb::LogicalType::INTEGER;
        field_ids_.push_back(has_id ? column.GetIdentifierFieldId() : -1);
    }
    field_ids_.resize(types_.size(), -1);
}

std::optional<idx_t> ParquetFile::find(std::int32_t field_id) const {
    const auto found = std::ranges::find(field_ids_, field_id);
    if (found == field_ids_.end()) return std::nullopt;
    return static_cast<idx_t>(found - field_ids_.begin());
}

bool ParquetFile::has_name(std::string_view name) const {
    return std::ranges::any_of(
        names_, [&](const std::string& each) { return equal_ignoring_case(each, name); });
}

bool ParquetFile::is_all_null(duckdb::ClientContext& context, idx_t column) const {
    const auto statistics = scan_function().statistics(context, bound_.get(), column);
    return statistics && !statistics->CanHaveNoNull();
}

idx_t ParquetFile::select(idx_t column) {
    DLOG_ASSERT(!state_ && column < types_.size(), column);
    const auto place = static_cast<idx_t>(std::ranges::find(selected_, column) - selected_.begin());
    if (place == selected_.size()) selected_.push_back(column);
    return place;
}

void ParquetFile::filter(idx_t column, duckdb::unique_ptr<duckdb::TableFilter> filter) {
    filters_.PushFilter(duckdb::ColumnIndex(select(column)), std::move(filter));
}

void ParquetFile::start(duckdb::ClientContext& context) {
    DLOG_ASSERT(!state_);
    if (selected_.empty()) {
        // The scan then only counts rows, which the footer tells.
        std::ignore = scan_function().get_virtual_columns(context, bound_.get());
        selected_.push_back(duckdb::COLUMN_IDENTIFIER_EMPTY);
    }
    duckdb::TableFunctionInitInput input(bound_.get(), selected_, {}, &filters_);
    state_ = scan_function().init_global(context, input);
}

ParquetFile::Reader::Reader(duckdb::ClientContext& context, ParquetFile& file)
    : context_(context), file_(file) {
    duckdb::ThreadContext thread(context);
    duckdb::ExecutionContext execution(context, thread, nullptr);
    duckdb::TableFunctionInitInput input(file.bound_.get(), file.selected_, {}, &file.filters_);
    state_ = scan_function().init_local(execution, input, file.state_.get());
    duckdb::vector<duckdb::LogicalType> types;
    for (const idx_t column : file.selected_)
        types.push_back(duckdb::IsVirtualColumn(column) ? duckdb::LogicalType::BOOLEAN
                                                        : file.types_[column]);
    rows_.Initialize(context, types);
}

idx_t ParquetFile::Reader::group() const {
    DLOG_ASSERT(!has_ended());
    const duckdb::OperatorPartitionInfo no_columns;
    duckdb::TableFunctionGetPartitionInput input(file_.bound_.get(), state_.get(),
                                                 file_.state_.get(), no_columns);
    return scan_function().get_partition_data(context_, input).batch_index;
}

duckdb::DataChunk& ParquetFile::Reader::read() {
    DLOG_ASSERT(!has_ended());
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    rows_.Reset();
    duckdb::TableFunctionInput input(file_.bound_.get(), state_.get(), file_.state_.get());
    // In this mode one call stays within one row group.
    input.results_execution_mode = duckdb::AsyncResultsExecutionMode::TASK_EXECUTOR;
    scan_function().function(context_, input, rows_);
    const auto result = input.async_result.GetResultType();
    if (result == duckdb::AsyncResultType::BLOCKED) input.async_result.ExecuteTasksSynchronously();
    if (result == duckdb::AsyncResultType::FINISHED) end();
    return rows_;
}

void ParquetFile::Reader::end() {
    constexpr auto kRead = duckdb::MetricType::OPERATOR_ROW_GROUPS_SCANNED;
    constexpr auto kAll = duckdb::MetricType::OPERATOR_TOTAL_ROW_GROUPS_TO_SCAN;
    duckdb::profiler_metrics_t metrics;
    scan_function().get_metrics(context_, file_.bound_.get(), *file_.state_, *state_, {kRead, kAll},
                                metrics);
    groups_read_ = metrics.at(kRead).GetValue<std::int64_t>();
    group_count_ = metrics.at(kAll).GetValue<std::int64_t>();
    state_.reset();
}

duckdb::unique_ptr<duckdb::TableFilter> between_filter(duckdb::Value from, duckdb::Value to) {
    using duckdb::ExpressionType;
    auto both = duckdb::make_uniq<duckdb::ConjunctionAndFilter>();
    both->child_filters.push_back(duckdb::make_uniq<duckdb::ConstantFilter>(
        ExpressionType::COMPARE_GREATERTHANOREQUALTO, std::move(from)));
    both->child_filters.push_back(duckdb::make_uniq<duckdb::ConstantFilter>(
        ExpressionType::COMPARE_LESSTHANOREQUALTO, std::move(to)));
    return both;
}

}  // namespace dlog::duck
