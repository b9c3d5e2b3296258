#include "graphs/sparql/expression_text.h"

#include <algorithm>
#include <span>

#include "base/assert.h"
#include "graphs/sparql/signatures.h"

namespace dlog::sparql {

namespace {

class Writer {
  public:
    explicit Writer(const std::function<int(const Expression&)>& argument) : argument_(argument) {}

    void write(const Expression& expression) {
        const std::span<const Expression> arguments = expression.arguments;
        switch (expression.op) {
            case Operator::kTerm:
                text += expression.term;
                return;
            case Operator::kVariable:
            case Operator::kExists:
            case Operator::kNotExists:
            case Operator::kAggregate:
                text += '?' + std::to_string(argument_(expression));
                return;
            case Operator::kNot:
            case Operator::kNegate:
                text += expression.op == Operator::kNot ? "!(" : "-(";
                write(arguments[0]);
                text += ')';
                return;
            case Operator::kIn:
            case Operator::kNotIn:
                text += '(';
                write(arguments[0]);
                text += expression.op == Operator::kIn ? " IN " : " NOT IN ";
                write_list(arguments.subspan(1));
                text += ')';
                return;
            case Operator::kCast:
                text += expression.term;
                return write_list(arguments);
            case Operator::kCall:
                text +=
                    std::ranges::find(kSignatures, expression.function, &Signature::function)->name;
                return write_list(arguments);
            default: {
                const auto* const infix = std::ranges::find(kInfixes, expression.op, &Infix::op);
                DLOG_ASSERT(infix != kInfixes.end(), expression.op);
                return write_list(arguments, " " + std::string(infix->sign) + " ");
            }
        }
    }

    std::string text;

  private:
    void write_list(std::span<const Expression> arguments, std::string_view between = ", ") {
        text += '(';
        for (std::size_t i = 0; i < arguments.size(); ++i) {
            if (i > 0) text += between;
            write(arguments[i]);
        }
        text += ')';
    }

    const std::function<int(const Expression&)>& argument_;
};

}  // namespace

std::string expression_text(const Expression& expression,
                            const std::function<int(const Expression&)>& argument) {
    Writer writer(argument);
    writer.write(expression);
    return std::move(writer.text);
}

}  // namespace dlog::sparql
