#include "builtins/jsonb.h"

#include <algorithm>
#include <forward_list>
#include <set>
#include <vector>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/numeral.h"
#include "builtins/result.h"

namespace dlog::builtins {
namespace {

using enum JsonKind;

/// Limits the digits that exponents add to one value, since a short 1e99999 expands hugely.
constexpr std::size_t kAddedDigitsMax = std::size_t{1} << 20;

/// A number of this length has fewer digits than `numeric` allows.
constexpr std::size_t kShortNumberBytes = 100;

class Parser {
  public:
    explicit Parser(std::string_view text) : cursor_(text) {}

    Result<std::string> parse() {
        std::string jsonb;
        jsonb.reserve(cursor_.rest().size() * 5 / 4);
        DLOG_TRY(read_value(jsonb, 0));
        if (!cursor_.is_at_end()) return invalid(cursor_.rest());
        return jsonb;
    }

  private:
    /// A member of an unfinished object, and its place in the output.
    struct Member {
        std::string_view key;
        std::size_t start = 0;
        std::size_t end = 0;
    };

    [[nodiscard]] static std::unexpected<contract::Error> invalid(std::string_view rest) {
        auto error =
            fail(sqlstate::kInvalidTextRepresentation, "invalid input syntax for type json");
        error.error().detail = rest.empty() ? "The input string ended unexpectedly."
                                            : "Unexpected input at " + cited(rest) + ".";
        return error;
    }

    Done read_value(std::string& to, std::size_t level) {
        const char first = cursor_.peek();
        if ((first == '[' || first == '{') && level == kJsonbLevelsMax)
            return fail(
                sqlstate::kStatementTooComplex,
                "the JSON has more than " + std::to_string(kJsonbLevelsMax) + " nesting levels");
        if (cursor_.take('[')) return read_array(to, level + 1);
        if (cursor_.take('{')) return read_object(to, level + 1);
        const std::string_view rest = cursor_.rest();
        const std::string_view scalar = first == '"' ? read_string(to) : cursor_.take_value(0);
        if (scalar.empty()) return invalid(rest);
        if (first == '-' || is_digit(first)) return append_number(to, scalar);
        if (first != '"') to += scalar;
        return {};
    }

    /// Appends the string with normalized escapes. Returns it as written, or empty if invalid.
    std::string_view read_string(std::string& to) {
        const std::string_view quoted = cursor_.take_string();
        if (cursor_.has_escapes())
            append_string(to, string_in(quoted));
        else
            to += quoted;
        return quoted;
    }

    Done read_array(std::string& to, std::size_t level) {
        to += '[';
        for (bool is_first = true; !cursor_.take(']'); is_first = false) {
            if (!is_first && !cursor_.take(',')) return invalid(cursor_.rest());
            if (!is_first) to += ", ";
            DLOG_TRY(read_value(to, level));
        }
        to += ']';
        return {};
    }

    Done read_object(std::string& to, std::size_t level) {
        const std::size_t first = members_.size();
        to += '{';
        while (!cursor_.take('}')) {
            if (members_.size() > first && !cursor_.take(',')) return invalid(cursor_.rest());
            if (members_.size() > first) to += ", ";
            const std::size_t start = to.size();
            const std::string_view quoted = read_string(to);
            if (quoted.empty()) return invalid(cursor_.rest());
            const std::string_view key = cursor_.has_escapes()
                                             ? escaped_keys_.emplace_front(string_in(quoted))
                                             : quoted.substr(1, quoted.size() - 2);
            if (!cursor_.take(':')) return invalid(cursor_.rest());
            to += ": ";
            DLOG_TRY(read_value(to, level));
            members_.push_back({.key = key, .start = start, .end = to.size()});
        }
        sort_members(std::span(members_).subspan(first), to);
        members_.resize(first);
        to += '}';
        return {};
    }

    /// Sorts the members at the end of `to`, and keeps the last one with each key.
    void sort_members(std::span<Member> members, std::string& to) {
        const auto order = [](const Member& one) { return std::pair(one.key.size(), one.key); };
        if (std::ranges::adjacent_find(members, std::greater_equal(), order) == members.end())
            return;
        const std::size_t start = members[0].start;
        unsorted_.assign(to, start);
        to.resize(start);
        std::ranges::sort(members, {},
                          [&](const Member& one) { return std::pair(order(one), one.start); });
        for (std::size_t i = 0; i < members.size(); ++i) {
            if (i + 1 < members.size() && members[i + 1].key == members[i].key) continue;
            if (to.size() > start) to += ", ";
            to.append(unsorted_, members[i].start - start, members[i].end - members[i].start);
        }
    }

