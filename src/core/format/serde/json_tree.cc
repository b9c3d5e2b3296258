#include "serde/json_tree.h"

#include <cstddef>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "base/text.h"
#include "base/utf8.h"

namespace dlog::serde {
namespace {

constexpr std::size_t kJsonDepthMax = 256;

/// Receives the events of nlohmann's parser.
struct TreeBuilder {
    bool null() { return add(Json::Kind::kNull, "null"); }
    bool boolean(bool value) { return add(Json::Kind::kBoolean, value ? "true" : "false"); }
    bool number_integer(std::int64_t n) { return add(Json::Kind::kNumber, std::to_string(n)); }
    bool number_unsigned(std::uint64_t n) { return add(Json::Kind::kNumber, std::to_string(n)); }
    bool number_float(double, const std::string& text) { return add(Json::Kind::kNumber, text); }
    bool string(std::string& text) { return add(Json::Kind::kString, std::move(text)); }
    static bool binary(nlohmann::json::binary_t&) { return false; }
    bool start_object(std::size_t) { return start(Json::Kind::kObject); }
    bool start_array(std::size_t) { return start(Json::Kind::kArray); }
    bool end_object() { return end_array(); }
    bool end_array() {
        open.pop_back();
        return true;
    }
    bool key(std::string& text) {
        name = std::move(text);
        return true;
    }
    bool parse_error(std::size_t position, const std::string&, const nlohmann::json::exception&) {
        error = "invalid JSON at byte " + std::to_string(position);
        return false;
    }

    bool add(Json::Kind kind, std::string text) {
        open.back()->children.push_back(
            {.kind = kind, .text = std::move(text), .name = std::exchange(name, {})});
        return true;
    }
    bool start(Json::Kind kind) {
        add(kind, {});
        open.push_back(&open.back()->children.back());
        if (open.size() > kJsonDepthMax + 1)
            error = "the JSON is nested more than " + plural(kJsonDepthMax, "level") + " deep";
        return error.empty();
    }

    Json holder;
    std::vector<Json*> open = {&holder};
    std::string name;
    std::string error;
};

}  // namespace

const Json* Json::find(std::string_view member) const {
    if (!is(Kind::kObject)) return nullptr;
    for (auto child = children.rbegin(); child != children.rend(); ++child) {
        if (child->name == member) return &*child;
    }
    return nullptr;
}

Result<Json> parse_json(std::string_view text) {
    // nlohmann's parser would take a zero byte for the end of the input.
    if (text.contains('\0')) return std::unexpected("invalid JSON: it contains a zero byte");
    TreeBuilder builder;
    if (!nlohmann::json::sax_parse(text, &builder)) return std::unexpected(builder.error);
    return std::move(builder.holder.children.front());
}

void append_json(std::string& to, const Json& json) {
    if (json.is(Json::Kind::kString)) return append_json_string(to, json.text);
    const bool is_object = json.is(Json::Kind::kObject);
    if (!is_object && !json.is(Json::Kind::kArray)) {
        to += json.text;
        return;
    }
    to += is_object ? '{' : '[';
    for (const Json& child : json.children) {
        if (&child != json.children.data()) to += ',';
        if (is_object) {
            append_json_string(to, child.name);
            to += ':';
        }
        append_json(to, child);
    }
    to += is_object ? '}' : ']';
}

std::string excerpt(const Json& json) {
    std::string text;
    append_json(text, json);
    const std::size_t shown = character_position(text, 60);
    return shown == text.size() ? text : text.substr(0, shown) + "...";
}

}  // namespace dlog::serde
