#include "direct/direct_select.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/joinref.hpp>

#include "direct/index_joins.h"
#include "duck/sql_trees.h"
#include "duck/types/session_client.h"
#include "operators/keyed_scan.h"
#include "tables/time_travel.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::ExpressionClass;
using duckdb::ParsedExpression;
using BaseTables = std::vector<const duckdb::BaseTableRef*>;

/// A session keeps this many plans, each of a statement of at most this size.
constexpr std::size_t kDirectPlansMax = 64;
constexpr std::size_t kDirectTextMax = 8 << 10;
/// A plan that keeps declining is tried once in this many executions.
constexpr unsigned kDirectSkipsMax = 32;
constexpr unsigned kDirectDeclinesPerSkip = 16;

/// Binding these functions depends only on their argument types and on `kBindingSettings`. Stored
/// functions and macros cannot take their names.
constexpr std::string_view kDirectFunctions[] = {
    "+",   "-",   "*",   "||",    "~~",         "!~~",   "~~*",   "!~~*",   "abs",       "avg",
    "max", "min", "sum", "count", "count_star", "lower", "upper", "length", kFitFunction};
/// The settings of `kSettings` (translate/allow_list.h) that a bound plan of this kind embeds.
constexpr std::array kBindingSettings = {"TimeZone", "Calendar", "default_null_order",
                                         "default_order", "ieee_floating_point_ops"};

/// Whether binding the expression could give another result later, for the same tables.
bool may_bind_differently(const ParsedExpression& part) {
    switch (part.GetExpressionClass()) {
        case ExpressionClass::BETWEEN:
        case ExpressionClass::CASE:
        case ExpressionClass::COLUMN_REF:
        case ExpressionClass::COMPARISON:
        case ExpressionClass::CONJUNCTION:
        case ExpressionClass::CONSTANT:
        case ExpressionClass::PARAMETER:
            return false;
        case ExpressionClass::STAR:
            return part.Cast<duckdb::StarExpression>().columns;
        case ExpressionClass::OPERATOR: {
            using enum duckdb::ExpressionType;
            constexpr std::array kOperators = {COMPARE_IN,       COMPARE_NOT_IN,
                                               OPERATOR_NOT,     OPERATOR_COALESCE,
                                               OPERATOR_IS_NULL, OPERATOR_IS_NOT_NULL};
            return std::ranges::count(kOperators, part.GetExpressionType()) == 0;
        }
        case ExpressionClass::CAST: {
            std::string name = part.Cast<duckdb::CastExpression>().cast_type.ToString();
            std::erase(name, '"');
            const auto type = duckdb::DefaultTypeGenerator::GetDefaultType(name);
            // A numeric parameter keeps the digits of each value (`keep_digits`).
            return type == duckdb::LogicalTypeId::INVALID || type == duckdb::LogicalTypeId::DECIMAL;
        }
        case ExpressionClass::FUNCTION: {
            const auto& call = part.Cast<duckdb::FunctionExpression>();
            return !call.schema.empty() || !call.catalog.empty() ||
                   std::ranges::count(kDirectFunctions, plain_name(call.function_name)) == 0;
        }
        default:
            return true;
    }
}

/// Lists the tables from left to right. Returns false if FROM has anything but tables and joins.
bool list_base_tables(const duckdb::TableRef& from, BaseTables& tables) {
    if (from.sample || !from.column_name_alias.empty()) return false;
    if (from.type == duckdb::TableReferenceType::JOIN) {
        const auto& join = from.Cast<duckdb::JoinRef>();
        return (join.type == duckdb::JoinType::INNER || join.type == duckdb::JoinType::LEFT) &&
               list_base_tables(*join.left, tables) && list_base_tables(*join.right, tables);
    }
    if (from.type != duckdb::TableReferenceType::BASE_TABLE) return false;
    tables.push_back(&from.Cast<duckdb::BaseTableRef>());
    return !tables.back()->at_clause && tables.back()->catalog_name.empty() &&
           tables.size() <= kDirectTablesMax;
}

/// Whether `is_it` holds for any expression of the statement, or for a part of one.
bool has_statement_part(const duckdb::SQLStatement& statement,
                        const std::function<bool(const ParsedExpression&)>& is_it) {
    bool is_found = false;
    duckdb::ParsedExpressionIterator::EnumerateQueryNodeChildren(
        *statement.Cast<duckdb::SelectStatement>().node,
        [&](ExpressionTree& expression) { is_found = is_found || has_part(*expression, is_it); });
    return is_found;
}

