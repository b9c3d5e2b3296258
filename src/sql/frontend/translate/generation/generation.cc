#include "translate/generation/generation.h"

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <optional>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/execution/expression_executor.hpp>
#include <duckdb/main/settings.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/ascii.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/context_link.h"
#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/plan_expressions.h"
#include "duck/types/json_fields.h"
#include "duck/types/session_client.h"
#include "pgtypes/time_input.h"
#include "translate/dependencies.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

/// Functions that take or return a `timestamptz` without using the session's time zone.
constexpr std::array<std::string_view, 9> kZoneIndependent = {
    "timezone", "epoch",    "epoch_ms", "epoch_us",      "to_timestamp",
    "least",    "greatest", "fit_type", "apply_modifier"};
constexpr std::size_t kGeneratedBytesBase = 8 << 10;
constexpr std::size_t kGeneratedGrowthMax = 8;
/// The limit for one chunk of rows in background work, which all tables and users share.
constexpr std::time_t kGenerationCpuSecondsMax = 10;

bool has_time_zone(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, LogicalTypeId::TIMESTAMP_TZ) ||
           duckdb::TypeVisitor::Contains(type, LogicalTypeId::TIME_TZ);
}

/// Whether a time literal ends with a zone, as in `12:00+02` or `12:00Z`. It must be lowercase.
bool names_time_zone(const std::string& text) {
    const std::size_t time = text.find(':');
    return time != text.npos &&
           (text.find_first_of("+-z", time) != text.npos || text.ends_with("utc"));
}

void check_immutable_cast(const duckdb::BoundCastExpression& cast) {
    const LogicalType& from = cast.child->return_type;
    const LogicalType& to = cast.return_type;
    if (from == to || from.id() == LogicalTypeId::SQLNULL) return;
    const auto is_catalog_name = [](const LogicalType& part) {
        return part.HasAlias() && part.GetAlias().starts_with("reg");
    };
    if (duckdb::TypeVisitor::Contains(from, is_catalog_name) ||
        duckdb::TypeVisitor::Contains(to, is_catalog_name))
        reject_mutable("a cast of an object identifier type");
    const bool parses_time = duckdb::TypeVisitor::Contains(from, LogicalTypeId::VARCHAR) &&
                             duckdb::TypeVisitor::Contains(
                                 to, [](const LogicalType& part) { return part.IsTemporal(); });
    if (!parses_time && !has_time_zone(from) && !has_time_zone(to)) return;
    if (parses_time && cast.child->GetExpressionClass() == ExpressionClass::BOUND_CONSTANT) {
        const std::string text =
            lower_ascii(cast.child->Cast<duckdb::BoundConstantExpression>().value.ToString());
        if (!pgtypes::is_relative_time(text) && (!has_time_zone(to) || names_time_zone(text)))
            return;
    }
    reject_mutable("the cast from " + from.ToString() + " to " + to.ToString());
}

void check_immutable_call(const duckdb::BoundFunctionExpression& call) {
    const std::string name(plain_name(call.function.name));
    const auto zoned = std::ranges::count_if(
        call.children, [](const BoundPtr& child) { return has_time_zone(child->return_type); });
    const bool is_unary = call.children.size() == 1;
    const bool uses_zone = (zoned > 0 || has_time_zone(call.return_type)) &&
                           std::ranges::count(kZoneIndependent, name) == 0 &&
                           !(name == "-" && zoned == 2);
    if (uses_zone || (is_unary && (name == "age" || name == "timezone")) ||
        call.function.GetStability() != duckdb::FunctionStability::CONSISTENT)
        reject_mutable("the function " + name);
}

/// Returns the size of a value, counting each element of a list as at least one byte.
std::size_t cell_bytes(const duckdb::RecursiveUnifiedVectorFormat& column, std::size_t row) {
    const std::size_t cell = column.unified.sel->get_index(row);
    if (!column.unified.validity.RowIsValid(cell)) return 1;
    const auto sum_of_elements = [&](std::size_t first, std::size_t count) {
        std::size_t bytes = 1;
        for (std::size_t i = 0; i < count; ++i) bytes += cell_bytes(column.children[0], first + i);
        return bytes;
    };
    using Format = duckdb::UnifiedVectorFormat;
    switch (const duckdb::PhysicalType type = column.logical_type.InternalType(); type) {
        case duckdb::PhysicalType::VARCHAR:
            return 4 + Format::GetData<duckdb::string_t>(column.unified)[cell].GetSize();
        case duckdb::PhysicalType::LIST: {
            const auto list = Format::GetData<duckdb::list_entry_t>(column.unified)[cell];
            return sum_of_elements(list.offset, list.length);
        }
        case duckdb::PhysicalType::ARRAY: {
            const std::size_t size = duckdb::ArrayType::GetSize(column.logical_type);
            return sum_of_elements(cell * size, size);
        }
        case duckdb::PhysicalType::STRUCT: {
            std::size_t bytes = 1;
            for (const auto& field : column.children) bytes += cell_bytes(field, row);
            return bytes;
        }
        default:
            return duckdb::GetTypeIdSize(type);
    }
}

