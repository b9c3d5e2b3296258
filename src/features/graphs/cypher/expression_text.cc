#include <array>
#include <string>

#include "base/quotes.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {

namespace {

constexpr std::array<std::string_view, 24> kOperators = {"NOT ",
                                                         "-",
                                                         " IS NULL",
                                                         " IS NOT NULL",
                                                         " OR ",
                                                         " XOR ",
                                                         " AND ",
                                                         "=",
                                                         "<>",
                                                         "<",
                                                         "<=",
                                                         ">",
                                                         ">=",
                                                         " IN ",
                                                         " STARTS WITH ",
                                                         " ENDS WITH ",
                                                         " CONTAINS ",
                                                         "=~",
                                                         "+",
                                                         "-",
                                                         "*",
                                                         "/",
                                                         "%",
                                                         "^"};
static_assert(kOperators.size() == static_cast<std::size_t>(Operator::kPower) + 1);

class ExpressionWriter {
  public:
    std::string take() { return std::move(text_); }

    void write(const Expression& expression) {
        switch (expression.form) {
            case Form::kLiteral:
                return write_literal(expression.literal);
            case Form::kVariable:
                text_ += in_quotes(expression.name, '`');
                return;
            case Form::kParameter:
                text_ += '$' + in_quotes(expression.name, '`');
                return;
            default:
                text_ += '@' + std::to_string(expression.at) + '(';
                write_compound(expression);
                text_ += ')';
        }
    }

  private:
    void write_literal(const Value& value) {
        text_ += "@'";
        for (const char c : encode(value)) {
            if (c == '\\' || c == '\'') text_ += '\\';
            text_ += c;
        }
        text_ += '\'';
    }

    void write_compound(const Expression& expression) {
        const auto& parts = expression.parts;
        switch (expression.form) {
            case Form::kProperty:
                write(*parts[0]);
                text_ += '.' + in_quotes(expression.name, '`');
                break;
            case Form::kHasLabels:
                write(*parts[0]);
                for (const std::string& label : expression.names)
                    text_ += ':' + in_quotes(label, '`');
                break;
            case Form::kIndex:
            case Form::kSlice:
                write(*parts[0]);
                text_ += '[';
                if (parts[1]) write(*parts[1]);
                if (expression.form == Form::kSlice) {
                    text_ += "..";
                    if (parts[2]) write(*parts[2]);
                }
                text_ += ']';
                break;
            case Form::kList:
                text_ += '[';
                write_all(expression);
                text_ += ']';
                break;
            case Form::kMap:
                text_ += '{';
                for (std::size_t i = 0; i < parts.size(); ++i) {
                    text_ += (i == 0 ? "" : ",") + in_quotes(expression.names[i], '`') + ':';
                    write(*parts[i]);
                }
                text_ += '}';
                break;
            case Form::kOperator:
                write_operator(expression);
                break;
            case Form::kCase:
                write_case(expression);
                break;
            case Form::kComprehension:
                text_ += '[';
                write_loop(expression);
                text_ += ']';
                break;
            case Form::kReduce:
                text_ += "reduce(" + in_quotes(expression.names[0], '`') + '=';
                write(*parts[0]);
                text_ += ',' + in_quotes(expression.names[1], '`') + " IN ";
                write(*parts[1]);
                text_ += '|';
                write(*parts[2]);
                text_ += ')';
                break;
            case Form::kQuantifier:
                text_ += expression.name + '(';
                write_loop(expression);
                text_ += ')';
                break;
            default:
                text_ += expression.name + '(';
                write_all(expression);
                text_ += ')';
        }
    }

    void write_all(const Expression& expression) {
        for (std::size_t i = 0; i < expression.parts.size(); ++i) {
            if (i > 0) text_ += ',';
            write(*expression.parts[i]);
        }
    }

    void write_operator(const Expression& expression) {
        const std::string_view sign = kOperators[static_cast<std::size_t>(expression.op)];
        const bool is_before = expression.op == Operator::kNot || expression.op == Operator::kMinus;
        if (is_before) text_ += sign;
        write(*expression.parts[0]);
        if (!is_before) text_ += sign;
        if (expression.parts.size() > 1) write(*expression.parts[1]);
    }

    void write_case(const Expression& expression) {
        text_ += "CASE";
        const auto& parts = expression.parts;
        for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
            text_ += " WHEN ";
            write(*parts[i]);
            text_ += " THEN ";
            write(*parts[i + 1]);
        }
        text_ += " ELSE ";
        write(*parts.back());
        text_ += " END";
    }

    void write_loop(const Expression& expression) {
        const auto& parts = expression.parts;
        text_ += in_quotes(expression.names[0], '`') + " IN ";
        write(*parts[0]);
        if (parts[1]) {
            text_ += " WHERE ";
            write(*parts[1]);
        }
        if (parts.size() > 2 && parts[2]) {
            text_ += " | ";
            write(*parts[2]);
        }
    }

    std::string text_;
};

}  // namespace

std::string write_expression(const Expression& expression) {
    ExpressionWriter writer;
    writer.write(expression);
    return writer.take();
}

}  // namespace dlog::cypher
