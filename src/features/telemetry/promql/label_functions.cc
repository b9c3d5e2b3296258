// The PromQL functions that create labels.
#include <algorithm>
#include <set>
#include <span>

#include "base/result.h"
#include "telemetry/promql/operations.h"

namespace dlog::promql {
namespace {

/// Each nested call can double a label's size, so memory is charged as the label grows.
Result<void> append_counted(Context& context, std::string& to, std::string_view text) {
    DLOG_TRY(context.hold(3 * text.size()));
    to += text;
    return {};
}

}  // namespace

Result<Rows> label_replace(const Operation& operation) {
    const std::vector<Expr>& arguments = operation.expr.operands;
    const std::string& target = arguments[1].text;
    const std::string& pattern = arguments[4].text;
    const auto search = compile_whole(pattern);
    if (!search)
        return execution_error("invalid regular expression in label_replace(): " + pattern);
    if (!is_label_name(target))
        return execution_error("invalid destination label name in label_replace(): " + target);
    const auto pieces = search->parse_replacement(arguments[2].text);
    std::vector<std::string_view> groups(search->group_count() + 1);
    Rows rows = std::move(operation.operands[0]);
    for (Row& row : rows) {
        const std::string_view source = row.labels.get(arguments[3].text);
        DLOG_TRY(operation.context.work((source.size() + 1) * pattern.size()));
        if (!search->find(source, 0, groups)) continue;
        DLOG_TRY(operation.context.hold(target.size()));
        std::string value;
        for (const auto& piece : pieces) {
            DLOG_TRY(append_counted(operation.context, value,
                                    piece.group ? groups[*piece.group] : piece.text));
        }
        row.labels = row.labels.with(target, value);
    }
    DLOG_TRY(merge_same_labels(rows));
    return rows;
}

Result<Rows> label_join(const Operation& operation) {
    const std::vector<Expr>& arguments = operation.expr.operands;
    const std::string& target = arguments[1].text;
    const std::span<const Expr> sources = std::span(arguments).subspan(3);
    for (const Expr& source : sources) {
        if (!is_label_name(source.text))
            return execution_error("invalid source label name in label_join(): " + source.text);
    }
    if (!is_label_name(target))
        return execution_error("invalid destination label name in label_join(): " + target);
    Rows rows = std::move(operation.operands[0]);
    for (Row& row : rows) {
        DLOG_TRY(operation.context.hold(target.size()));
        std::string value;
        for (const Expr& source : sources) {
            if (&source != sources.data())
                DLOG_TRY(append_counted(operation.context, value, arguments[2].text));
            DLOG_TRY(append_counted(operation.context, value, row.labels.get(source.text)));
        }
        row.labels = row.labels.with(target, value);
    }
    DLOG_TRY(merge_same_labels(rows));
    return rows;
}

Result<Rows> absent(const Operation& operation) {
    // The result has the labels for which the selector has a single "=" matcher.
    std::vector<Label> labels;
    std::set<std::string_view> known;
    for (const Matcher& matcher : operation.expr.operands[0].matchers) {
        const bool counts =
            matcher.kind == Matcher::Kind::kEqual && known.insert(matcher.name).second;
        labels.push_back({matcher.name, counts ? std::string_view(matcher.value) : ""});
    }
    Rows rows(1);
    DLOG_TRY_ASSIGN(rows[0],
                    operation.context.new_row(Labels(labels).without_name(), operation.grid.count));
    std::ranges::fill(rows[0].values, 1);
    for (const Row& row : operation.operands[0]) {
        for (std::size_t step = 0; step < row.values.size(); ++step) {
            if (!is_absent(row.values[step])) rows[0].values[step] = kAbsent;
        }
    }
    return rows;
}

}  // namespace dlog::promql