/// Readers keep the values of whole chunks in memory and in files, so a few small records must not
/// yield large ones. The limit depends only on the row, and is therefore the same for all readers.
void check_generated_sizes(duckdb::DataChunk& input, duckdb::Vector& values) {
    if (duckdb::TypeIsConstantSize(values.GetType().InternalType())) return;
    std::vector<duckdb::RecursiveUnifiedVectorFormat> inputs(input.ColumnCount());
    for (std::size_t i = 0; i < inputs.size(); ++i)
        duckdb::Vector::RecursiveToUnifiedFormat(input.data[i], input.size(), inputs[i]);
    duckdb::RecursiveUnifiedVectorFormat output;
    duckdb::Vector::RecursiveToUnifiedFormat(values, input.size(), output);
    for (std::size_t row = 0; row < input.size(); ++row) {
        const std::size_t bytes = cell_bytes(output, row);
        if (bytes <= kGeneratedBytesBase) continue;
        std::size_t most = kGeneratedBytesBase;
        for (const auto& column : inputs) most += kGeneratedGrowthMax * cell_bytes(column, row);
        if (bytes > most)
            raise(sqlstate::kProgramLimitExceeded,
                  "the generated value is larger than 8 KiB plus 8 times the size of its inputs");
    }
}

struct GenerationCache : duckdb::ClientContextState {
    static constexpr std::size_t kEntriesMax = 256;
    std::mutex mutex;
    std::map<std::string, GenerationPtr> by_definition;
};

}  // namespace

std::string generation_version(const contract::Topic& topic, const contract::Field& field) {
    if (!field.is_generated()) return field.domain;
    std::string version = (field.is_stored ? "\tstored " : "\tvirtual ") + field.generation;
    for (const contract::Field& input : topic.fields)
        if (mentions(field.generation, input.name))
            version += '\t' + input.name + '\t' + input.member() + '\t' + input.type +
                       input.domain + (input.is_generated() ? "\tgenerated" : "");
    return version;
}

void reject_mutable(const std::string& part) {
    raise({.sqlstate = sqlstate::kInvalidObjectDefinition,
           .message = "generation expression is not immutable",
           .detail = "The result of " + part + " does not depend only on the row.",
           .hint = "Use AT TIME ZONE for a timestamptz, and strptime() to parse a time."});
}

void check_immutable(duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [](const BoundPtr& part) {
        if (part->GetExpressionClass() == ExpressionClass::BOUND_CAST)
            check_immutable_cast(part->Cast<duckdb::BoundCastExpression>());
        if (part->GetExpressionClass() == ExpressionClass::BOUND_FUNCTION)
            check_immutable_call(part->Cast<duckdb::BoundFunctionExpression>());
    });
}

GenerationPtr Generation::of(duckdb::ClientContext& context, const contract::Topic& topic,
                             std::size_t field, const Bind& bind) {
    const contract::Field& column = topic.fields.at(field);
    std::string key = column.name + '\t' + column.type + generation_version(topic, column);
    for (std::size_t i = 0; i < topic.fields.size(); ++i)
        if (mentions(column.generation, topic.fields[i].name)) key += '\t' + std::to_string(i);
    const auto cache = context.registered_state->GetOrCreate<GenerationCache>("dlog_generations");
    const std::lock_guard lock(cache->mutex);
    if (cache->by_definition.size() >= GenerationCache::kEntriesMax) cache->by_definition.clear();
    GenerationPtr& found = cache->by_definition[key];
    if (!found) found = std::make_shared<Generation>(context, topic, field, bind);
    return found;
}

Generation::Generation(duckdb::ClientContext& caller, const contract::Topic& topic,
                       std::size_t field, const Bind& bind)
    : caller_(caller), connection_(*caller.db), name_(topic.fields.at(field).name) {
    for (std::size_t i = 0; i < topic.fields.size(); ++i) {
        const contract::Field& input = topic.fields[i];
        if (column_tokens(topic.fields[field].generation, topic.name, input.name).empty()) continue;
        if (input.is_generated())
            raise({.sqlstate = sqlstate::kInvalidObjectDefinition,
                   .message = "cannot use generated column " + ddl::quoted(input.name) +
                              " in column generation expression",
                   .detail = "A generated column cannot reference another generated column."});
        inputs_.push_back(i);
    }
    duckdb::ClientContext& context = *connection_.context;
    // These are the types and settings with which every session starts.
    define_types(context, TEMP_CATALOG);
    auto& settings = duckdb::ClientConfig::GetConfig(context).user_settings;
    settings.SetUserSetting(duckdb::IntegerDivisionSetting::SettingIndex,
                            duckdb::Value::BOOLEAN(true));
    settings.SetUserSetting(duckdb::DefaultNullOrderSetting::SettingIndex,
                            duckdb::Value("NULLS_LAST_ON_ASC_FIRST_ON_DESC"));
    const auto bind_expression = [&] {
        const auto plan = bind(context, inputs_);
        if (plan->type != Operator::LOGICAL_PROJECTION ||
            plan->children.at(0)->type != Operator::LOGICAL_PROJECTION)
            reject(
                "cannot use a subquery, ANY or a set-returning function in a column generation "
                "expression",
                "Use IN (...) or list_contains().");
        for (const BoundPtr& input : plan->children[0]->expressions)
            types_.push_back(input->return_type);
        expression_ = std::move(plan->expressions.at(0));
    };
    // Binding evaluates some constant arguments.
    run_watched([&] { context.RunFunctionInTransaction(bind_expression); });
    refer_to_chunk(expression_);
    // Some casts require a transaction. This one never accesses a database.
    connection_.BeginTransaction();
}

