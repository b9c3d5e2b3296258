#include "cel/rules/topic_rules.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/row_id.h"
#include "base/text.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "cel/rules/check_translation.h"
#include "cel/rules/record_rule.h"
#include "cel/rules/record_variables.h"

namespace dlog::rules {

namespace {

/// With `cel::kPatternsMax`, this bounds the time to compile a topic's rules, and their memory.
constexpr std::size_t kChecksBytesMax = 4 * kTranslationBytesMax;
constexpr std::size_t kChecksMax = 256;
/// The cost of formatting a violation.
constexpr std::uint64_t kViolationSteps = 32;

/// Each rejected record gets a copy of the message.
std::string abridged(std::string_view text) {
    const std::size_t end = character_position(text, 120);
    return printable(text.substr(0, end)) + (end < text.size() ? "..." : "");
}

/// Whether `rule` has `.name`, or a string that starts with this name.
bool mentions_member(std::string_view rule, std::string_view name) {
    for (std::size_t at = 0; (at = rule.find(name, at + 1)) != rule.npos;) {
        const std::string_view before = trim(rule.substr(0, at));
        const std::string_view after = rule.substr(at + name.size());
        if (!before.empty() && std::string_view(".'\"`").contains(before.back()) &&
            (after.empty() || !is_name_character(after.front())))
            return true;
    }
    return false;
}

}  // namespace

std::optional<std::string> find_lost_column(std::string_view rule,
                                            const std::vector<schema::Column>& before,
                                            const std::vector<schema::Column>& after) {
    const RowType old_row(before);
    const RowType new_row(after);
    for (const Field& column : old_row.columns()) {
        for (const std::string& name : {column.member, column.name}) {
            if (!mentions_member(rule, name) || old_row.find_column(name) != &column) continue;
            // A change of the type may move a column to a new member.
            const Field* const kept = new_row.find_column(column.member);
            const Field* const found = new_row.find_column(name);
            if (found == nullptr || (kept != nullptr && kept != found)) return name;
        }
    }
    return std::nullopt;
}

TopicRules::TopicRules(std::string_view rule, const std::vector<schema::Column>& columns,
                       bool is_validated, const std::vector<schema::Constraint>& constraints) {
    if (!columns.empty()) row_type_.emplace(columns);
    if (!rule.empty()) {
        auto program = cel::Program::compile(rule, RecordVariables::kNames);
        if (program)
            rule_ = {"the rule `" + abridged(rule) + '`', *std::move(program)};
        else
            invalid_rule_ = "this node cannot compile the topic's rule: " + program.error();
    }
    if (!is_validated || columns.empty()) return;
    const auto required = std::ranges::find(columns, true, &schema::Column::is_required);
    if (required != columns.end())
        no_nulls_ = abridged(required->name) + ": the column is NOT NULL, and the value is null";
    for (const schema::Constraint& constraint : constraints) add_constraint(constraint);
}

void TopicRules::add_constraint(const schema::Constraint& constraint) {
    const auto needs_sql = [&](std::string_view advice) {
        return "only SQL can check the constraint " + abridged(constraint.name) + ": " +
               std::string(advice) + ", or set schema.validation=false";
    };
    // These hold across rows, and only SQL's writers wait for each other's checks.
    const bool spans_rows = constraint.is_unique ||
                            constraint.kind == schema::ConstraintKind::kForeignKey ||
                            constraint.kind == schema::ConstraintKind::kReferencedBy;
    if (spans_rows || constraint.is_always) no_values_ = needs_sql("use INSERT or UPDATE");
    if (spans_rows) no_tombstones_ = needs_sql("use DELETE");
    if (constraint.kind != schema::ConstraintKind::kCheck || !untranslated_.empty()) return;
    add_check(constraint);
    if (!untranslated_.empty()) no_values_ = needs_sql("use INSERT or UPDATE");
}

void TopicRules::add_check(const schema::Constraint& check) {
    const std::string name = "the constraint " + abridged(check.name);
    const auto text = translate_check(check.condition, *row_type_);
    auto program = text
                       ? cel::Program::compile(*text, RecordVariables::kNames, kTranslationBytesMax)
                       : std::unexpected(text.error());
    if (program) {
        checks_.push_back(
            {name + ", CHECK (" + abridged(check.condition) + ')', *std::move(program)});
        std::size_t bytes = 0;
        std::size_t patterns = 0;
        for (const Condition& each : checks_) {
            bytes += each.program.text().size();
            patterns += each.program.pattern_count();
        }
        if (checks_.size() <= kChecksMax && bytes <= kChecksBytesMax &&
            patterns <= cel::kPatternsMax)
            return;
        program = std::unexpected("the table has too many CHECK constraints or patterns");
    }
    untranslated_ = name + " cannot be translated to a rule: " + program.error();
    checks_.clear();
}

bool TopicRules::is_empty() const {
    return !rule_ && checks_.empty() && invalid_rule_.empty() && no_values_.empty() &&
           no_tombstones_.empty() && no_nulls_.empty();
}

std::optional<std::string> TopicRules::find_violation(const record::Record& record,
                                                      BatchCheck& batch) const {
    const bool has_row_id = batch.uses_row_ids && record.key && is_row_id(as_text(*record.key));
    const bool is_tombstone = !record.value && (batch.is_compacted || has_row_id);
    if (!batch.is_from_sql) {
        const std::string& reason = is_tombstone                        ? no_tombstones_
                                    : record.value || no_nulls_.empty() ? no_values_
                                                                        : no_nulls_;
        if (!reason.empty()) return reason;
    }
    if (is_tombstone || batch.is_unfinished) return std::nullopt;
    if (!invalid_rule_.empty()) return invalid_rule_;
    const std::uint64_t steps_max = RecordRule::steps_max(record);
    cel::Evaluation evaluation(std::min(steps_max, batch.steps_left));
    auto violation = evaluate(record, batch, evaluation);
    // Whether a record is valid must not depend on the batch that it is in.
    batch.is_unfinished = evaluation.is_exhausted() && batch.steps_left < steps_max;
    const std::uint64_t steps =
        std::min(evaluation.steps(), steps_max) + (violation ? kViolationSteps : 0);
    batch.steps_left -= std::min(steps, batch.steps_left);
    return batch.is_unfinished ? std::nullopt : std::move(violation);
}

std::optional<std::string> TopicRules::evaluate(const record::Record& record,
                                                const BatchCheck& batch,
                                                cel::Evaluation& evaluation) const {
    const auto test = [&](const Condition& condition,
                          const RecordVariables& variables) -> std::optional<std::string> {
        const auto holds = condition.program.test(variables, evaluation);
        if (holds && *holds) return std::nullopt;
        return std::string(kViolationText) + condition.description +
               (holds ? "" : ": " + holds.error());
    };
    const std::optional<RowType>& columns = row_type_ ? row_type_ : batch.registry_columns;
    const RowType* const row_type = columns ? &*columns : nullptr;
    const RecordVariables variables(record, batch.partition, row_type);
    if (auto violation = rule_ ? test(*rule_, variables) : std::nullopt) return violation;
    if (batch.is_from_sql || checks_.empty()) return std::nullopt;
    record::Record nulls = record;
    nulls.value = as_bytes(std::string_view("{}"));
    const RecordVariables null_variables(nulls, batch.partition, row_type);
    for (const Condition& check : checks_) {
        if (auto violation = test(check, record.value ? variables : null_variables))
            return violation;
    }
    return std::nullopt;
}

}  // namespace dlog::rules
