#include "graphs/engine/cypher_functions.h"

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_data/create_table_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_document.h"
#include "duck/vectors.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/operators.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator.h"
#include "graphs/engine/cypher_environment.h"
#include "graphs/engine/cypher_scan.h"
#include "graphs/engine/graph_elements.h"
#include "graphs/engine/graph_tables.h"
#include "graphs/engine/untyped_columns.h"
#include "statements/parser/placeholders.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::ExpressionState;
using duckdb::FlatVector;
using duckdb::LogicalType;
using duckdb::Vector;

cypher::Value value_at(const Texts& texts, std::size_t row) {
    const auto text = texts.at(row);
    return text ? cypher_value_or_raise(cypher::decode(*text)) : cypher::Value();
}

// ---- cypher_value(expression, values...), cypher_test(...)

struct CallData : duckdb::FunctionData {
    cypher::ExpressionPtr expression;
    std::vector<std::string> names;

    duckdb::unique_ptr<FunctionData> Copy() const override {
        return duckdb::make_uniq<CallData>(*this);
    }
    bool Equals(const FunctionData& other) const override {
        return expression == other.Cast<CallData>().expression;
    }
};

/// Per-thread state of the scalar functions.
struct World : duckdb::FunctionLocalState {
    explicit World(duckdb::ClientContext& context)
        : world(context), evaluator(world.environment()) {}
    CypherEnvironment world;
    cypher::Evaluator evaluator;
};

duckdb::unique_ptr<duckdb::FunctionLocalState> make_world(
    ExpressionState& state, const duckdb::BoundFunctionExpression& /*expression*/,
    duckdb::FunctionData* /*data*/) {
    return duckdb::make_uniq<World>(state.GetContext());
}

/// Parses the expression once, at bind time.
duckdb::unique_ptr<duckdb::FunctionData> bind_call(
    duckdb::ClientContext& context, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    if (!arguments[0]->IsFoldable()) reject("the Cypher expression must be a constant");
    const auto text = duckdb::ExpressionExecutor::EvaluateScalar(context, *arguments[0]);
    auto data = duckdb::make_uniq<CallData>();
    data->expression =
        cypher_value_or_raise(cypher::parse_expression(text.IsNull() ? "null" : text.ToString()));
    for (std::size_t i = 1; i < arguments.size(); ++i) data->names.push_back(std::to_string(i - 1));
    if (cypher::is_random(*data->expression)) function.SetVolatile();
    return data;
}

template <class Use>
void compute(DataChunk& input, ExpressionState& state, Vector& result, const Use& use) {
    const auto& call = state.expr.Cast<duckdb::BoundFunctionExpression>();
    const auto& data = call.bind_info->Cast<CallData>();
    auto& evaluator =
        duckdb::ExecuteFunctionState::GetFunctionState(state)->Cast<World>().evaluator;
    std::vector<Texts> columns;
    for (std::size_t i = 1; i < input.ColumnCount(); ++i)
        columns.emplace_back(input.data[i], input.size());
    std::vector<cypher::Value> values(columns.size());
    const auto write = [&](std::size_t row) {
        for (std::size_t i = 0; i < columns.size(); ++i) values[i] = value_at(columns[i], row);
        return use(row, cypher_value_or_raise(evaluator.evaluate(
                            *data.expression, {.names = data.names, .values = values})));
    };
    fill(input, result, write, call.function.GetStability() == duckdb::FunctionStability::VOLATILE);
}

void compute_value(DataChunk& input, ExpressionState& state, Vector& result) {
    compute(input, state, result, [&](std::size_t row, const cypher::Value& value) {
        if (value.is_null()) return false;
        set_text(result, row, cypher::encode(value));
        return true;
    });
}

void compute_test(DataChunk& input, ExpressionState& state, Vector& result) {
    compute(input, state, result, [&](std::size_t row, const cypher::Value& value) {
        const auto truth = cypher_value_or_raise(cypher::truth_of(value));
        if (truth) FlatVector::GetData<bool>(result)[row] = *truth;
        return truth.has_value();
    });
}

