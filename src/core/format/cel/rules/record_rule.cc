#include "cel/rules/record_rule.h"

#include <algorithm>

#include "base/result.h"
#include "cel/rules/record_variables.h"

namespace dlog::rules {

std::expected<RecordRule, std::string> RecordRule::compile(
    std::string_view text, const std::vector<schema::Column>& columns) {
    RecordRule rule;
    DLOG_TRY_ASSIGN(rule.program_, cel::Program::compile(text, RecordVariables::kNames));
    if (!columns.empty()) rule.row_type_ = std::make_shared<const RowType>(columns);
    return rule;
}

std::expected<RecordRule, std::string> RecordRule::compile_condition(
    std::string_view text, const std::vector<schema::Column>& columns) {
    auto rule = compile(text, columns);
    if (!rule || rule->program_.may_be_bool()) return rule;
    return unexpected("the expression is not a condition, such as value.amount > 0");
}

std::uint64_t RecordRule::steps_max(const record::Record& record) {
    const std::size_t bytes = record.key.value_or(ByteView()).size() +
                              record.value.value_or(ByteView()).size() +
                              record.headers.bytes().size();
    return std::min<std::uint64_t>(50'000 + 16 * bytes, 4'000'000);
}

std::expected<bool, std::string> RecordRule::test(const record::Record& record,
                                                  std::int32_t partition,
                                                  std::uint64_t& steps) const {
    const std::uint64_t limit = steps_max(record);
    cel::Evaluation evaluation(limit);
    auto result = program_.test(RecordVariables(record, partition, row_type_.get()), evaluation);
    steps += std::min(evaluation.steps(), limit);
    return result;
}

cel::Value RecordRule::evaluate(const record::Record& record, std::int32_t partition,
                                cel::Evaluation& evaluation) const {
    return program_.evaluate(RecordVariables(record, partition, row_type_.get()), evaluation);
}

bool RecordRule::uses_value() const {
    return program_.uses(RecordVariables::kValue) || program_.uses(RecordVariables::kRaw);
}

}  // namespace dlog::rules
