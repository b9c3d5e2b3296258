#include "dlog/query/select.h"

#include <algorithm>
#include <atomic>
#include <unordered_map>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "dlog/query/functions.h"
#include "sdk/time_travel.h"

namespace dlog::sdk {

namespace {

// These control characters never occur in literals or names (see `literal`, `quoted_name`).
constexpr char kMarkBegin = '\x01';  ///< followed by a number
constexpr char kMarkEnd = '\x02';
constexpr char kTimeSlot = '\x03';  ///< follows a topic that has no AT clause yet

/// The maximum length of a column expression that later steps copy inline. A longer one first
/// becomes a column of a subquery.
constexpr std::size_t kCopiedMax = 200;

std::string new_mark() {
    static std::atomic<std::uint64_t> last = 0;
    return kMarkBegin + std::to_string(++last) + kMarkEnd;
}

std::string quoted_name(std::string_view name) {
    std::string quoted = in_quotes(name, '"');
    // Replace control characters: no valid name has them, and the statement uses them as
    // placeholders.
    std::ranges::replace_if(
        quoted, [](char c) { return static_cast<unsigned char>(c) < ' '; }, '?');
    return quoted;
}

std::string order_text(const std::vector<OrderKey>& keys) {
    if (keys.empty()) return "";
    return "ORDER BY " + joined(keys, ", ", [](const OrderKey& key) {
               return key.sql + (key.is_descending ? " DESC" : "");
           });
}

/// Replaces each placeholder table alias in the string with the result of `rename`.
template <class Rename>
std::string renamed(std::string_view text, Rename rename) {
    std::string all;
    while (true) {
        const std::size_t begin = text.find(kMarkBegin);
        all += text.substr(0, begin);
        if (begin == std::string_view::npos) return all;
        const std::size_t end = text.find(kMarkEnd, begin);
        DLOG_ASSERT(end != std::string_view::npos, begin);
        all += rename(std::string(text.substr(begin, end + 1 - begin)));
        text.remove_prefix(end + 1);
    }
}

}  // namespace

Select::Select(std::string_view topic, std::vector<Field> fields) {
    const std::string mark = add_mark();
    from_ = quoted_name(topic) + " AS " + mark + kTimeSlot;
    for (const Field& field : fields) columns_.push_back(mark + "." + quoted_name(field.name));
    topics_.push_back({.name = std::string(topic), .fields = std::move(fields)});
}

std::string Select::add_mark() {
    return marks_.emplace_back(new_mark());
}

void Select::open_columns() {
    const bool has_long = std::ranges::any_of(
        columns_, [](const std::string& column) { return column.size() > kCopiedMax; });
    if (is_grouped_ || is_distinct_ || has_long) nest();
}

void Select::open_rows() {
    open_columns();
    if (limit_ || skip_ > 0) nest();
}

void Select::open_order() {
    if (is_distinct_ || limit_ || skip_ > 0) nest();
}

void Select::where(std::string_view condition) {
    where_.append(where_.empty() ? "" : " AND ").append(condition);
}

void Select::order(std::vector<OrderKey> keys) {
    order_ = std::move(keys);
}

void Select::group(const std::vector<std::string>& keys, std::vector<std::string> columns) {
    DLOG_ASSERT(!is_grouped_ && !is_distinct_ && !limit_, keys.size());
    is_grouped_ = true;
    group_ = joined(keys);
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
    for (std::size_t slot = 0; (slot = from_.find(kTimeSlot, slot)) != std::string::npos;) {
        from_.replace(slot, 1, at);
    }
}

void Select::join(Select right) {
    open_rows();
    right.open_rows();
    right.renew();
    adopt(right);
    from_ += " CROSS JOIN " + right.from_;
    if (!right.where_.empty()) where(right.where_);
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end());
}

void Select::join_left(Select right) {
    open_rows();
    right.renew();
    right.nest();
    adopt(right);
    from_ += " LEFT JOIN " + right.from_;
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end());
}

void Select::on(std::string_view condition) {
    from_.append(" ON ").append(condition);
}