void Generation::run_watched(const std::function<void()>& work) const {
    const bool has_client = client_of(ContextLink::origin_of(caller_)) != nullptr;
    const ContextLink link(caller_, *connection_.context,
                           has_client ? std::nullopt : std::optional(kGenerationCpuSecondsMax));
    try {
        work();
    } catch (const std::exception& thrown) {
        if (duckdb::ErrorData(thrown).Type() != duckdb::ExceptionType::INTERRUPT) throw;
        if (has_client || caller_.IsInterrupted()) throw duckdb::InterruptException();
        raise(sqlstate::kProgramLimitExceeded,
              "generated column " + ddl::quoted(name_) + " takes more than " +
                  std::to_string(kGenerationCpuSecondsMax) + " seconds for one chunk of rows",
              "Simplify its expression.");
    }
}

void Generation::evaluate(std::span<duckdb::Vector* const> fields,
                          std::span<const duckdb::sel_t> rows, duckdb::Vector& values) const {
    duckdb::SelectionVector selection(rows.size());
    std::ranges::copy(rows, selection.data());
    duckdb::DataChunk input;
    input.Initialize(duckdb::Allocator::DefaultAllocator(), types_, rows.size());
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
        if (const duckdb::Vector* const from = fields[inputs_[i]])
            duckdb::VectorOperations::Copy(*from, input.data[i], selection, rows.size(), 0, 0);
        else
            input.data[i].Reference(duckdb::Value(types_[i]));
    }
    input.SetCardinality(rows.size());
    const ValueBudget budget;
    duckdb::ExpressionExecutor(*connection_.context, *expression_).ExecuteExpression(input, values);
    check_generated_sizes(input, values);
    values.Flatten(rows.size());
}

void Generation::compute(std::span<duckdb::Vector* const> fields,
                         std::span<const duckdb::sel_t> rows, duckdb::Vector& result,
                         duckdb::Vector* errors) const {
    if (!rows.empty()) run_watched([&] { compute_or_bisect(fields, rows, result, errors); });
}

void Generation::compute_or_bisect(std::span<duckdb::Vector* const> fields,
                                   std::span<const duckdb::sel_t> rows, duckdb::Vector& result,
                                   duckdb::Vector* errors) const {
    if (connection_.context->IsInterrupted()) throw duckdb::InterruptException();
    std::optional<duckdb::Vector> values;
    try {
        if (rows.size() <= STANDARD_VECTOR_SIZE)
            evaluate(fields, rows, values.emplace(expression_->return_type));
    } catch (const std::exception& thrown) {
        values.reset();
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        const bool lacks_memory = error.sqlstate == sqlstate::kOutOfMemory;
        if (error.sqlstate.starts_with("57")) throw;
        if (errors == nullptr && (rows.size() == 1 || !lacks_memory)) {
            // A position would refer to the expression, not to the client's statement.
            error.position = 0;
            error.detail = "Column " + ddl::quoted(name_) + " is a generated column.";
            raise(error);
        }
        if (rows.size() == 1) {
            // A cache may keep the outcome, so it must not depend on other statements.
            if (lacks_memory && !error.message.starts_with("a list or string is longer")) throw;
            duckdb::FlatVector::SetNull(result, rows[0], true);
            if (duckdb::FlatVector::IsNull(*errors, rows[0]))
                errors->SetValue(rows[0], name_ + ": " + shortened(error.message));
            return;
        }
    }
    if (!values) {
        // Bisection finds the rows that fail, and needs less memory.
        compute_or_bisect(fields, rows.first(rows.size() / 2), result, errors);
        return compute_or_bisect(fields, rows.subspan(rows.size() / 2), result, errors);
    }
    // Each run of consecutive rows is copied at once.
    for (std::size_t first = 0, end = 1; first < rows.size(); ++end) {
        if (end < rows.size() && rows[end] == rows[end - 1] + 1) continue;
        duckdb::VectorOperations::Copy(*values, result, end, first, rows[first]);
        first = end;
    }
}

}  // namespace dlog::duck