// ---- Functions of one value

void compute_key(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts texts(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        set_text(result, row, cypher::sort_key(value_at(texts, row)));
        return true;
    });
}

/// cypher_property(object, name)
void find_property(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts objects(input.data[0], input.size());
    const Texts names(input.data[1], input.size());
    JsonReader reader;
    fill(input, result, [&](std::size_t row) {
        const auto object = objects.at(row);
        const auto name = names.at(row);
        if (!object || !name) return false;
        duckdb_yyjson::yyjson_read_err error{};
        const JsonDocument document = reader.read(*object, error);
        const auto* const found = stored_property(document, *name);
        if (found == nullptr) return false;
        const JsonText text(found);
        if (!text.view().contains("\"~")) {
            set_text(result, row, text.view());
            return true;
        }
        // A property never holds a node or relationship, so decode every JSON object as a map, even
        // one that `decode` would read as a graph element.
        const auto value = cypher::decode_property(text.view());
        if (value) set_text(result, row, cypher::encode(*value));
        return value.has_value();
    });
}

void compute_show(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts texts(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const cypher::Value value = value_at(texts, row);
        if (!value.is_null()) set_text(result, row, cypher::show(value));
        return !value.is_null();
    });
}

void compute_text(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts texts(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto text = cypher::text_of(value_at(texts, row));
        if (text) set_text(result, row, *text);
        return text.has_value();
    });
}

void compute_number(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts texts(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const cypher::Value value = value_at(texts, row);
        if (value.is_number()) FlatVector::GetData<double>(result)[row] = value.number();
        return value.is_number();
    });
}

/// Returns the values that UNWIND turns into rows: a list's elements, or the value itself.
void compute_elements(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const Texts texts(input.data[0], input.size());
    std::size_t size = 0;
    fill(input, result, [&](std::size_t row) {
        const cypher::Value value = value_at(texts, row);
        if (value.is_null()) return false;
        const bool is_list = value.kind() == cypher::Kind::kList;
        const std::size_t count = is_list ? value.list().size() : 1;
        duckdb::ListVector::Reserve(result, size + count);
        Vector& elements = duckdb::ListVector::GetEntry(result);
        for (std::size_t i = 0; i < count; ++i) {
            const cypher::Value& each = is_list ? value.list()[i] : value;
            if (each.is_null())
                FlatVector::SetNull(elements, size + i, true);
            else
                set_text(elements, size + i, cypher::encode(each));
        }
        FlatVector::GetData<duckdb::list_entry_t>(result)[row] = {size, count};
        size += count;
        duckdb::ListVector::SetListSize(result, size);
        return true;
    });
}

/// cypher_aggregate(name, is_distinct, values, argument)
void compute_aggregate(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const std::size_t count = input.size();
    const Texts names(input.data[0], count);
    const Texts arguments(input.data[3], count);
    fill(input, result, [&](std::size_t row) {
        const duckdb::Value values = input.data[2].GetValue(row);
        cypher::List list;
        if (!values.IsNull())
            for (const duckdb::Value& each : duckdb::ListValue::GetChildren(values))
                if (!each.IsNull())
                    list.push_back(
                        cypher_value_or_raise(cypher::decode(duckdb::StringValue::Get(each))));
        const cypher::Value value = cypher_value_or_raise(cypher::aggregate(
            names.at(row).value_or(""), input.data[1].GetValue(row).GetValue<bool>(),
            std::move(list), value_at(arguments, row)));
        if (!value.is_null()) set_text(result, row, cypher::encode(value));
        return !value.is_null();
    });
}

// ---- cypher_budget(length)

struct Budget : duckdb::FunctionData {
    std::shared_ptr<std::atomic<std::int64_t>> spent =
        std::make_shared<std::atomic<std::int64_t>>(0);

