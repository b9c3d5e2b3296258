#include "translate/usertypes/type_lookup.h"

#include <memory>
#include <optional>
#include <utility>

#include <duckdb/catalog/catalog_entry/type_catalog_entry.hpp>
#include <duckdb/execution/expression_executor.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/expression/type_expression.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/errors.h"
#include "ddl/user_types.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/statement_walk.h"
#include "duck/types/enum_type.h"
#include "pgcatalog/types.h"
#include "pgtypes/arrays.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::LogicalTypeId;

bool is_builtin_type(const std::string& name) {
    return duckdb::DefaultTypeGenerator::GetDefaultType(name) != LogicalTypeId::INVALID ||
           equal_ignoring_case(name, schema::kEnumType) ||
           pgtypes::find_type(std::string_view(name)) != nullptr ||
           pgcatalog::parse_type(ddl::quoted(lower_ascii(name))).has_value();
}

/// It is not in the ClientContext, because a generated column is bound in a context of its own.
thread_local const contract::Topic* confining_table = nullptr;

std::optional<schema::UserType> stored_type(contract::Log& log, const std::string& name) {
    const contract::TopicPtr topic = value_or_raise(log.find(name));
    if (topic && !topic->object.empty() && confining_table != nullptr &&
        !confining_table->may_depend_on(topic->name))
        raise(sqlstate::kInsufficientPrivilege,
              "permission denied: " + ddl::quoted(confining_table->name) +
                  " may not use the type " + ddl::quoted(name) + ", which is outside its tenant");
    return topic ? schema::parse_user_type(topic->name, topic->object) : std::nullopt;
}

struct LastTypeEntry : duckdb::ClientContextState {
    std::unique_ptr<duckdb::TypeCatalogEntry> entry;
};

/// Only a written cast is translated to PostgreSQL's text format, such as `{1,2}` for an array.
void cast_to_text(ExpressionTree& operand) {
    auto text =
        duckdb::make_uniq<duckdb::TypeExpression>("varchar", duckdb::vector<ExpressionTree>());
    operand = duckdb::make_uniq<duckdb::CastExpression>(
        duckdb::LogicalType::UNBOUND(std::move(text)), std::move(operand));
}

StatementWalk domain_cast_walk(duckdb::ClientContext& context, LogOfSession log) {
    StatementWalk walk;
    walk.at_expression = [&context, log](ExpressionTree& expression) {
        if (expression->GetExpressionClass() != ExpressionClass::CAST) return;
        auto& cast = expression->Cast<duckdb::CastExpression>();
        if (cast.try_cast || cast.cast_type.id() != LogicalTypeId::UNBOUND) return;
        const duckdb::ParsedExpression* part =
            duckdb::UnboundType::GetTypeExpression(cast.cast_type).get();
        for (int depth = 0; part->GetExpressionClass() == ExpressionClass::TYPE; ++depth) {
            const auto& written = part->Cast<duckdb::TypeExpression>();
            const std::string& name = written.GetTypeName();
            if (written.GetChildren().size() == 1 && equal_ignoring_case(name, "list")) {
                part = written.GetChildren()[0].get();
                continue;
            }
            const bool is_plain = written.GetSchema().empty() || written.GetSchema() == "public";
            if (!is_plain || !written.GetChildren().empty() || is_builtin_type(name)) return;
            const auto type = stored_type(log(context), name);
            if (!type || type->is_enum()) return;
            if (depth == 0 && ddl::engine_type(type->base) == "VARCHAR") cast_to_text(cast.child);
            ExpressionTree call =
                call_of(std::string(ddl::kDomainFunction).c_str(), std::move(cast.child),
                        duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(type->name)),
                        duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(depth)));
            call->SetAlias(cast.GetAlias());
            expression = std::move(call);
            return;
        }
    };
    return walk;
}

struct DomainFunctionInfo : duckdb::ScalarFunctionInfo {
    DomainFunctionInfo(LogOfSession of, CompileColumn with) : log(of), compile(with) {}
    LogOfSession log;
    CompileColumn compile;
};

