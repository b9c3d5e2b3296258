// Fuzzes queries. Each input is either rejected with a message, or evaluated within the limits.
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "telemetry/promql/evaluator.h"
#include "telemetry/promql/parser.h"
#include "telemetry/promql/testing_storage.h"

namespace dlog::promql {
namespace {

/// Cancels a query after a fixed amount of work.
class FuzzStorage final : public TestingStorage {
  public:
    FuzzStorage() {
        for (const char* name : {"a", "b"}) {
            for (const char* bound : {"1", "+Inf", "x"}) {
                series[Labels({{kNameLabel, name}, {"le", bound}})] = {
                    {0, 1}, {30'000, 5}, {60'000, 2}, {90'000, std::nan("")}, {120'000, kAbsent}};
            }
        }
        std::vector<Point>& native = series[Labels({{kNameLabel, "a"}})];
        for (const int schema : {1, 0, histograms::kCustomSchema}) {
            const Histogram one{.layout = {schema}, .count = 2, .sum = 3, .positive = {{0, 2}}};
            native.push_back(
                {std::ssize(native) * 30'000, box(histograms, std::make_shared<Histogram>(one))});
        }
    }
    bool is_cancelled() const override { return ++checks_ > 50; }

  private:
    mutable int checks_ = 0;
};

void check(const Expr& expr, const Query& query) {
    FuzzStorage storage;
    const Result<QueryResult> answer = evaluate(expr, query, storage);
    if (!answer && answer.error().message.empty()) std::abort();
    if (!answer) return;
    for (const Series& series : answer->series) {
        if (series.points.empty()) std::abort();
        for (const Point& point : series.points) {
            if (!Value(point.value, series.histograms).exists()) std::abort();
        }
    }
}

}  // namespace
}  // namespace dlog::promql

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::promql;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    (void)Labels::from_json("a", text);
    (void)parse_selector(text);
    const auto expr = parse(text);
    if (!expr && !expr.error().contains(": parse error: ")) std::abort();
    if (!expr) return 0;
    constexpr std::size_t kBytesMax = 1 << 20;
    check(*expr, {.text = text, .start_ms = 70'000, .end_ms = 70'000, .bytes_max = kBytesMax});
    if (expr->type == Type::kScalar || expr->type == Type::kVector)
        check(*expr, {.text = text, .end_ms = 150'000, .step_ms = 25'000, .bytes_max = kBytesMax});
    return 0;
}
