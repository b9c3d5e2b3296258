#include "base/json_tree.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "base/json.h"
#include "base/json_text.h"
#include "base/utf8.h"

namespace dlog {
namespace {

/// Receives the events of nlohmann's parser. Its own tree would round numbers to doubles.
struct JsonTreeBuilder {
    using enum JsonValue::Kind;

    bool null() { return add(kNull, "null"); }
    bool boolean(bool value) { return add(kBoolean, json_bool(value)); }
    bool number_integer(std::int64_t number) { return add(kNumber, std::to_string(number)); }
    bool number_unsigned(std::uint64_t number) { return add(kNumber, std::to_string(number)); }
    bool number_float(double, const std::string& text) { return add(kNumber, text); }
    bool string(std::string& text) { return add(kString, std::move(text)); }
    static bool binary(nlohmann::json::binary_t&) { return false; }
    bool start_object(std::size_t) { return start(kObject); }
    bool start_array(std::size_t) { return start(kArray); }
    bool end_object() {
        const bool keeps_all = options.duplicates == JsonOptions::Duplicates::kKeepAll;
        return (keeps_all || sort_members(*open.back())) && end_array();
    }
    bool end_array() {
        open.pop_back();
        return true;
    }
    bool key(std::string& text) {
        name = std::move(text);
        return true;
    }
    bool parse_error(std::size_t position, const std::string&, const nlohmann::json::exception&) {
        return fail("invalid JSON at byte " + std::to_string(position));
    }

    bool add(JsonValue::Kind kind, std::string text) {
        if (++count > options.values_max)
            return fail("it has more than " + std::to_string(options.values_max) + " values");
        std::vector<JsonValue>& siblings = open.back()->children;
        siblings.push_back({.kind = kind,
                            .position = static_cast<std::uint32_t>(siblings.size()),
                            .name = std::exchange(name, {}),
                            .text = std::move(text)});
        return true;
    }
    bool start(JsonValue::Kind kind) {
        if (open.size() > options.depth_max)
            return fail("the JSON is nested more than " + std::to_string(options.depth_max) +
                        " levels deep");
        if (!add(kind, {})) return false;
        open.push_back(&open.back()->children.back());
        return true;
    }
    bool sort_members(JsonValue& object) {
        std::vector<JsonValue>& members = object.children;
        // The last member with each name sorts first, so `unique` keeps it.
        std::ranges::sort(members, [](const JsonValue& a, const JsonValue& b) {
            return std::tie(a.name, b.position) < std::tie(b.name, a.position);
        });
        const auto twin = std::ranges::adjacent_find(members, {}, &JsonValue::name);
        if (twin != members.end() && options.duplicates == JsonOptions::Duplicates::kReject)
            return fail("the member " + json_string(twin->name.substr(0, 100)) + " occurs twice");
        members.erase(std::ranges::unique(twin, members.end(), {}, &JsonValue::name).begin(),
                      members.end());
        object.is_sorted = true;
        return true;
    }
    bool fail(std::string message) {
        error = std::move(message);
        return false;
    }

    const JsonOptions& options;
    JsonValue holder = {};
    std::vector<JsonValue*> open = {&holder};
    std::string name = {};
    std::size_t count = 0;
    std::string error = {};
};

}  // namespace

const JsonValue* JsonValue::find(std::string_view member) const {
    if (!is(Kind::kObject)) return nullptr;
    if (is_sorted) {
        const auto found = std::ranges::lower_bound(children, member, {}, &JsonValue::name);
        return found != children.end() && found->name == member ? &*found : nullptr;
    }
    const auto last =
        std::ranges::find(children.rbegin(), children.rend(), member, &JsonValue::name);
    return last == children.rend() ? nullptr : &*last;
}

std::vector<const JsonValue*> JsonValue::in_written_order() const {
    std::vector<const JsonValue*> ordered;
    for (const JsonValue& child : children) ordered.push_back(&child);
    if (is_sorted) std::ranges::sort(ordered, {}, &JsonValue::position);
    return ordered;
}

std::expected<JsonValue, std::string> parse_json(std::string_view text,
                                                 const JsonOptions& options) {
    // nlohmann's parser would take a zero byte for the end of the input.
    if (text.contains('\0')) return std::unexpected("it is not valid JSON");
    JsonTreeBuilder builder{options};
    if (!nlohmann::json::sax_parse(text, &builder)) return std::unexpected(builder.error);
    return std::move(builder.holder.children.front());
}

bool is_json_text(std::string_view text) {
    return !text.contains('\0') && !text.starts_with('\xEF') && nlohmann::json::accept(text);
}

void append_json(std::string& to, const JsonValue& json, MemberOrder order) {
    if (json.is(JsonValue::Kind::kString)) return append_json_string(to, json.text);
    const bool is_object = json.is(JsonValue::Kind::kObject);
    if (!is_object && !json.is(JsonValue::Kind::kArray)) {
        to += json.text;
        return;
    }
    const std::vector<const JsonValue*> written = json.in_written_order();
    to += is_object ? '{' : '[';
    for (std::size_t i = 0; i < written.size(); ++i) {
        const JsonValue& child = order == MemberOrder::kSorted ? json.children[i] : *written[i];
        if (i > 0) to += ',';
        if (is_object) {
            append_json_string(to, child.name);
            to += ':';
        }
        append_json(to, child, order);
    }
    to += is_object ? '}' : ']';
}

std::string excerpt(const JsonValue& json) {
    std::string text;
    append_json(text, json);
    const std::size_t shown = character_position(text, 60);
    return shown == text.size() ? text : text.substr(0, shown) + "...";
}

}  // namespace dlog