/// DuckDB also parses keywords such as CURRENT_USER as columns.
bool names_only_columns(const duckdb::SQLStatement& statement,
                        std::span<KeyedTable* const> tables) {
    const auto& outputs =
        statement.Cast<duckdb::SelectStatement>().node->Cast<duckdb::SelectNode>().select_list;
    return !has_statement_part(statement, [&](const ParsedExpression& part) {
        if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return false;
        const std::string& name = part.Cast<duckdb::ColumnRefExpression>().GetColumnName();
        const auto is_alias = [&](const ExpressionTree& output) {
            return output->GetAlias() == name &&
                   !has_part(*output, [&](const auto& inner) { return &inner == &part; });
        };
        return std::ranges::none_of(tables,
                                    [&](const auto* table) { return table->ColumnExists(name); }) &&
               std::ranges::none_of(outputs, is_alias);
    });
}

/// A plan, and everything that its binding depends on.
struct CachedPlan {
    duckdb::unique_ptr<duckdb::SQLStatement> parsed;
    std::vector<duckdb::LogicalType> parameter_types;
    std::vector<contract::TopicPtr> topics;
    std::vector<duckdb::Value> settings;
    /// These decide how a literal such as '01/02/2024' or '-1 2:00' is read.
    std::pair<pgtypes::DateOrder, pgtypes::IntervalStyle> input_styles;
    /// Null if the statement has no direct plan.
    std::unique_ptr<DirectPlan> plan;
    bool is_reused = false;
    /// The executions to leave to DuckDB before the next attempt.
    unsigned skips_left = 0;
    /// The attempts in a row that have declined.
    unsigned decline_count = 0;
};

/// The session's plans by statement text, so that an unnamed statement also finds its plan again.
class DirectPlans : public duckdb::ClientContextState {
  public:
    CachedPlan& find(ClientContext& context, const DescribedSelect& select,
                     std::span<KeyedTable* const> tables) {
        CachedPlan now;
        for (const KeyedTable* const table : tables) now.topics.push_back(table->topic());
        now.settings = settings_of(context);
        const pgtypes::Style style = style_of(context);
        now.input_styles = {style.order, style.intervals};
        const auto known = plans_.find(select.key);
        // The log replaces a `Topic` object after each change of definitions or privileges.
        if (known != plans_.end() && known->second.topics == now.topics &&
            std::ranges::equal(known->second.settings, now.settings, is_same_setting) &&
            known->second.input_styles == now.input_styles &&
            known->second.parameter_types == select.parameter_types &&
            known->second.parsed->Cast<duckdb::SelectStatement>().Equals(select.parsed)) {
            known->second.is_reused = true;
            return known->second;
        }
        now.parsed = select.parsed.Copy();
        now.parameter_types = select.parameter_types;
        if (names_only_columns(select.parsed, tables))
            now.plan = bind_direct_plan(context, select.parsed, select.parameter_types);
        if (now.plan && !std::ranges::equal(now.plan->tables, now.topics, {}, &DirectTable::topic))
            now.plan.reset();
        if (plans_.size() >= kDirectPlansMax) evict();
        return plans_.insert_or_assign(select.key, std::move(now)).first->second;
    }

  private:
    /// A setting that has its default is NULL. Finding one by name would cost more than a row does.
    std::vector<duckdb::Value> settings_of(ClientContext& context) {
        const auto& config = duckdb::DBConfig::GetConfig(context);
        while (setting_indexes_.size() < kBindingSettings.size()) {
            duckdb::optional_ptr<const duckdb::ConfigurationOption> option;
            const char* const name = kBindingSettings[setting_indexes_.size()];
            setting_indexes_.push_back(config.TryGetSettingIndex(name, option).GetIndex());
        }
        std::vector<duckdb::Value> values(setting_indexes_.size());
        for (std::size_t i = 0; i < values.size(); ++i)
            duckdb::ClientConfig::GetConfig(context).user_settings.TryGetSetting(
                config.user_settings, setting_indexes_[i], values[i]);
        return values;
    }

    static bool is_same_setting(const duckdb::Value& one, const duckdb::Value& other) {
        return one.IsNull() || other.IsNull() ? one.IsNull() == other.IsNull()
                                              : one.ToString() == other.ToString();
    }

