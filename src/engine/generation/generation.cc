#include "generation/generation.h"

#include <algorithm>
#include <array>
#include <map>
#include <mutex>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/execution/expression_executor.hpp>
#include <duckdb/main/settings.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "duck/errors.h"
#include "translate/dependencies.h"
#include "translate/statement_rules.h"
#include "types/json_fields.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

/// Functions that take or return a `timestamptz` without using the session's time zone.
constexpr std::array<std::string_view, 9> kZoneIndependent = {
    "timezone", "epoch",    "epoch_ms", "epoch_us",      "to_timestamp",
    "least",    "greatest", "fit_type", "apply_modifier"};
constexpr std::array kRelativeTimes = {"now", "today", "tomorrow", "yesterday"};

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
    const bool parses_time = duckdb::TypeVisitor::Contains(from, LogicalTypeId::VARCHAR) &&
                             duckdb::TypeVisitor::Contains(
                                 to, [](const LogicalType& part) { return part.IsTemporal(); });
    if (!parses_time && !has_time_zone(from) && !has_time_zone(to)) return;
    if (parses_time && cast.child->GetExpressionClass() == ExpressionClass::BOUND_CONSTANT) {
        const std::string text =
            lower_ascii(cast.child->Cast<duckdb::BoundConstantExpression>().value.ToString());
        const auto is_in_text = [&](const char* word) { return text.contains(word); };
        if (std::ranges::none_of(kRelativeTimes, is_in_text) &&
            (!has_time_zone(to) || names_time_zone(text)))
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

/// Whether the error depends only on the row, so that a cache may keep its outcome.
bool is_caused_by_row(const contract::Error& error) {
    if (error.sqlstate == sqlstate::kOutOfMemory)
        return error.message.starts_with("a list or string is longer");
    return !error.sqlstate.starts_with("57") && !error.sqlstate.starts_with("XX");
}

struct GenerationCache : duckdb::ClientContextState {
    static constexpr std::size_t kEntriesMax = 256;
    std::mutex mutex;
    std::map<std::string, GenerationPtr> by_definition;
};

}  // namespace

std::string generation_version(const contract::Topic& topic, const contract::Field& field) {
    if (!field.is_generated()) return {};
    std::string version = (field.is_stored ? "\tstored " : "\tvirtual ") + field.generation;
    for (const contract::Field& input : topic.fields)
        if (ddl::mentions(field.generation, input.name))
            version += '\t' + input.name + '\t' + input.member() + '\t' + input.type +
                       decoding_revision(input.type) + (input.is_generated() ? "\tgenerated" : "");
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
        if (ddl::mentions(column.generation, topic.fields[i].name)) key += '\t' + std::to_string(i);
    const auto cache = context.registered_state->GetOrCreate<GenerationCache>("dlog_generations");
    const std::lock_guard lock(cache->mutex);
    if (cache->by_definition.size() >= GenerationCache::kEntriesMax) cache->by_definition.clear();
    GenerationPtr& found = cache->by_definition[key];
    if (!found) found = std::make_shared<Generation>(*context.db, topic, field, bind);
    return found;
}

Generation::Generation(duckdb::DatabaseInstance& database, const contract::Topic& topic,
                       std::size_t field, const Bind& bind)
    : connection_(database), name_(topic.fields.at(field).name) {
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
    context.RunFunctionInTransaction([&] {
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
    });
    duckdb::ExpressionIterator::EnumerateExpression(expression_, [](BoundPtr& part) {
        if (part->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return;
        part = duckdb::make_uniq<duckdb::BoundReferenceExpression>(
            part->return_type, part->Cast<duckdb::BoundColumnRefExpression>().binding.column_index);
    });
    // Some casts require a transaction. This one never accesses a database.
    connection_.BeginTransaction();
}

void Generation::evaluate(std::span<duckdb::Vector* const> fields,
                          std::span<const duckdb::sel_t> rows, duckdb::Vector& result) const {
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
    duckdb::Vector values(expression_->return_type);
    duckdb::ExpressionExecutor(*connection_.context, *expression_).ExecuteExpression(input, values);
    values.Flatten(rows.size());
    // Each run of consecutive rows is copied at once.
    for (std::size_t first = 0, end = 1; first < rows.size(); ++end) {
        if (end < rows.size() && rows[end] == rows[end - 1] + 1) continue;
        duckdb::VectorOperations::Copy(values, result, end, first, rows[first]);
        first = end;
    }
}

void Generation::compute(std::span<duckdb::Vector* const> fields,
                         std::span<const duckdb::sel_t> rows, duckdb::Vector& result,
                         duckdb::Vector* errors) const {
    if (rows.empty()) return;
    if (rows.size() <= STANDARD_VECTOR_SIZE) {
        try {
            return evaluate(fields, rows, result);
        } catch (const std::exception& thrown) {
            contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            if (!is_caused_by_row(error)) throw;
            if (errors == nullptr) {
                // A position would refer to the expression, not to the client's statement.
                error.position = 0;
                error.detail = "Column " + ddl::quoted(name_) + " is a generated column.";
                raise(error);
            }
            if (rows.size() == 1) {
                duckdb::FlatVector::SetNull(result, rows[0], true);
                if (duckdb::FlatVector::IsNull(*errors, rows[0]))
                    errors->SetValue(rows[0], name_ + ": " + shortened(error.message));
                return;
            }
        }
    }
    // Bisection finds the rows that fail.
    compute(fields, rows.first(rows.size() / 2), result, errors);
    compute(fields, rows.subspan(rows.size() / 2), result, errors);
}

}  // namespace dlog::duck
