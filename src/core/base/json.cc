#include "base/json.h"

#include "base/hex.h"
#include "base/text.h"

namespace dlog {

std::string json_string(std::string_view text) {
    std::string out = "\"";
    append_json_text(out, text);
    return out + '"';
}

std::string json_bytes(const std::optional<ByteView>& bytes) {
    if (!bytes) return "null";
    const std::string_view text = as_text(*bytes);
    if (is_utf8(text)) return json_string(text);
    return json_object({{"hex", json_string(hex(*bytes))}});
}

std::string json_bool(bool value) {
    return value ? "true" : "false";
}

std::string json_array(const std::vector<std::string>& values) {
    std::string out = "[";
    for (const std::string& value : values) {
        if (out.size() > 1) out += ',';
        out += value;
    }
    return out + ']';
}

std::string json_object(std::initializer_list<std::pair<std::string_view, std::string>> members) {
    std::string out = "{";
    for (const auto& [name, value] : members) {
        if (out.size() > 1) out += ',';
        out += json_string(name) + ':' + value;
    }
    return out + '}';
}

}  // namespace dlog