    /// Statements with literals mostly run once, and must not displace the others.
    void evict() {
        std::erase_if(plans_, [](const auto& entry) { return !entry.second.is_reused; });
        for (auto& [text, cached] : plans_) cached.is_reused = false;
        if (plans_.size() >= kDirectPlansMax) plans_.erase(plans_.begin());
    }

    std::vector<duckdb::idx_t> setting_indexes_;
    std::unordered_map<std::string, CachedPlan> plans_;
};

ChunkPtr run_direct_plan(ClientContext& context, DirectPlan& plan,
                         std::span<KeyedTable* const> tables,
                         const std::vector<duckdb::Value>& parameters) {
    for (const auto& [constant, position] : plan.parameters) {
        const duckdb::Value& value = parameters.at(position);
        const duckdb::LogicalType& type = constant->return_type;
        if (value.type() == type)
            constant->value = value;
        else if (!is_integer_widening(value.type(), type))
            return nullptr;
        else if (!value.IsNull())
            constant->value = duckdb::Value::Numeric(type, value.GetValue<std::int64_t>());
        else
            constant->value = duckdb::Value(type);
    }
    ChunkPtr rows = read_joined_rows(context, plan, tables);
    try {
        for (const auto& next : plan.operators)
            if (rows) rows = apply_operator(context, *next, std::move(rows));
    } catch (const duckdb::Exception&) {
        // The planner decides whether the statement fails: it may not evaluate the same rows.
        if (context.IsInterrupted()) throw;
        return nullptr;
    }
    return rows;
}

class DirectSelect final : public DirectStatement {
  public:
    DirectSelect(const DescribedSelect& select, BaseTables names)
        : select_(select), names_(std::move(names)) {}
    std::optional<DirectResult> run(ClientContext& context,
                                    const std::vector<duckdb::Value>& parameters) const override;

  private:
    const DescribedSelect select_;
    const BaseTables names_;
};

std::optional<DirectResult> DirectSelect::run(ClientContext& context,
                                              const std::vector<duckdb::Value>& parameters) const {
    if (as_of(context)) return std::nullopt;
    std::vector<KeyedTable*> tables;
    for (const duckdb::BaseTableRef* const name : names_) {
        tables.push_back(find_keyed_table(context, name->schema_name, name->table_name));
        if (tables.back() == nullptr) return std::nullopt;
        // The planner prefers the hash indexes of these models.
        const std::string& model = tables.back()->topic()->model;
        if (model == "facts" || model == "graph") return std::nullopt;
    }
    const auto plans = context.registered_state->GetOrCreate<DirectPlans>("dlog_direct_plans");
    CachedPlan& cached = plans->find(context, select_, tables);
    if (!cached.plan) return std::nullopt;
    if (cached.skips_left > 0) {
        --cached.skips_left;
        return std::nullopt;
    }
    ChunkPtr rows = run_direct_plan(context, *cached.plan, tables, parameters);
    // Large values must not stay in the cache.
    for (const auto& [constant, position] : cached.plan->parameters)
        constant->value = duckdb::Value(constant->return_type);
    if (rows && rows->GetTypes() == select_.column_types) {
        cached.decline_count = 0;
        return DirectResult{.rows = std::move(rows)};
    }
    // The pauses grow slowly, because only attempts count towards building a missing index.
    cached.skips_left = std::min(cached.decline_count++ / kDirectDeclinesPerSkip, kDirectSkipsMax);
    return std::nullopt;
}

}  // namespace

std::unique_ptr<DirectStatement> recognize_select(const DescribedSelect& select) {
    if (select.parsed.type != duckdb::StatementType::SELECT_STATEMENT ||
        select.key.size() > kDirectTextMax)
        return nullptr;
    const duckdb::QueryNode& query = *select.parsed.Cast<duckdb::SelectStatement>().node;
    if (query.type != duckdb::QueryNodeType::SELECT_NODE || !query.cte_map.map.empty())
        return nullptr;
    const auto& node = query.Cast<duckdb::SelectNode>();
    const bool has_limit = std::ranges::any_of(node.modifiers, [](const auto& modifier) {
        return modifier->type == duckdb::ResultModifierType::LIMIT_MODIFIER;
    });
    BaseTables tables;
    if (node.sample || !node.from_table || !list_base_tables(*node.from_table, tables) ||
        !(node.where_clause || has_limit || tables.size() > 1) ||
        has_statement_part(select.parsed, may_bind_differently))
        return nullptr;
    return std::make_unique<DirectSelect>(select, std::move(tables));
}

}  // namespace dlog::duck
