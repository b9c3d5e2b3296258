// The functions that make labels.
#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <span>

#include "base/ascii.h"
#include "base/result.h"
#include "promql/operations.h"

namespace dlog::promql {
namespace {

/// The names of a pattern's groups by their numbers. Most are empty.
std::vector<std::string_view> group_names(std::string_view pattern) {
    std::vector<std::string_view> names(1);
    bool is_in_class = false;
    for (std::size_t i = 0; i < pattern.size(); ++i) {
        const std::string_view rest = pattern.substr(i);
        if (rest[0] == '\\') {
            ++i;
        } else if (rest[0] == '[' || rest[0] == ']') {
            is_in_class = rest[0] == '[';
        } else if (!is_in_class && rest.starts_with("(?P<")) {
            names.push_back(rest.substr(4, rest.find('>') - 4));
        } else if (!is_in_class && rest[0] == '(' && !rest.starts_with("(?")) {
            names.emplace_back();
        }
    }
    return names;
}

/// A part of a replacement: a text, or a group of the match.
struct Piece {
    std::string_view text = {};
    std::optional<std::size_t> group = {};
};

/// Reads a replacement as Go's Regexp.Expand does: `$1`, `${1}`, `$name` and `$$`. A group that
/// does not exist is empty, and a `$` before anything else stands for itself.
std::vector<Piece> pieces_of(std::string_view rest, std::string_view pattern) {
    const std::vector<std::string_view> names = group_names(pattern);
    const auto is_in_name = [](char c) {
        return c == '_' || (c >= '0' && c <= '9') ||
               (lower_ascii(c) >= 'a' && lower_ascii(c) <= 'z');
    };
    std::vector<Piece> pieces;
    for (std::size_t dollar = rest.find('$'); dollar != std::string_view::npos;
         dollar = rest.find('$')) {
        pieces.push_back({rest.substr(0, dollar)});
        rest.remove_prefix(dollar + 1);
        const std::size_t brace = rest.starts_with('{') ? 1 : 0;
        const std::string_view name(rest.begin() + brace,
                                    std::find_if_not(rest.begin() + brace, rest.end(), is_in_name));
        if (name.empty() || (brace == 1 && !rest.substr(1 + name.size()).starts_with('}'))) {
            pieces.push_back({"$"});
            if (rest.starts_with('$')) rest.remove_prefix(1);
            continue;
        }
        rest.remove_prefix(name.size() + 2 * brace);
        std::size_t number = 0;
        const auto read = std::from_chars(name.begin(), name.end(), number);
        if (read.ptr != name.end() || read.ec != std::errc()) {
            const auto found = std::ranges::find(names, name);
            if (found == names.end()) continue;
            number = static_cast<std::size_t>(found - names.begin());
        }
        pieces.push_back({.group = number});
    }
    pieces.push_back({rest});
    return pieces;
}

/// Nested calls can double a label each, so its memory is counted as it grows.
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
    const std::vector<Piece> pieces = pieces_of(arguments[2].text, pattern);
    std::vector<std::string_view> groups(search->group_count() + 1);
    Rows rows = std::move(operation.operands[0]);
    for (Row& row : rows) {
        const std::string_view source = row.labels.get(arguments[3].text);
        DLOG_TRY(operation.context.work((source.size() + 1) * pattern.size()));
        if (!search->find(source, 0, groups)) continue;
        DLOG_TRY(operation.context.hold(target.size()));
        std::string value;
        for (const Piece& piece : pieces) {
            const bool is_group = piece.group && *piece.group < groups.size();
            DLOG_TRY(append_counted(operation.context, value,
                                    is_group ? groups[*piece.group] : piece.text));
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
    // The result has the labels that the selector asks for with a single "=".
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
