/// The algebraic rewrites of `Query::optimize`. For each SELECT, from the outermost inward:
///
/// 1. The WHERE clause is split into its conjuncts.
/// 2. A conjunct on one source moves into that source. A conjunct on several becomes the condition
///    of the join that adds the last of them.
/// 3. A LIMIT directly over a UNION ALL is copied to its branches.
/// 4. Subqueries lose the columns that nothing refers to.
#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "sdk/select_tree.h"

namespace dlog::sdk {

namespace {

/// Pushdown copies column expressions into a condition, which could double it at each level.
constexpr std::size_t kPushedBytesMax = 2'000;

/// Appends the operands of "(a AND b)", recursively, or else the whole condition. The builder puts
/// each operator in parentheses of its own.
void add_conjuncts(std::string_view sql, std::vector<std::string>& conjuncts) {
    constexpr std::string_view kAnd = " AND ";
    int depth = 0;
    char quote = '\0';
    for (std::size_t i = 0; sql.starts_with('(') && i < sql.size(); ++i) {
        const char c = sql[i];
        if (quote != '\0') {
            if (c == quote) quote = '\0';
        } else if (c == '\'' || c == '"') {
            quote = c;
        } else if (c == '(' || c == ')') {
            depth += c == '(' ? 1 : -1;
            if (depth == 0) break;
        } else if (depth == 1 && sql.substr(i).starts_with(kAnd)) {
            const std::size_t right = i + kAnd.size();
            add_conjuncts(sql.substr(1, i - 1), conjuncts);
            add_conjuncts(sql.substr(right, sql.size() - 1 - right), conjuncts);
            return;
        }
    }
    conjuncts.emplace_back(sql);
}

/// Finds the column, and skips those whose names only begin with its name.
std::size_t find_reference(const std::string& sql, const std::string& column,
                           std::size_t from = 0) {
    for (; (from = sql.find(column, from)) != std::string::npos; ++from) {
        const char next = sql[from + column.size()];
        if (!is_name_character(next) && next != '"') break;
    }
    return from;
}

}  // namespace

struct Select::Optimizer {
    static void optimize(Select& select) {
        std::vector<std::string> conjuncts;
        for (const std::string& condition : std::exchange(select.where_, {})) {
            add_conjuncts(condition, conjuncts);
        }
        for (std::string& conjunct : conjuncts) {
            if (!push_down(conjunct, select)) select.where_.push_back(std::move(conjunct));
        }
        push_limit(select);
        const std::string sql = select.body(select.columns_);
        for (Source& source : select.sources_) {
            prune(source, sql);
            for (Select& branch : source.branches) optimize(branch);
        }
    }

    /// Returns false if the condition must stay in the WHERE clause.
    static bool push_down(const std::string& condition, Select& select) {
        std::vector<Source*> used;
        for (Source& source : select.sources_) {
            if (condition.contains(source.mark)) used.push_back(&source);
        }
        bool is_correlated = false;
        renamed(condition, [&](const std::string& mark) {
            is_correlated |= std::ranges::find(used, mark, &Source::mark) == used.end();
            return mark;
        });
        if (used.empty() || is_correlated || condition.contains(kOpaque)) return false;
        Source& last = *used.back();
        // Below an outer join, a row that fails the condition would come back padded with NULL.
        if (last.join == Source::Join::kLeft) return false;
        if (used.size() > 1) {
            last.join = Source::Join::kInner;
            last.on.push_back(condition);
            return true;
        }
        if (last.branches.empty() && select.sources_.size() > 1) make_subquery(last);
        // The branches of a union may have other column types than the union itself.
        if (last.branches.size() != 1) return false;
        std::optional<std::string> inside = in_subquery(condition, last);
        if (!inside) return false;
        last.branches[0].where_.push_back(*std::move(inside));
        return true;
    }

    static void make_subquery(Source& source) {
        Select scan;
        scan.read({.mark = new_mark(),
                   .names = source.names,
                   .topic = std::exchange(source.topic, {}),
                   .at = std::exchange(source.at, {})});
        source.branches.push_back(std::move(scan));
    }

    /// Returns the equivalent condition on the subquery's input, if there is one.
    static std::optional<std::string> in_subquery(std::string condition, const Source& source) {
        const Select& inner = source.branches[0];
        const bool is_one_group = inner.is_grouped_ && inner.group_.empty();
        if (inner.limit_ || inner.skip_ > 0 || is_one_group) return std::nullopt;
        if (has_opaque(inner.columns_)) return std::nullopt;
        for (std::size_t i = 0; i < source.names.size(); ++i) {
            const std::string column = source.mark + "." + source.names[i];
            const std::string& sql = inner.columns_[i];
            const bool is_key = std::ranges::find(inner.group_, sql) != inner.group_.end();
            for (std::size_t at = 0; (at = find_reference(condition, column, at)) != sql.npos;) {
                if (inner.is_grouped_ && !is_key) return std::nullopt;
                condition.replace(at, column.size(), sql);
                if (condition.size() > kPushedBytesMax) return std::nullopt;
            }
        }
        return condition;
    }

    static void push_limit(Select& select) {
        const bool is_plain = select.sources_.size() == 1 && select.where_.empty() &&
                              select.order_.empty() && !select.is_grouped_ &&
                              !select.is_distinct_ && !has_opaque(select.columns_);
        if (!select.limit_ || !is_plain || select.sources_[0].branches.size() < 2) return;
        constexpr std::uint64_t kRowsMax = std::numeric_limits<std::int64_t>::max();
        if (select.skip_ > kRowsMax || *select.limit_ > kRowsMax - select.skip_) return;
        for (Select& branch : select.sources_[0].branches) {
            branch.limit(*select.limit_ + select.skip_);
        }
    }

    /// `sql` is the statement that reads the source.
    static void prune(Source& source, const std::string& sql) {
        if (source.branches.empty()) return;
        for (std::size_t i = source.names.size(); i-- > 0 && source.names.size() > 1;) {
            // DISTINCT compares all columns. Without GROUP BY, only the aggregates make one row.
            const auto needs_column = [i](const Select& branch) {
                return branch.is_distinct_ || (branch.is_grouped_ && branch.group_.empty()) ||
                       branch.columns_[i].contains(kOpaque);
            };
            if (std::ranges::any_of(source.branches, needs_column)) continue;
            if (find_reference(sql, source.mark + "." + source.names[i]) != sql.npos) continue;
            const auto index = static_cast<std::ptrdiff_t>(i);
            source.names.erase(source.names.begin() + index);
            for (Select& branch : source.branches) {
                branch.columns_.erase(branch.columns_.begin() + index);
            }
        }
    }
};

void Select::optimize() {
    Optimizer::optimize(*this);
}

}  // namespace dlog::sdk