    Done append_number(std::string& to, std::string_view written) {
        const bool has_exponent =
            std::ranges::any_of(written, [](char c) { return lower_ascii(c) == 'e'; });
        if (!has_exponent && written.size() <= kShortNumberBytes && !written.starts_with("-0")) {
            to += written;
            return {};
        }
        const auto number = Numeral::parse(written);
        const std::string text = number ? number->text() : "";
        added_digits_ += std::max(text.size(), written.size()) - written.size();
        if (!number || added_digits_ > kAddedDigitsMax)
            return fail(sqlstate::kNumericValueOutOfRange, "value overflows numeric format");
        to += text;
        return {};
    }

    JsonCursor cursor_;
    std::size_t added_digits_ = 0;
    std::vector<Member> members_;
    std::forward_list<std::string> escaped_keys_;
    std::string unsorted_;
};

// ---- Order

void append_count(std::string& key, std::size_t count) {
    for (int shift = 24; shift >= 0; shift -= 8) key += static_cast<char>(count >> shift);
}

/// The key ends with two zero bytes, which cannot occur inside an encoded string.
void append_text_key(std::string& key, std::string_view quoted) {
    for (const char c : string_in(quoted)) {
        key += c;
        if (c == '\0') key += '\1';
    }
    key.append(2, '\0');
}

void append_number_key(std::string& key, std::string_view text) {
    Numeral number = Numeral::parse(text).value_or(Numeral{});
    number.trim_zeros();
    key += number.is_negative ? '\0' : '\1';
    const std::size_t start = key.size();
    append_count(key, number.whole.size());
    key.append(number.whole).append(number.fraction).append(1, '\0');
    if (!number.is_negative) return;
    for (std::size_t at = start; at < key.size(); ++at) key[at] = static_cast<char>(~key[at]);
}

void append_key(std::string& key, std::string_view jsonb) {
    const JsonKind kind = kind_of(jsonb);
    key += static_cast<char>(kind);
    if (kind == kString) append_text_key(key, jsonb);
    if (kind == kNumber) append_number_key(key, jsonb);
    if (kind == kBoolean) key += jsonb[0];
    if (is_scalar(kind)) return;
    append_count(key, count_children(jsonb));
    for (JsonChildren children(jsonb); const auto child = children.next();) {
        if (kind == kObject) append_text_key(key, child->key);
        append_key(key, child->value);
    }
}

// ---- Changes

/// The result is valid JSON, and also normalized `jsonb` unless a key was added.
std::string joined(JsonKind kind, std::span<const JsonChild> children) {
    std::string json = kind == kObject ? "{" : "[";
    for (const JsonChild& child : children) {
        if (json.size() > 1) json += ", ";
        if (kind == kObject) json.append(child.key).append(": ");
        json += child.value;
    }
    return json + (kind == kObject ? '}' : ']');
}

std::string quoted(std::string_view text) {
    std::string string;
    append_string(string, text);
    return string;
}

class Editor {
  public:
    Editor(std::span<const Step> path, Edit edit, std::string_view value)
        : path_(path), edit_(edit), value_(value) {}

    [[nodiscard]] Result<std::string> edit(std::string_view json, std::size_t level) const {
        const std::string position = "path element at position " + std::to_string(level + 1);
        if (!path_[level]) return fail(sqlstate::kNullValueNotAllowed, position + " is null");
        const JsonKind kind = kind_of(json);
        if (is_scalar(kind)) return std::string(json);
        std::vector<JsonChild> children = children_of(json);
        const std::string key = quoted(*path_[level]);
        std::int64_t index = std::ranges::find(children, key, &JsonChild::key) - children.begin();
        if (kind == kArray) {
            const auto given = index_in(*path_[level]);
            if (!given)
                return fail(sqlstate::kInvalidTextRepresentation,
                            position + " is not an integer: " + cited(*path_[level]));
            index = *given < 0 ? *given + std::ssize(children) : *given;
        }
        const bool is_there = index >= 0 && index < std::ssize(children);
        const auto place =
            children.begin() + std::clamp<std::int64_t>(index, 0, std::ssize(children));
        std::string inner;
        if (level + 1 < path_.size()) {
            if (!is_there) return std::string(json);
            DLOG_TRY_ASSIGN(inner, edit(place->value, level + 1));
            place->value = inner;
        } else if (!is_there) {
            if (edit_ >= Edit::kReplaceOrAdd) children.insert(place, {key, value_});
        } else if (edit_ == Edit::kDelete) {
            children.erase(place);
        } else if (edit_ <= Edit::kReplaceOrAdd) {
            place->value = value_;
        } else if (kind == kObject) {
            return fail(sqlstate::kInvalidParameterValue, "cannot replace existing key",
                        "Try using the function jsonb_set to replace key value.");
        } else {
            children.insert(place + (edit_ == Edit::kInsertAfter ? 1 : 0), {key, value_});
        }
        return joined(kind, children);
    }

