#include "serde/jsonschema/value.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/assert.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/parse_number.h"

namespace dlog::jsonschema {
namespace {

constexpr std::size_t kNestingMax = 100;
constexpr std::size_t kValuesMax = 250'000;

/// A SAX handler for nlohmann's parser (json_sax).
class ValueBuilder {
  public:
    ValueBuilder() : open_(1) {}

    [[nodiscard]] std::expected<Value, std::string> take() {
        if (!error_.empty()) return std::unexpected(error_);
        DLOG_ASSERT(open_.size() == 1 && open_[0].items.size() == 1, open_.size());
        return std::move(open_[0].items[0]);
    }

    bool null() { return add(Value::Kind::kNull, "null"); }
    bool boolean(bool value) { return add(Value::Kind::kBoolean, json_bool(value)); }
    bool number_integer(std::int64_t value) { return add_number(std::to_string(value)); }
    bool number_unsigned(std::uint64_t value) { return add_number(std::to_string(value)); }
    bool number_float(double /*value*/, const std::string& text) { return add_number(text); }
    bool string(std::string& value) { return add(Value::Kind::kString, std::move(value)); }
    bool binary(std::vector<std::uint8_t>& /*value*/) { return false; }
    bool start_object(std::size_t /*size*/) { return open(Value::Kind::kObject); }
    bool start_array(std::size_t /*size*/) { return open(Value::Kind::kArray); }
    bool key(std::string& name) {
        name_ = std::move(name);
        return true;
    }
    bool end_object() {
        std::vector<Value>& members = open_.back().items;
        std::ranges::sort(members, {}, &Value::name);
        const auto twin = std::ranges::adjacent_find(members, {}, &Value::name);
        if (twin == members.end()) return end_array();
        return fail("the member " + json_string(twin->name.substr(0, 100)) + " occurs twice");
    }
    bool end_array() {
        open_[open_.size() - 2].items.back().items = std::move(open_.back().items);
        open_.pop_back();
        return true;
    }
    bool parse_error(std::size_t position, const std::string& /*token*/,
                     const nlohmann::detail::exception& /*error*/) {
        return fail("byte " + std::to_string(position) + " is not valid JSON");
    }

  private:
    bool add(Value::Kind kind, std::string text) {
        if (++count_ > kValuesMax)
            return fail("it has more than " + std::to_string(kValuesMax) + " values");
        std::vector<Value>& items = open_.back().items;
        items.push_back({.kind = kind,
                         .position = static_cast<std::uint32_t>(items.size()),
                         .name = std::exchange(name_, {}),
                         .text = std::move(text)});
        return true;
    }
    bool add_number(std::string text) { return add(Value::Kind::kNumber, std::move(text)); }
    bool open(Value::Kind kind) {
        if (open_.size() > kNestingMax)
            return fail("it is nested more than " + std::to_string(kNestingMax) + " levels deep");
        if (!add(kind, {})) return false;
        open_.emplace_back();
        return true;
    }
    bool fail(std::string error) {
        error_ = std::move(error);
        return false;
    }