struct DomainCall : duckdb::FunctionData {
    DomainCall(contract::Field of, CompileColumn with) : field(std::move(of)), compile(with) {}
    duckdb::unique_ptr<FunctionData> Copy() const override {
        return duckdb::make_uniq<DomainCall>(field, compile);
    }
    bool Equals(const FunctionData& other) const override {
        return field == other.Cast<DomainCall>().field;
    }
    contract::Field field;
    CompileColumn compile;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_domain_call(duckdb::ClientContext& context,
                                                          duckdb::ScalarFunction& function,
                                                          BoundArguments& arguments) {
    const auto constant = [&](std::size_t i) {
        if (!arguments[i]->IsFoldable()) reject("dlog_domain() takes a constant name and depth");
        return duckdb::ExpressionExecutor::EvaluateScalar(context, *arguments[i]);
    };
    const auto& info = function.GetExtraFunctionInfo().Cast<DomainFunctionInfo>();
    const std::string name = constant(1).ToString();
    const auto domain = stored_type(info.log(context), name);
    const auto depth = constant(2).IsNull() ? 0 : constant(2).GetValue<std::uint64_t>();
    if (!domain || domain->is_enum() || depth > pgtypes::kDimensionsMax)
        raise(sqlstate::kUndefinedObject, "type " + ddl::quoted(name) + " does not exist");
    contract::Field field{.name = name, .type = domain->base, .domain = domain_text(*domain)};
    for (std::size_t i = 0; i < depth; ++i) field.type += "[]";
    // The binder adds the cast to this type.
    function.arguments[0] =
        duckdb::TransformStringToLogicalType(ddl::engine_type(field.type), context);
    function.SetReturnType(function.arguments[0]);
    duckdb::Vector none(function.arguments[0]);
    check_domain(context, info.compile, field, none, 0);
    return duckdb::make_uniq<DomainCall>(std::move(field), info.compile);
}

void run_domain_call(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                     duckdb::Vector& result) {
    const auto& call =
        state.expr.Cast<duckdb::BoundFunctionExpression>().bind_info->Cast<DomainCall>();
    const bool is_constant = input.AllConstant();
    const std::size_t count = is_constant ? 1 : input.size();
    duckdb::Vector values(result.GetType(), count);
    copy_fitted(input.data[0], values, count,
                ddl::has_modifier(call.field.type) ? call.field.type : "");
    check_domain(state.GetContext(), call.compile, call.field, values, count);
    result.Reference(values);
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

}  // namespace

TenantTypesOnly::TenantTypesOnly(const contract::Topic& table)
    : outer_(std::exchange(confining_table, &table)) {}

TenantTypesOnly::~TenantTypesOnly() {
    confining_table = outer_;
}

duckdb::optional_ptr<duckdb::CatalogEntry> find_type_entry(duckdb::ClientContext& context,
                                                           duckdb::SchemaCatalogEntry& schema,
                                                           contract::Log& log,
                                                           const std::string& name) {
    const auto type = is_builtin_type(name) ? std::nullopt : stored_type(log, name);
    if (!type) return nullptr;
    if (!type->is_enum())
        reject("the domain " + ddl::quoted(name) + " can be used only in stored tables and casts",
               "Use its base type here.");
    duckdb::CreateTypeInfo info(type->name, enum_type(*type));
    auto& entry = context.registered_state->GetOrCreate<LastTypeEntry>("dlog_last_type")->entry;
    entry = std::make_unique<duckdb::TypeCatalogEntry>(schema.ParentCatalog(), schema, info);
    return entry.get();
}

void translate_domain_casts(duckdb::ClientContext& context, LogOfSession log,
                            duckdb::SQLStatement& statement) {
    domain_cast_walk(context, log).visit(statement);
}

void translate_domain_casts(duckdb::ClientContext& context, LogOfSession log,
                            ExpressionTree& expression) {
    domain_cast_walk(context, log).visit(expression);
}

void add_domain_function(duckdb::ClientContext& context, LogOfSession log, CompileColumn compile) {
    using duckdb::LogicalType;
    duckdb::ScalarFunction function(std::string(ddl::kDomainFunction),
                                    {LogicalType::ANY, LogicalType::VARCHAR, LogicalType::INTEGER},
                                    LogicalType::ANY, run_domain_call, bind_domain_call);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetFallible();
    function.SetExtraFunctionInfo(duckdb::make_shared_ptr<DomainFunctionInfo>(log, compile));
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace dlog::duck
