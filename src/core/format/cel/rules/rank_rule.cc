#include "cel/rules/rank_rule.h"

#include <cmath>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rank.h"
#include "base/result.h"
#include "cel/program.h"

namespace dlog::rules {

namespace {

constexpr std::string_view kRankVariables[] = {"value", "headers"};
constexpr std::size_t kRankedValue = 0;

bool is_ranked_header(const RankHeader& header) {
    return !header.name.starts_with("dlog-");
}

class RankedRecord final : public cel::Variables {
  public:
    RankedRecord(std::string_view value, std::span<const RankHeader> headers)
        : value_(value), headers_(headers) {}

    cel::Value get(std::size_t index, cel::Evaluation& evaluation) const override {
        using cel::Value;
        if (index == kRankedValue) return Value::json(value_, evaluation);
        // A map finds the first entry of a key, and of repeated headers the last counts.
        for (std::size_t i = headers_.size(); i-- > 0;) {
            const RankHeader& header = headers_[i];
            if (!is_ranked_header(header)) continue;
            entries_.push_back(Value::string_or_bytes(header.name));
            entries_.push_back(header.value ? Value::string_or_bytes(*header.value) : Value());
        }
        return Value::map(entries_);
    }

  private:
    std::string_view value_;
    std::span<const RankHeader> headers_;
    mutable std::vector<cel::Value> entries_;
};

/// All results share the order of doubles, because JSON does not distinguish 5 from 5.0.
std::expected<double, std::string> rank_number_of(cel::Value result) {
    constexpr std::int64_t kExactMax = std::int64_t{1} << 53;
    const auto exact = [](std::int64_t number) -> std::expected<double, std::string> {
        if (number >= -kExactMax && number <= kExactMax) return static_cast<double>(number);
        return std::unexpected("its result is too large to compare exactly: the limit is 2^53");
    };
    switch (result.type()) {
        case cel::Type::kError:
            return std::unexpected(std::string(result.text()));
        case cel::Type::kBool:
            return result.as_bool() ? 1.0 : 0.0;
        case cel::Type::kInt:
            return exact(result.as_int());
        case cel::Type::kUint:
            return exact(result.as_int() < 0 ? INT64_MAX : result.as_int());
        case cel::Type::kTimestamp:
            return exact(result.as_int() * 1'000'000 + result.nanos() / 1'000);
        case cel::Type::kDouble:
            if (std::isfinite(result.as_double())) return result.as_double();
            return std::unexpected("its result is not a finite number");
        default:
            return std::unexpected("its result has the type " +
                                   std::string(name_of(result.type())) +
                                   ": convert it with int(), double() or timestamp()");
    }
}

class CelRankRule final : public RankRule {
  public:
    explicit CelRankRule(cel::Program program) : program_(std::move(program)) {}

    std::expected<Rank, std::string> rank(std::string_view value,
                                          std::span<const RankHeader> headers) const override {
        // SQL would rank such a value after decoding it, and the cleaner before.
        if (uses_value() && value.starts_with('\0'))
            return std::unexpected("the value must be JSON, not in the schema registry's format");
        // An unused value must not affect the budget: it may be encrypted for some readers only.
        std::uint64_t bytes = uses_value() ? value.size() : 0;
        for (const RankHeader& header : headers) {
            if (is_ranked_header(header))
                bytes += 1 + header.name.size() + header.value.value_or("").size();
        }
        cel::Evaluation evaluation(rank_steps_max(bytes));
        const RankedRecord record(value, headers);
        DLOG_TRY_ASSIGN(const double number, rank_number_of(program_.evaluate(record, evaluation)));
        return rank_of_double(number);
    }

    bool uses_value() const override { return program_.uses(kRankedValue); }

  private:
    cel::Program program_;
};

}  // namespace

std::expected<CompactionStrategy, std::string> compile_strategy(CompactionStrategy strategy) {
    if (strategy.kind != CompactionStrategy::Kind::kRule || strategy.rule) return strategy;
    DLOG_TRY_ASSIGN(cel::Program program, cel::Program::compile(strategy.source, kRankVariables));
    strategy.rule = std::make_shared<const CelRankRule>(std::move(program));
    return strategy;
}

}  // namespace dlog::rules