    duckdb::unique_ptr<FunctionData> Copy() const override {
        return duckdb::make_uniq<Budget>(*this);
    }
    bool Equals(const FunctionData& other) const override {
        return spent == other.Cast<Budget>().spent;
    }
};

duckdb::unique_ptr<duckdb::FunctionData> bind_budget(
    duckdb::ClientContext& /*context*/, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& /*arguments*/) {
    return duckdb::make_uniq<Budget>();
}

void spend_budget(DataChunk& input, ExpressionState& state, Vector& result) {
    const auto& call = state.expr.Cast<duckdb::BoundFunctionExpression>();
    duckdb::UnifiedVectorFormat lengths;
    input.data[0].ToUnifiedFormat(input.size(), lengths);
    std::int64_t sum = 0;
    for (std::size_t row = 0; row < input.size(); ++row)
        sum += 1 + duckdb::UnifiedVectorFormat::GetData<std::int64_t>(
                       lengths)[lengths.sel->get_index(row)];
    if ((*call.bind_info->Cast<Budget>().spent += sum) > cypher::kHopsMax)
        raise(sqlstate::kProgramLimitExceeded,
              "Cypher: the query follows too many paths: more than " +
                  std::to_string(cypher::kHopsMax) + " relationships in total",
              "Narrow the pattern with a bound such as *1..5, a type or a direction.");
    result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    duckdb::ConstantVector::GetData<bool>(result)[0] = true;
}

// ---- FROM cypher('graph', 'query')

duckdb::Value time_option(const duckdb::named_parameter_map_t& named) {
    const auto at = named.find("at");
    return at == named.end() ? duckdb::Value() : at->second;
}

duckdb::unique_ptr<duckdb::TableRef> replace_call(duckdb::ClientContext& context,
                                                  duckdb::TableFunctionBindInput& input) {
    if (is_cypher_placeholder(input)) return nullptr;
    if (input.inputs[0].IsNull() || input.inputs[1].IsNull()) reject_unknown_query();
    const std::string text = input.inputs[1].ToString();
    const auto named = input.named_parameters.find("params");
    const duckdb::Value given = input.inputs.size() > 2                 ? input.inputs[2]
                                : named != input.named_parameters.end() ? named->second
                                                                        : duckdb::Value("{}");
    CypherCall call{.at = time_option(input.named_parameters)};
    if (!given.IsNull()) call.parameters = cypher_parameters(context, given);
    const CypherEnvironment world(context, call.parameters ? &*call.parameters : nullptr);
    auto query = cypher_value_or_raise(cypher::parse(text), text);
    query = cypher_value_or_raise(cypher::bind(std::move(query), world.environment()), text);
    if (query.is_writing())
        reject("Cypher: a query that changes the graph is not allowed in FROM",
               "Use CALL cypher('graph', 'query').");
    const GraphTables graph = find_graph(context, input.inputs[0].ToString(), call.at);
    call.sql =
        cypher_value_or_raise(cypher::translate(query, graph.sql, world.environment()), text);
    call.graph = graph.topic;
    std::vector<GraphColumn> columns;
    for (const auto& [name, type] : query.columns)
        columns.push_back({.name = name,
                           .is_json = cypher_column_type(type).IsJSONType(),
                           .is_untyped = type == cypher::Type::kAny ||
                                         type == cypher::Type::kTemporal ||
                                         type == cypher::Type::kDuration});
    call.query = std::move(query);
    return with_column_types(context, input, columns,
                             plan_cypher_call(*input.binder, std::move(call)));
}

