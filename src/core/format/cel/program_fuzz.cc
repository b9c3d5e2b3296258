// The first line is an expression, and the rest is the JSON text of its variable. A result must not
// depend on the budget, unless that is exceeded.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "cel/program.h"

namespace {

using namespace dlog::cel;

struct FuzzedJson final : Variables {
    Value get(std::size_t /*index*/, Evaluation& evaluation) const override {
        return Value::json(text, evaluation);
    }
    std::string_view text;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    constexpr std::string_view kNames[] = {"x"};
    const std::string_view input(reinterpret_cast<const char*>(data), size);
    const std::string_view expression = input.substr(0, input.find('\n'));
    const auto program = Program::compile(expression, kNames);
    if (!program) return 0;
    FuzzedJson json;
    json.text = input.substr(expression.size());
    Evaluation large(50'000);
    Evaluation small(size % 256);
    const Value result = program->evaluate(json, large);
    const Value limited = program->evaluate(json, small);
    Evaluation first(10'000);
    Evaluation second(10'000);
    const std::string text = to_text(result, first);
    if (!small.is_exhausted() && to_text(limited, second) != text) std::abort();
    return 0;
}
