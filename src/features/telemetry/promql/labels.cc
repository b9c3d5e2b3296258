#include "telemetry/promql/labels.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/json_cursor.h"
#include "base/text.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

// Encodes the name and the value, each as a four-byte length followed by its bytes.

void append_label(std::string& to, const Label& label) {
    for (const std::string_view text : {label.name, label.value}) {
        DLOG_ASSERT(text.size() <= UINT32_MAX, text.size());
        const auto size = static_cast<std::uint32_t>(text.size());
        to.append(reinterpret_cast<const char*>(&size), sizeof size).append(text);
    }
}

std::string_view take_text(std::string_view& rest) {
    std::uint32_t size = 0;
    std::memcpy(&size, rest.data(), sizeof size);
    const std::string_view text = rest.substr(sizeof size, size);
    rest.remove_prefix(sizeof size + size);
    return text;
}

Label take_label(std::string_view& rest) {
    return {.name = take_text(rest), .value = take_text(rest)};
}

bool needs_quotes(std::string_view name) {
    return name.empty() || is_digit(name[0]) || !std::ranges::all_of(name, is_name_character);
}

}  // namespace

Labels::Labels(const std::vector<Label>& labels) {
    std::vector<const Label*> order;
    for (const Label& label : labels) order.push_back(&label);
    std::ranges::sort(order, {}, [](const Label* label) { return std::pair(label->name, label); });
    for (std::size_t i = 0; i < order.size(); ++i) {
        const bool is_replaced = i + 1 < order.size() && order[i + 1]->name == order[i]->name;
        if (!is_replaced && !order[i]->value.empty()) append_label(bytes_, *order[i]);
    }
}

std::optional<Labels> Labels::from_json(std::string_view name, std::string_view json) {
    std::vector<std::string> texts;
    JsonCursor cursor(json);
    const auto take_member = [&](std::string_view key) {
        const std::string_view value = cursor.take_string();
        texts.push_back(string_in(key));
        texts.push_back(string_in(value));
        return !value.empty();
    };
    if (cursor.peek() != '{' || !cursor.take_children(take_member)) return std::nullopt;
    std::vector<Label> labels;
    for (std::size_t i = 0; i < texts.size(); i += 2) labels.push_back({texts[i], texts[i + 1]});
    labels.push_back({kNameLabel, name});
    return Labels(labels);
}

bool Labels::assign_key(std::string_view key) {
    bool is_value = false;
    for (std::string_view rest = key; !rest.empty() || is_value; is_value = !is_value) {
        std::uint32_t size = 0;
        if (rest.size() < sizeof size) return false;
        std::memcpy(&size, rest.data(), sizeof size);
        if (size > rest.size() - sizeof size) return false;
        rest.remove_prefix(sizeof size + size);
    }
    bytes_ = key;
    return true;
}

std::vector<Label> Labels::all() const {
    std::vector<Label> labels;
    for (std::string_view rest = bytes_; !rest.empty();) labels.push_back(take_label(rest));
    return labels;
}

std::string_view Labels::get(std::string_view name) const {
    for (std::string_view rest = bytes_; !rest.empty();) {
        if (const Label label = take_label(rest); label.name == name) return label.value;
    }
    return "";
}

Labels Labels::with(std::string_view name, std::string_view value) const {
    std::vector<Label> labels = all();
    labels.push_back({name, value});
    return Labels(labels);
}

template <class Keeps>
Labels Labels::filtered(Keeps keeps) const {
    Labels kept;
    for (std::string_view rest = bytes_; !rest.empty();) {
        if (const Label label = take_label(rest); keeps(label.name))
            append_label(kept.bytes_, label);
    }
    return kept;
}

Labels Labels::only(std::span<const std::string> names) const {
    return filtered([&](std::string_view name) {
        return std::binary_search(names.begin(), names.end(), name);
    });
}

Labels Labels::without(std::span<const std::string> names) const {
    return filtered([&](std::string_view name) {
        return !std::binary_search(names.begin(), names.end(), name);
    });
}

Labels Labels::without_name() const {
    return filtered([](std::string_view name) {
        return name != kNameLabel && name != "__type__" && name != "__unit__";
    });
}

std::string Labels::text() const {
    const auto text_of = [](const Label& label) {
        const std::string name(label.name);
        return (needs_quotes(name) ? quote(name) : name) + '=' + quote(label.value);
    };
    return '{' + joined(all(), ", ", text_of) + '}';
}

void Labels::append_json(std::string& to) const {
    to += '{';
    for (std::string_view rest = bytes_; !rest.empty();) {
        const Label label = take_label(rest);
        to += '"';
        append_json_text(to, label.name);
        to += "\":\"";
        append_json_text(to, label.value);
        to += rest.empty() ? "\"" : "\",";
    }
    to += '}';
}

bool Labels::operator<(const Labels& other) const {
    std::string_view mine = bytes_;
    std::string_view theirs = other.bytes_;
    while (!mine.empty() && !theirs.empty()) {
        if (const auto order = take_label(mine) <=> take_label(theirs); order != 0)
            return order < 0;
    }
    return !theirs.empty();
}

std::optional<Labels> labels_of(std::string_view name, std::string_view json) {
    if (name.empty()) return std::nullopt;
    return Labels::from_json(name, json.empty() ? "{}" : json);
}

bool is_label_name(std::string_view name) {
    return !name.empty() && is_utf8(name);
}

}  // namespace dlog::promql
