// Evaluates arbitrary bytes as an expression, over arguments that may not be valid terms.
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "graphs/sparql/evaluator.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/term.h"

namespace {

class NoEnvironment final : public dlog::sparql::Environment {
    std::uint64_t random() override { return 7; }
    std::optional<bool> matches(std::string_view text, std::string_view pattern,
                                std::string_view /*flags*/) override {
        return text.contains(pattern);
    }
    std::optional<std::string> replace(std::string_view text, std::string_view /*pattern*/,
                                       std::string_view /*replacement*/,
                                       std::string_view /*flags*/) override {
        return std::string(text);
    }
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::sparql;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const std::string_view first = text.substr(0, size / 2);
    const auto expression = parse_expression(text.substr(first.size()));
    NoEnvironment environment;
    const std::array<Argument, 3> arguments = {first,
                                               "\"7\"^^<http://www.w3.org/2001/XMLSchema#int>"};
    static_cast<void>(order_key(first));
    if (!expression) return 0;
    const Value value = evaluate(*expression, arguments, environment);
    if (!value.is_error() && !view_term(term_of(value))) std::abort();
    return 0;
}