void Select::number_rows() {
    if (is_grouped_ || is_distinct_ || limit_ || skip_ > 0) nest();
    columns_.push_back("row_number() OVER (" + order_text(order_) + ")");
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
    from_ += " JOIN " + right.from_;
    on("(" + number + " = " + right.columns_.back() + ")");
    columns_.insert(columns_.end(), right.columns_.begin(), right.columns_.end() - 1);
    order_ = {{.sql = number}};
}

void Select::expand(Select inner) {
    inner.open_rows();
    adopt(inner);
    from_ += " CROSS JOIN " + inner.from_;
    if (!inner.where_.empty()) where(inner.where_);
    columns_ = std::move(inner.columns_);
}

void Select::append(Select other) {
    other.renew();
    const std::string both =
        "((" + body(columns_) + ") UNION ALL (" + other.body(other.columns_) + "))";
    order_.clear();
    adopt(other);
    nest_as(both, columns_.size());
}

void Select::adopt(const Select& other) {
    topics_.insert(topics_.end(), other.topics_.begin(), other.topics_.end());
    marks_.insert(marks_.end(), other.marks_.begin(), other.marks_.end());
    // If this query is sorted, the other query's sort keys break its ties.
    if (!order_.empty()) order_.insert(order_.end(), other.order_.begin(), other.order_.end());
}

void Select::nest() {
    std::vector<std::string> inside = columns_;
    for (const OrderKey& key : order_) inside.push_back(key.sql);
    const std::size_t count = columns_.size();
    // The outer statement sorts. With LIMIT or OFFSET the inner one does too.
    std::vector<OrderKey> order = order_;
    if (!limit_ && skip_ == 0) order_.clear();
    nest_as("(" + body(inside) + ")", inside.size());
    for (std::size_t i = 0; i < order.size(); ++i) order[i].sql = columns_[count + i];
    columns_.resize(count);
    order_ = std::move(order);
}

void Select::nest_as(const std::string& table, std::size_t column_count) {
    const std::string mark = add_mark();
    std::vector<std::string> names;
    columns_.clear();
    for (std::size_t i = 1; i <= column_count; ++i) {
        names.push_back("c" + std::to_string(i));
        columns_.push_back(mark + "." + names.back());
    }
    from_ = table + " AS " + mark + "(" + joined(names) + ")";
    where_.clear();
    group_.clear();
    limit_.reset();
    skip_ = 0;
    is_distinct_ = is_grouped_ = false;
}

void Select::renew() {
    std::unordered_map<std::string, std::string> fresh;
    for (std::string& mark : marks_) mark = fresh[mark] = new_mark();
    const auto renew_text = [&fresh](std::string& text) {
        text = renamed(text, [&fresh](const std::string& mark) {
            const auto found = fresh.find(mark);
            return found == fresh.end() ? mark : found->second;
        });
    };
    renew_text(from_);
    renew_text(where_);
    renew_text(group_);
    for (std::string& column : columns_) renew_text(column);
    for (OrderKey& key : order_) renew_text(key.sql);
}

std::string Select::body(const std::vector<std::string>& columns) const {
    std::string text = is_distinct_ ? "SELECT DISTINCT " : "SELECT ";
    text += joined(columns) + " FROM " + from_;
    if (!where_.empty()) text += " WHERE " + where_;
    if (!group_.empty()) text += " GROUP BY " + group_;
    if (!order_.empty()) text += " " + order_text(order_);
    if (limit_) text += " LIMIT " + std::to_string(*limit_);
    if (skip_ > 0) text += " OFFSET " + std::to_string(skip_);
    return text;
}

std::string Select::text(const std::vector<Field>& output) const {
    DLOG_ASSERT(output.size() == columns_.size(), output.size(), columns_.size());
    std::vector<std::string> columns = columns_;
    for (std::size_t i = 0; i < output.size(); ++i) {
        if (output[i].kind == FieldKind::kTime) columns[i] = "epoch_ms(" + columns[i] + ")";
    }
    std::unordered_map<std::string, std::string> names;
    std::string text = renamed(body(columns), [&names](const std::string& mark) {
        return names.try_emplace(mark, "t" + std::to_string(names.size() + 1)).first->second;
    });
    std::erase(text, kTimeSlot);
    return text;
}

std::string function_name(std::string_view name) {
    const bool is_name = !name.empty() && std::ranges::all_of(name, is_name_character);
    return is_name ? std::string(name) : quoted_name(name);
}

}  // namespace dlog::sdk
