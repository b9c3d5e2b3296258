#include "dlog/query/select.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <unordered_map>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "dlog/query/functions.h"
#include "sdk/select_tree.h"
#include "sdk/time_travel.h"

namespace dlog::sdk {

namespace {

/// The maximum length of a column expression that later steps copy inline. A longer one first
/// becomes a column of a subquery.
constexpr std::size_t kCopiedMax = 200;

std::string quoted_name(std::string_view name) {
    std::string quoted = in_quotes(name, '"');
    // Replace control characters: no valid name has them, and the statement uses them as
    // placeholders.
    std::ranges::replace_if(
        quoted, [](char c) { return static_cast<unsigned char>(c) < ' '; }, '?');
    return quoted;
}

/// SQL reads a bare integer in GROUP BY or ORDER BY as the position of a column.
std::string key_text(const std::string& sql) {
    return sql.find_first_not_of("-0123456789") == std::string::npos ? "(" + sql + " + 0)" : sql;
}

std::string keys_text(const std::vector<OrderKey>& keys) {
    return joined(keys, ", ", [](const OrderKey& key) {
        return key_text(key.sql) + (key.is_descending ? " DESC" : "");
    });
}

std::string order_text(const std::vector<OrderKey>& keys) {
    return keys.empty() ? "" : "ORDER BY " + keys_text(keys);
}

std::string limit_text(std::optional<std::uint64_t> limit, std::uint64_t skip) {
    return (limit ? " LIMIT " + std::to_string(*limit) : "") +
           (skip > 0 ? " OFFSET " + std::to_string(skip) : "");
}

/// Replaces the placeholders with t1, t2 and so on, in the order of their first use.
std::string without_placeholders(std::string_view text) {
    std::unordered_map<std::string, std::string> names;
    std::string plain = renamed(text, [&names](const std::string& mark) {
        return names.try_emplace(mark, "t" + std::to_string(names.size() + 1)).first->second;
    });
    std::erase(plain, kOpaque);
    return plain;
}

}  // namespace

std::string new_mark() {
    static std::atomic<std::uint64_t> last = 0;
    return kMarkBegin + std::to_string(++last) + kMarkEnd;
}

Select::Select() = default;
Select::Select(const Select& other) = default;
Select::Select(Select&& other) noexcept = default;
Select& Select::operator=(const Select& other) = default;
Select& Select::operator=(Select&& other) noexcept = default;
Select::~Select() = default;

Select::Select(std::string_view topic, std::vector<Field> fields) {
    std::vector<std::string> names;
    for (const Field& field : fields) names.push_back(quoted_name(field.name));
    read({.mark = new_mark(), .names = std::move(names), .topic = quoted_name(topic)});
    topics_.push_back({.name = std::string(topic), .fields = std::move(fields)});
}

void Select::read(Source source) {
    DLOG_ASSERT(sources_.empty() && columns_.empty(), sources_.size(), columns_.size());
    for (const std::string& name : source.names) columns_.push_back(source.mark + "." + name);
    sources_.push_back(std::move(source));
}

template <class Visit>
void Select::for_each_select(const Visit& visit) {
    visit(*this);
    for (Source& source : sources_) {
        for (Select& branch : source.branches) branch.for_each_select(visit);
    }
}

void Select::open_columns() {
    const bool has_long = std::ranges::any_of(
        columns_, [](const std::string& column) { return column.size() > kCopiedMax; });
    if (is_grouped_ || is_distinct_ || has_long || has_opaque(columns_)) nest();
}

void Select::open_rows() {
    open_columns();
    if (limit_ || skip_ > 0) nest();
}

void Select::open_order() {
    if (is_distinct_ || limit_ || skip_ > 0 || has_opaque(columns_)) nest();
}

void Select::where(std::string_view condition) {
    where_.emplace_back(condition);
}

void Select::order(std::vector<OrderKey> keys) {
    order_ = std::move(keys);
}

void Select::group(const std::vector<std::string>& keys, std::vector<std::string> columns) {
    DLOG_ASSERT(!is_grouped_ && !is_distinct_ && !limit_, keys.size());
    is_grouped_ = true;
    group_ = keys;
    columns_ = std::move(columns);
    order_.clear();
}

void Select::limit(std::uint64_t count) {
    limit_ = std::min(count, limit_.value_or(count));
}

void Select::skip(std::uint64_t count) {
    if (limit_) nest();
    skip_ += count;
}

void Select::make_distinct() {
    if (limit_ || skip_ > 0) nest();
    order_.clear();
    is_distinct_ = true;
}

void Select::set_time(TimePoint time) {
    const std::string at = " AT (TIMESTAMP => " + travel_time_sql(time) + ")";
    for_each_select([&at](Select& select) {
        for (Source& source : select.sources_) {
            if (source.branches.empty() && source.at.empty()) source.at = at;
        }
    });
}

void Select::join(Select right) {
    open_rows();
    right.open_rows();
    right.renew();
    adopt(right);
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end());
}