    /// Collects the items of each open container. The first element receives the whole value.
    std::vector<Value> open_;
    std::string name_;
    std::size_t count_ = 0;
    std::string error_;
};

}  // namespace

Number Number::of(std::string_view text) {
    constexpr std::int64_t kExponentMax = 1'000'000'000'000;
    Number number{.is_negative = text.starts_with('-')};
    const std::size_t e = std::min(text.find_first_of("eE"), text.size());
    for (std::size_t i = e + 1; i < text.size(); ++i)
        if (text[i] >= '0')
            number.exponent = std::min(number.exponent * 10 + (text[i] - '0'), kExponentMax);
    if (text.substr(e).contains('-')) number.exponent = -number.exponent;
    bool is_fraction = false;
    for (const char c : text.substr(0, e)) {
        is_fraction |= c == '.';
        if (c < '0') continue;
        if (c != '0' || !number.digits.empty()) number.digits += c;
        if (number.digits.empty() == is_fraction) number.exponent += is_fraction ? -1 : 1;
    }
    number.digits.erase(number.digits.find_last_not_of('0') + 1);
    return number.digits.empty() ? Number() : number;
}

bool Number::is_multiple_of(const Number& divisor) const {
    DLOG_ASSERT(!divisor.digits.empty() && divisor.digits.size() <= kDivisorDigitsMax);
    if (digits.empty()) return true;
    const std::int64_t zeros =
        (exponent - std::ssize(digits)) - (divisor.exponent - std::ssize(divisor.digits));
    if (zeros < 0) return false;
    const auto modulus = parse_prefix<std::uint64_t>(divisor.digits);
    std::uint64_t rest = 0;
    for (const char c : digits) rest = (rest * 10 + static_cast<std::uint64_t>(c - '0')) % modulus;
    // The modulus has fewer than 64 factors 2 and 5, so further zeros cannot matter.
    for (std::int64_t i = 0; i < std::min<std::int64_t>(zeros, 64); ++i) rest = rest * 10 % modulus;
    return rest == 0;
}

std::strong_ordering Number::operator<=>(const Number& other) const {
    const auto sign = [](const Number& of) {
        return of.digits.empty() ? 0 : of.is_negative ? -1 : 1;
    };
    if (sign(*this) != sign(other)) return sign(*this) <=> sign(other);
    const auto by_size =
        exponent == other.exponent ? digits <=> other.digits : exponent <=> other.exponent;
    return is_negative ? 0 <=> by_size : by_size;
}

const Value* Value::find(std::string_view member) const {
    if (kind != Kind::kObject) return nullptr;
    const auto found = std::ranges::lower_bound(items, member, {}, &Value::name);
    return found != items.end() && found->name == member ? &*found : nullptr;
}

std::vector<const Value*> Value::in_written_order() const {
    std::vector<const Value*> ordered(items.size());
    for (const Value& item : items) ordered.at(item.position) = &item;
    return ordered;
}

std::expected<Value, std::string> parse_json(std::string_view text) {
    // The parser would take a zero byte for the end of the text, and skip a byte order mark.
    if (text.contains('\0') || text.starts_with('\xEF'))
        return std::unexpected("it is not valid JSON");
    ValueBuilder builder;
    nlohmann::json::sax_parse(text, &builder);
    return builder.take();
}

void append_json(std::string& to, const Value& value, MemberOrder order) {
    if (value.kind == Value::Kind::kString) return append_json_string(to, value.text);
    const bool is_object = value.kind == Value::Kind::kObject;
    if (!is_object && value.kind != Value::Kind::kArray) {
        to += value.text;
        return;
    }
    const std::vector<const Value*> written = value.in_written_order();
    to += is_object ? '{' : '[';
    for (std::size_t i = 0; i < written.size(); ++i) {
        const Value& item = order == MemberOrder::kSorted ? value.items[i] : *written[i];
        if (i > 0) to += ',';
        if (is_object) {
            append_json_string(to, item.name);
            to += ':';
        }
        append_json(to, item, order);
    }
    to += is_object ? '}' : ']';
}

std::strong_ordering compare(const Value& one, const Value& other, std::int64_t& steps) {
    ++steps;
    if (one.kind != other.kind) return one.kind <=> other.kind;
    if (one.kind == Value::Kind::kNumber) {
        steps += (std::ssize(one.text) + std::ssize(other.text)) / 8;
        return Number::of(one.text) <=> Number::of(other.text);
    }
    steps += std::min(std::ssize(one.text), std::ssize(other.text)) / 64;
    auto order = one.text <=> other.text;
    if (order == 0) order = one.items.size() <=> other.items.size();
    for (std::size_t i = 0; order == 0 && i < one.items.size(); ++i) {
        steps += std::ssize(one.items[i].name) / 64;
        order = one.items[i].name <=> other.items[i].name;
        if (order == 0) order = compare(one.items[i], other.items[i], steps);
    }
    return order;
}

}  // namespace dlog::jsonschema
