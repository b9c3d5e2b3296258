#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator_state.h"

namespace dlog::cypher {

namespace {

std::string constant(const Value& value) {
    return value.is_null() ? "CAST(NULL AS VARCHAR)" : sql_string(encode(value));
}

/// Whether the value is a string without control characters, which all JSON writers encode
/// identically.
bool is_plain_text(const Value& value) {
    return value.kind() == Kind::kString &&
           std::ranges::none_of(value.text(), [](char c) { return c >= 0 && c < 0x20; });
}

const Value* constant_in(const Expression& expression, const Environment& environment) {
    if (expression.form == Form::kLiteral) return &expression.literal;
    if (expression.form != Form::kParameter || environment.parameters == nullptr) return nullptr;
    const auto found = environment.parameters->find(expression.name);
    return found == environment.parameters->end() ? nullptr : &found->second;
}

}  // namespace

std::string Translator::text_of(const Variable& variable) const {
    if (variable.shape == Variable::Shape::kValue) return variable.value;
    const bool is_node = variable.shape == Variable::Shape::kNode;
    std::string parts =
        is_node ? "'{\"~node\":', " + variable.value + ", ',\"labels\":', coalesce(to_json(" +
                      variable.labels + ")::VARCHAR, '[]')"
                : "'{\"~relationship\":', " + variable.value + ", ',\"type\":', to_json(" +
                      variable.type + ")::VARCHAR, ',\"from\":', " + variable.from +
                      ", ',\"to\":', " + variable.to;
    if (!variable.ends.empty()) parts += ", ',\"ends\":', " + variable.ends;
    parts += ", ',\"props\":', coalesce(" + variable.properties + ", '{}'), '}'";
    return "CASE WHEN " + variable.value + " IS NOT NULL THEN concat(" + parts + ") END";
}

std::string Translator::key_of(const Variable& variable) {
    if (variable.shape != Variable::Shape::kValue) return variable.value;
    return std::string(kKeyFunction) + '(' + variable.value + ')';
}

const Translator::Variable* Translator::variable_of(const Expression& expression) const {
    if (expression.form != Form::kVariable) return nullptr;
    const auto known = variables_.find(expression.name);
    return known == variables_.end() ? nullptr : &known->second;
}

/// Returns SQL that reads a node or relationship property directly, without the evaluator.
std::optional<std::string> Translator::property_sql(const Expression& expression) const {
    if (expression.form != Form::kProperty) return std::nullopt;
    const Variable* const element = variable_of(*expression.parts[0]);
    if (element == nullptr || element->properties.empty()) return std::nullopt;
    return property_text(element->properties, expression.name);
}

Result<std::string> Translator::value_of(const Expression& expression) {
    if (const Value* const value = constant_in(expression, environment_)) return constant(*value);
    if (auto property = property_sql(expression)) return *std::move(property);
    if (const Variable* const variable = variable_of(expression)) return text_of(*variable);
    return call_of(kValueFunction, expression);
}

Result<std::string> Translator::call_of(const char* function, const Expression& expression) {
    std::vector<std::string> inputs;
    std::vector<std::string> local;
    DLOG_TRY_ASSIGN(const ExpressionPtr body,
                    with_inputs(std::make_shared<const Expression>(expression), inputs, local));
    std::string call = std::string(function) + '(' + sql_string(write_expression(*body));
    for (const std::string& input : inputs) call += ", " + input;
    return call + ')';
}

/// Replaces variables and properties with the indexes of the SQL function's arguments.
Result<ExpressionPtr> Translator::with_inputs(const ExpressionPtr& expression,
                                              std::vector<std::string>& inputs,
                                              std::vector<std::string>& local) {
    const Expression& old = *expression;
    const auto input = [&](const std::string& sql) {
        const auto known = std::ranges::find(inputs, sql);
        const auto number = static_cast<std::size_t>(known - inputs.begin());
        if (known == inputs.end()) inputs.push_back(sql);
        return make_expression(
            {.form = Form::kVariable, .at = old.at, .name = std::to_string(number)});
    };
    if (const Value* const value = constant_in(old, environment_))
        return make_expression({.at = old.at, .literal = *value});
    if (old.form == Form::kParameter) return make_expression({.at = old.at});
    if (old.form == Form::kExists || old.form == Form::kPatternComprehension)
        return fail(
            Reason::kUnsupported, old.at,
            "cypher() in FROM does not allow a pattern in a comprehension; use CALL cypher(...)");
    const std::string& variable = old.form == Form::kProperty ? old.parts[0]->name : old.name;
    const bool is_local = std::ranges::find(local, variable) != local.end();
    if (!is_local) {
        if (const auto property = property_sql(old)) return input(*property);
        if (old.form == Form::kVariable) return input(text_of(variables_.at(old.name)));
    }
    const std::size_t first = first_scoped_part(old);
    const std::size_t outer = local.size();
    Expression changed = old;
    for (std::size_t i = 0; i < changed.parts.size(); ++i) {
        if (i == first) local.insert(local.end(), old.names.begin(), old.names.end());
        if (!changed.parts[i]) continue;
        DLOG_TRY_ASSIGN(changed.parts[i], with_inputs(changed.parts[i], inputs, local));
    }
    local.resize(outer);
    return make_expression(std::move(changed));
}

/// Returns SQL for = and <> in a form that allows hash joins and lets DuckDB compare many
/// properties natively.
Result<std::string> Translator::comparison_of(const Expression& expression) {
    const Expression& left = *expression.parts[0];
    const Expression& right = *expression.parts[1];
    const auto element = [&](const Expression& side) -> const Variable* {
        const Variable* const known = variable_of(side);
        return known != nullptr && known->shape != Variable::Shape::kValue ? known : nullptr;
    };
    const Variable* const a = element(left);
    const Variable* const b = element(right);
    if (a != nullptr && b != nullptr && a->shape == b->shape)
        return a->value + (expression.op == Operator::kEqual ? " = " : " <> ") + b->value;
    if (expression.op != Operator::kEqual) return call_of(kTestFunction, expression);
    for (const auto& [value, other] : {std::pair(&left, &right), std::pair(&right, &left)}) {
        const Value* const known = constant_in(*value, environment_);
        if (known == nullptr) continue;
        const auto property = property_sql(*other);
        if (!property) break;
        if (known->kind() == Kind::kBoolean || is_plain_text(*known))
            return *property + " = " + constant(*known);
        // 1 and 1.0 are equal. DuckDB writes doubles of up to 15 digits without an exponent.
        if (known->kind() == Kind::kInteger && std::abs(known->number()) < 1e15) {
            const std::string digits = std::to_string(known->integer());
            return *property + " IN ('" + digits + "', '" + digits + ".0'" +
                   (digits == "0" ? ", '-0.0')" : ")");
        }
    }
    DLOG_TRY_ASSIGN(const std::string test, call_of(kTestFunction, expression));
    if (left.form == Form::kLiteral || right.form == Form::kLiteral) return test;
    DLOG_TRY_ASSIGN(const std::string first, value_of(left));
    DLOG_TRY_ASSIGN(const std::string second, value_of(right));
    return '(' + first + " IS NOT NULL AND " + key_of({.value = first}) + " = " +
           key_of({.value = second}) + " AND " + test + ')';
}

Result<std::string> Translator::condition_of(const Expression& expression) {
    if (expression.form == Form::kHasLabels) {
        const Variable* const known = variable_of(*expression.parts[0]);
        if (known != nullptr && known->shape == Variable::Shape::kNode) {
            const auto has_label = [&](const std::string& label) {
                return "list_contains(" + known->labels + ", " + sql_string(label) + ')';
            };
            return '(' + joined(expression.names, " AND ", has_label) + ')';
        }
    }
    if (expression.form != Form::kOperator) return call_of(kTestFunction, expression);
    switch (expression.op) {
        case Operator::kAnd:
        case Operator::kOr: {
            DLOG_TRY_ASSIGN(const std::string left, condition_of(*expression.parts[0]));
            DLOG_TRY_ASSIGN(const std::string right, condition_of(*expression.parts[1]));
            return '(' + left + (expression.op == Operator::kAnd ? " AND " : " OR ") + right + ')';
        }
        case Operator::kIsNull:
        case Operator::kIsNotNull:
            if (const auto property = property_sql(*expression.parts[0]))
                return *property +
                       (expression.op == Operator::kIsNull ? " IS NULL" : " IS NOT NULL");
            return call_of(kTestFunction, expression);
        case Operator::kEqual:
        case Operator::kNotEqual:
            return comparison_of(expression);
        default:
            return call_of(kTestFunction, expression);
    }
}

bool Translator::knows_variables_of(const Expression& expression) const {
    if (expression.form == Form::kVariable) return variables_.contains(expression.name);
    // Comprehension variables are not in `variables_`, so conditions that use them are applied
    // last.
    return expression.subquery == nullptr &&
           std::ranges::all_of(expression.parts, [&](const ExpressionPtr& part) {
               return part == nullptr || knows_variables_of(*part);
           });
}

// ---- Patterns within expressions

Result<ExpressionPtr> Translator::lift(const ExpressionPtr& expression) {
    if (!expression) return expression;
    if (expression->form == Form::kExists || expression->form == Form::kPatternComprehension)
        return lift_subquery(*expression);
    Expression changed = *expression;
    bool is_changed = false;
    // Skip subexpressions in the scope of a comprehension variable, since their value differs per
    // element.
    for (std::size_t i = 0; i < first_scoped_part(*expression); ++i) {
        DLOG_TRY_ASSIGN(ExpressionPtr part, lift(changed.parts[i]));
        is_changed = is_changed || part != changed.parts[i];
        changed.parts[i] = std::move(part);
    }
    if (!is_changed) return expression;
    return make_expression(std::move(changed));
}

Result<ExpressionPtr> Translator::lift_subquery(const Expression& expression) {
    const std::string number = number_rows();
    const std::string before = rows_;
    const Variables known = variables_;
    const std::string order = order_;
    for (const Clause& clause : expression.subquery->parts.at(0)) {
        const auto* const match = std::get_if<Match>(&clause.what);
        const auto* const last = std::get_if<Projection>(&clause.what);
        const bool is_plain_return =
            last != nullptr && last->is_return && !last->is_grouped && !last->skip && !last->limit;
        if (expression.subquery->parts.size() > 1 || (match == nullptr && !is_plain_return))
            return fail(Reason::kUnsupported, clause.at,
                        "cypher() in FROM allows only MATCH and RETURN in a subquery; use CALL "
                        "cypher(...)");
        if (match != nullptr) DLOG_TRY(add(clause));
    }
    const bool is_list = expression.form == Form::kPatternComprehension;
    std::string value = "'true'";
    if (is_list) {
        DLOG_TRY_ASSIGN(const ExpressionPtr each, lift(expression.parts[0]));
        DLOG_TRY_ASSIGN(value, value_of(*each));
        value = "'[' || string_agg(coalesce(" + value + ", 'null'), ',') || ']'";
    }
    const std::string found = next_name('m');
    define(found,
           "SELECT " + number + ", " + value + " AS value FROM " + rows_ + " GROUP BY " + number);
    const std::string column = next_name('v');
    step("SELECT c.*, coalesce(m.value, " + std::string(is_list ? "'[]'" : "'false'") + ") AS " +
         column + " FROM " + before + " c LEFT JOIN " + found + " m ON m." + number + " = c." +
         number);
    variables_ = known;
    order_ = order;
    variables_[' ' + column] = {.value = column};
    return make_expression({.form = Form::kVariable, .at = expression.at, .name = ' ' + column});
}

}  // namespace dlog::cypher