void Select::join_left(Select right) {
    open_rows();
    right.renew();
    right.nest();
    adopt(right);
    sources_.back().join = Source::Join::kLeft;
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end());
}

void Select::on(std::string_view condition) {
    sources_.back().on.emplace_back(condition);
}

void Select::number_rows() {
    open_rows();
    columns_.push_back(kOpaque + ("row_number() OVER (" + order_text(order_) + ")"));
    order_.clear();
    nest();
}

void Select::zip(Select right) {
    right.renew();
    right.number_rows();
    number_rows();
    const std::string number = columns_.back();
    columns_.pop_back();
    adopt(right);
    sources_.back().join = Source::Join::kInner;
    on("(" + number + " = " + right.columns_.back() + ")");
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end() - 1);
    order_ = {{.sql = number}};
}

void Select::expand(Select inner) {
    inner.open_rows();
    adopt(inner);
    columns_ = std::move(inner.columns_);
}

void Select::append(Select other) {
    other.renew();
    std::vector<Select> branches;
    branches.push_back(std::exchange(*this, Select()));
    branches.push_back(std::move(other));
    nest_as(std::move(branches));
}

void Select::adopt(Select& other) {
    topics_.insert(topics_.end(), other.topics_.begin(), other.topics_.end());
    std::ranges::move(other.sources_, std::back_inserter(sources_));
    where_.insert(where_.end(), other.where_.begin(), other.where_.end());
    // If this query is sorted, the other query's sort keys break its ties.
    if (!order_.empty()) order_.insert(order_.end(), other.order_.begin(), other.order_.end());
}

void Select::nest() {
    const std::size_t count = columns_.size();
    for (const OrderKey& key : order_) columns_.push_back(key.sql);
    // The outer statement sorts. With LIMIT or OFFSET the inner one does too.
    std::vector<OrderKey> order = order_;
    if (!limit_ && skip_ == 0) order_.clear();
    std::vector<Select> inner;
    inner.push_back(std::exchange(*this, Select()));
    nest_as(std::move(inner));
    for (std::size_t i = 0; i < order.size(); ++i) order[i].sql = columns_[count + i];
    columns_.resize(count);
    order_ = std::move(order);
}

void Select::nest_as(std::vector<Select> branches) {
    std::vector<std::string> names;
    for (std::size_t i = 1; i <= branches[0].columns_.size(); ++i) {
        names.push_back("c" + std::to_string(i));
    }
    for (Select& branch : branches) {
        std::ranges::move(std::exchange(branch.topics_, {}), std::back_inserter(topics_));
    }
    read({.mark = new_mark(), .names = std::move(names), .branches = std::move(branches)});
}

void Select::renew() {
    std::unordered_map<std::string, std::string> fresh;
    for_each_select([&fresh](Select& select) {
        for (const Source& source : select.sources_) fresh[source.mark] = new_mark();
    });
    const auto renew_text = [&fresh](std::string& text) {
        text = renamed(text, [&fresh](const std::string& mark) {
            const auto found = fresh.find(mark);
            return found == fresh.end() ? mark : found->second;
        });
    };
    for_each_select([&renew_text](Select& select) {
        for (Source& source : select.sources_) {
            renew_text(source.mark);
            std::ranges::for_each(source.on, renew_text);
        }
        std::ranges::for_each(select.where_, renew_text);
        std::ranges::for_each(select.group_, renew_text);
        std::ranges::for_each(select.columns_, renew_text);
        for (OrderKey& key : select.order_) renew_text(key.sql);
    });
}