void add_cypher_table_function(duckdb::ClientContext& context) {
    duckdb::TableFunctionSet functions("cypher");
    for (const std::size_t count : {2, 3}) {
        duckdb::vector<LogicalType> arguments(count, LogicalType::VARCHAR);
        if (count == 3) arguments[2] = LogicalType::ANY;
        const auto scan = [](duckdb::ClientContext&, duckdb::TableFunctionInput&, DataChunk&) {
            reject("cypher() is not supported in this statement");
        };
        duckdb::TableFunction function(arguments, scan, bind_cypher_placeholder);
        function.bind_replace = replace_call;
        function.named_parameters["params"] = LogicalType::ANY;
        function.named_parameters["at"] = LogicalType::TIMESTAMP_TZ;
        function.named_parameters[parser::kDeclaredOption] = LogicalType::ANY;
        functions.AddFunction(function);
    }
    duckdb::CreateTableFunctionInfo info(std::move(functions));
    duckdb::Catalog::GetSystemCatalog(context).CreateTableFunction(context, info);
}

void add_cypher_scalar(duckdb::ClientContext& context, duckdb::ScalarFunction function) {
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    // The function throws on wrong types but is not marked as fallible, because DuckDB would then
    // not push its filters below joins.
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace

void reject_unknown_query() {
    raise(sqlstate::kIndeterminateDatatype, "the graph and the query of cypher() must be constants",
          "Pass values as parameters: cypher('g', 'RETURN $a', {'a': $1}).");
}

cypher::Map cypher_parameters(duckdb::ClientContext& context, const duckdb::Value& value) {
    duckdb::Value json = value;
    if (value.type().id() != duckdb::LogicalTypeId::VARCHAR)
        json = value.CastAs(context, LogicalType::JSON());
    const auto decoded = cypher::decode_parameters(json.ToString());
    if (!decoded)
        raise(sqlstate::kInvalidParameterValue,
              "invalid parameters of cypher(): " + decoded.error().message);
    if (decoded->kind() != cypher::Kind::kMap)
        raise(sqlstate::kInvalidParameterValue,
              "the parameters of cypher() must be a JSON object or a STRUCT",
              "cypher('g', 'RETURN $name', {'name': 'Ada'})");
    return decoded->map();
}

void add_cypher_functions(duckdb::DatabaseInstance& database) {
    using duckdb::ScalarFunction;
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    const LogicalType text = LogicalType::VARCHAR;
    context.RunFunctionInTransaction([&] {
        for (const auto& [name, result, run] :
             {std::tuple(cypher::kValueFunction, text, &compute_value),
              std::tuple(cypher::kTestFunction, LogicalType(LogicalType::BOOLEAN),
                         &compute_test)}) {
            ScalarFunction function(name, {text}, result, run, bind_call, nullptr, nullptr,
                                    make_world);
            function.varargs = text;
            add_cypher_scalar(context, std::move(function));
        }
        add_cypher_scalar(
            context, ScalarFunction(cypher::kPropertyFunction, {text, text}, text, find_property));
        add_cypher_scalar(
            context, ScalarFunction(cypher::kKeyFunction, {text}, LogicalType::BLOB, compute_key));
        add_cypher_scalar(context, ScalarFunction(cypher::kShowFunction, {text},
                                                  LogicalType::JSON(), compute_show));
        add_cypher_scalar(context,
                          ScalarFunction(cypher::kTextFunction, {text}, text, compute_text));
        add_cypher_scalar(context, ScalarFunction(cypher::kNumberFunction, {text},
                                                  LogicalType::DOUBLE, compute_number));
        add_cypher_scalar(context, ScalarFunction(cypher::kElementsFunction, {text},
                                                  LogicalType::LIST(text), compute_elements));
        add_cypher_scalar(
            context, ScalarFunction(cypher::kAggregateFunction,
                                    {text, LogicalType::BOOLEAN, LogicalType::LIST(text), text},
                                    text, compute_aggregate));
        ScalarFunction budget(cypher::kBudgetFunction, {LogicalType::BIGINT}, LogicalType::BOOLEAN,
                              spend_budget, bind_budget);
        budget.SetVolatile();
        add_cypher_scalar(context, std::move(budget));
        add_cypher_scalar(context, untyped_marker());
        add_cypher_table_function(context);
    });
}

}  // namespace dlog::duck