  private:
    std::span<const Step> path_;
    Edit edit_;
    std::string_view value_;
};

Done append_pretty(std::string& to, std::string_view jsonb, std::size_t level,
                   FitsMemory has_room) {
    constexpr std::size_t kIndent = 4;
    if (is_scalar(kind_of(jsonb))) {
        to += jsonb;
        return {};
    }
    to += jsonb.front();
    const char* separator = "\n";
    for (JsonChildren children(jsonb); const auto child = children.next(); separator = ",\n") {
        if (!has_room(to.size())) return too_long();
        to.append(separator).append(kIndent * (level + 1), ' ');
        if (!child->key.empty()) to.append(child->key).append(": ");
        DLOG_TRY(append_pretty(to, child->value, level + 1, has_room));
    }
    to.append("\n").append(kIndent * level, ' ').append(1, jsonb.back());
    return {};
}

}  // namespace

Result<std::string> to_jsonb(std::string_view json) {
    return Parser(json).parse();
}

std::string sort_key(std::string_view jsonb) {
    std::string key;
    // PostgreSQL 15 §8.14.4 sorts arrays after null, but an empty top-level array sorts first.
    if (jsonb != "[]") append_key(key, jsonb);
    return key;
}

bool has_key(std::string_view jsonb, std::string_view key) {
    const std::string string = quoted(key);
    for (JsonChildren children(jsonb); const auto child = children.next();)
        if ((child->key.empty() ? child->value : child->key) == string) return true;
    return jsonb == string;
}

Result<std::string> concatenated(std::string_view first, std::string_view second) {
    const JsonKind kind =
        kind_of(first) == kObject && kind_of(second) == kObject ? kObject : kArray;
    std::vector<JsonChild> all;
    for (const std::string_view part : {first, second}) {
        if (kind_of(part) != kind) {
            all.push_back({.key = {}, .value = part});
            continue;
        }
        for (JsonChildren children(part); const auto child = children.next();)
            all.push_back(*child);
    }
    return to_jsonb(joined(kind, all));
}

Result<std::string> without_keys(std::string_view jsonb, std::span<const Step> keys) {
    if (is_scalar(kind_of(jsonb)))
        return fail(sqlstate::kInvalidParameterValue, "cannot delete from scalar");
    std::set<std::string, std::less<>> strings;
    for (const Step& key : keys)
        if (key) strings.insert(quoted(*key));
    std::vector<JsonChild> children = children_of(jsonb);
    std::erase_if(children, [&](const JsonChild& child) {
        return strings.contains(child.key.empty() ? child.value : child.key);
    });
    return joined(kind_of(jsonb), children);
}

Result<std::string> without_element(std::string_view jsonb, std::int64_t index) {
    if (is_scalar(kind_of(jsonb)))
        return fail(sqlstate::kInvalidParameterValue, "cannot delete from scalar");
    if (kind_of(jsonb) == kObject)
        return fail(sqlstate::kInvalidParameterValue,
                    "cannot delete from object using integer index");
    std::vector<JsonChild> children = children_of(jsonb);
    if (index < 0) index += std::ssize(children);
    if (index >= 0 && index < std::ssize(children)) children.erase(children.begin() + index);
    return joined(kArray, children);
}

Result<std::string> edited(std::string_view jsonb, std::span<const Step> path, Edit edit,
                           std::string_view value) {
    if (is_scalar(kind_of(jsonb)))
        return fail(sqlstate::kInvalidParameterValue, edit == Edit::kDelete
                                                          ? "cannot delete path in scalar"
                                                          : "cannot set path in scalar");
    const bool is_empty = !JsonChildren(jsonb).next();
    if (path.empty() || (is_empty && edit < Edit::kReplaceOrAdd)) return std::string(jsonb);
    DLOG_TRY_ASSIGN(const std::string json, Editor(path, edit, value).edit(jsonb, 0));
    return to_jsonb(json);
}

Result<std::string> pretty(std::string_view jsonb, FitsMemory has_room) {
    std::string text;
    DLOG_TRY(append_pretty(text, jsonb, 0, has_room));
    return text;
}

}  // namespace dlog::builtins
