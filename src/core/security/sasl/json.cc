#include "sasl/json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json.h"

namespace dlog::sasl {

using nlohmann::json;

struct Json::Value {
    /// Keeps `object` alive. A copy would recurse on each level of nesting.
    std::shared_ptr<const json> document;
    const json& object;
};

namespace {

/// Returns null if `path` does not exist.
const json* find(const json& object, std::string_view path) {
    if (!object.is_object()) return nullptr;
    if (const auto found = object.find(path); found != object.end()) return &*found;
    const std::size_t dot = path.find('.');
    if (dot == path.npos) return nullptr;
    const auto outer = object.find(path.substr(0, dot));
    return outer == object.end() ? nullptr : find(*outer, path.substr(dot + 1));
}

bool is_shallow(const json& value, int depth_left) {
    if (!value.is_structured()) return true;
    return depth_left > 0 && std::all_of(value.begin(), value.end(), [&](const json& one) {
               return is_shallow(one, depth_left - 1);
           });
}

}  // namespace

std::optional<Json> Json::parse(std::string_view text) {
    if (text.size() > kBytesMax) return std::nullopt;
    json parsed = json::parse(text, /*cb=*/nullptr, /*allow_exceptions=*/false);
    if (!parsed.is_object()) return std::nullopt;
    const auto document = std::make_shared<const json>(std::move(parsed));
    return Json(std::make_shared<Value>(document, *document));
}

bool Json::has(std::string_view path) const {
    return find(value_->object, path) != nullptr;
}

bool Json::is_null(std::string_view path) const {
    const json* const found = find(value_->object, path);
    return found == nullptr || found->is_null();
}

std::optional<std::size_t> Json::length(std::string_view path) const {
    const json* const found = find(value_->object, path);
    if (found == nullptr || !found->is_array()) return std::nullopt;
    return found->size();
}

std::optional<std::string> Json::text(std::string_view path) const {
    const json* const found = find(value_->object, path);
    if (found == nullptr || !found->is_string()) return std::nullopt;
    return found->get<std::string>();
}

std::optional<double> Json::number(std::string_view path) const {
    const json* const found = find(value_->object, path);
    if (found == nullptr || !found->is_number()) return std::nullopt;
    return found->get<double>();
}

std::optional<std::vector<std::string>> Json::texts(std::string_view path) const {
    const json* const found = find(value_->object, path);
    if (found == nullptr) return std::nullopt;
    if (found->is_string()) return std::vector{found->get<std::string>()};
    if (!found->is_array()) return std::nullopt;
    std::vector<std::string> texts;
    for (const json& one : *found) {
        if (!one.is_string()) return std::nullopt;
        texts.push_back(one.get<std::string>());
    }
    return texts;
}

std::vector<Json> Json::objects(std::string_view path) const {
    std::vector<Json> objects;
    const json* const found = find(value_->object, path);
    if (found == nullptr || !found->is_array()) return objects;
    for (const json& one : *found) {
        if (one.is_object())
            objects.push_back(Json(std::make_shared<Value>(value_->document, one)));
    }
    return objects;
}

std::vector<std::string> Json::members() const {
    // `dump` recurses on each level.
    constexpr int kDepthMax = 16;
    std::vector<std::string> members;
    for (const auto& [name, value] : value_->object.items()) {
        if (is_shallow(value, kDepthMax)) members.push_back(json_string(name) + ':' + value.dump());
    }
    return members;
}

}  // namespace dlog::sasl