std::string Select::body(const std::vector<std::string>& columns) const {
    constexpr std::string_view kJoins[] = {" CROSS JOIN ", " JOIN ", " LEFT JOIN "};
    std::string text = (is_distinct_ ? "SELECT DISTINCT " : "SELECT ") + joined(columns);
    for (const Source& source : sources_) {
        text += &source == sources_.data() ? " FROM " : kJoins[std::to_underlying(source.join)];
        if (source.branches.empty()) {
            text += source.topic + " AS " + source.mark + source.at;
        } else {
            const std::string all = joined(source.branches, " UNION ALL ", [](const Select& one) {
                return "(" + one.body(one.columns_) + ")";
            });
            // The query of a flat_map may refer to the sources before it.
            if (&source != sources_.data()) text += "LATERAL ";
            text += source.branches.size() > 1 ? "(" + all + ")" : all;
            text += " AS " + source.mark + "(" + joined(source.names) + ")";
        }
        if (!source.on.empty()) text += " ON " + joined(source.on, " AND ");
    }
    if (!where_.empty()) text += " WHERE " + joined(where_, " AND ");
    if (!group_.empty()) text += " GROUP BY " + joined(group_, ", ", key_text);
    if (!order_.empty()) text += " " + order_text(order_);
    return text + limit_text(limit_, skip_);
}

std::string Select::text(const std::vector<Field>& output) const {
    DLOG_ASSERT(output.size() == columns_.size(), output.size(), columns_.size());
    std::vector<std::string> columns = columns_;
    for (std::size_t i = 0; i < output.size(); ++i) {
        if (output[i].kind == FieldKind::kTime) columns[i] = "epoch_ms(" + columns[i] + ")";
    }
    return without_placeholders(body(columns));
}

void Select::add_plan(std::string indent, std::string& plan) const {
    const auto add = [&](const std::string& line) {
        plan += indent + line + "\n";
        indent += "  ";
    };
    if (limit_ || skip_ > 0) {
        add("Limit " + (limit_ ? std::to_string(*limit_) : "all") + limit_text({}, skip_));
    }
    if (!order_.empty()) add("Sort " + keys_text(order_));
    if (is_distinct_) add("Distinct");
    add((is_grouped_ ? "Aggregate " : "Project ") + joined(columns_) +
        (group_.empty() ? "" : " GROUP BY " + joined(group_)));
    if (!where_.empty()) add("Filter " + joined(where_, " AND "));
    add_join_plan(sources_.size(), indent, plan);
}

void Select::add_join_plan(std::size_t count, const std::string& indent, std::string& plan) const {
    constexpr const char* kJoins[] = {"Cross join", "Join ", "Left join "};
    const Source& source = sources_[count - 1];
    const std::string inner = count > 1 ? indent + "  " : indent;
    if (count > 1) {
        plan += indent + kJoins[std::to_underlying(source.join)] + joined(source.on, " AND ");
        plan += "\n";
        add_join_plan(count - 1, inner, plan);
    }
    if (source.branches.empty()) {
        plan += inner + "Scan " + source.topic + " AS " + source.mark + source.at + "\n";
        return;
    }
    plan += inner + (source.branches.size() > 1 ? "Union all " : "Subquery ") + source.mark + "(" +
            joined(source.names) + ")\n";
    for (const Select& branch : source.branches) branch.add_plan(inner + "  ", plan);
}

std::string Select::plan() const {
    std::string plan;
    add_plan("", plan);
    return without_placeholders(plan);
}

std::string function_name(std::string_view name) {
    const bool is_name = !name.empty() && std::ranges::all_of(name, is_name_character);
    return kOpaque + (is_name ? std::string(name) : quoted_name(name));
}

}  // namespace dlog::sdk
