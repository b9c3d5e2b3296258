#include "idl/avro_defaults.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "base/json_text.h"
#include "base/utf8.h"
#include "serde/scalars.h"

namespace dlog::idl {
namespace {

using serde::Kind;

/// The functions return false if the value does not fit the type.
struct DefaultConverter {
    static constexpr std::size_t kWorkMax = 4 << 20;
    /// A record's default can refer to itself through the defaults of its fields.
    static constexpr int kDepthMax = 24;

    bool append_scalar(const serde::Type& type, const JsonValue& json) {
        std::string bytes;
        serde::Scalar value;
        if (type.is(Kind::kBytes) || type.is(Kind::kFixed)) {
            // Each character from U+0000 to U+00FF is one byte.
            if (!json.is(JsonValue::Kind::kString)) return false;
            for (std::string_view text = json.text; !text.empty();) {
                const char32_t code = take_character(text).code;
                if (code > 0xff) return false;
                bytes += static_cast<char>(code);
            }
            if (type.is(Kind::kFixed) && bytes.size() != type.size) return false;
            if (type.form.logical != serde::Logical::kNone &&
                bytes.size() > serde::kDecimalBytesMax)
                return false;
            value.bytes = bytes;
        } else {
            const auto parsed = serde::parse_scalar(type, json, bytes);
            // Only "NaN" and the infinities are numbers in the form of a string.
            const bool is_quoted = json.is(JsonValue::Kind::kString) && !type.is(Kind::kString);
            if (!parsed || (is_quoted && std::isfinite(parsed->real))) return false;
            value = *parsed;
        }
        serde::append_scalar(out, type.form, value);
        return true;
    }

    /// Takes the first branch that fits, as Avro 1.12 does.
    bool append_union(const serde::Type& type, const JsonValue& json, int depth) {
        const std::size_t start = out.size();
        return std::ranges::any_of(type.fields, [&](const serde::Field& branch) {
            out.resize(start);
            const bool is_tagged = !sole_branch(table, type) && !table[branch.type].is(Kind::kNull);
            if (is_tagged) append_name('{', branch.name);
            if (!append(branch.type, json, depth + 1)) return false;
            if (is_tagged) out += '}';
            return true;
        });
    }

    bool append_record(serde::TypeId id, const JsonValue& json, int depth) {
        const std::vector<serde::Field>& fields = table[id].fields;
        for (std::size_t i = 0; i < fields.size(); ++i) {
            const JsonValue* member = json.find(fields[i].name);
            work += json.children.size() / 16;
            if (const auto own = defaults.find({id, i}); !member && own != defaults.end())
                member = own->second;
            append_name(i == 0 ? '{' : ',', fields[i].name);
            if (member == nullptr || !append(fields[i].type, *member, depth + 1)) return false;
        }
        out += fields.empty() ? "{}" : "}";
        return true;
    }

    void append_name(char before, std::string_view name) {
        work += name.size();
        out += before;
        append_json_string(out, name);
        out += ':';
    }

    bool append(serde::TypeId id, const JsonValue& json, int depth) {
        const serde::Type& type = table[id];
        work += 4 + json.text.size() + static_cast<std::size_t>(type.form.scale);
        if (work > kWorkMax || depth > kDepthMax) return false;
        if (type.is(Kind::kUnion)) return append_union(type, json, depth);
        if (type.is(Kind::kEnum)) {
            append_json_string(out, json.text);
            return json.is(JsonValue::Kind::kString) &&
                   std::ranges::count(type.fields, json.text, &serde::Field::name) > 0;
        }
        if (type.form.kind < Kind::kEnum) return append_scalar(type, json);
        const bool is_array = type.is(Kind::kArray);
        if (!json.is(is_array ? JsonValue::Kind::kArray : JsonValue::Kind::kObject)) return false;
        if (type.is(Kind::kRecord)) return append_record(id, json, depth);
        char before = is_array ? '[' : '{';
        for (const JsonValue& child : json.children) {
            if (is_array) out += before;
            if (!is_array) append_name(before, child.name);
            if (!append(type.item, child, depth + 1)) return false;
            before = ',';
        }
        if (json.children.empty()) out += before;
        out += is_array ? ']' : '}';
        return true;
    }

    const serde::Table& table;
    const AvroDefaults& defaults;
    std::string out = {};
    std::size_t work = 0;
};

}  // namespace

serde::Result<void> convert_defaults(const AvroDefaults& defaults, serde::Table& table) {
    DefaultConverter converter{.table = table, .defaults = defaults};
    for (const auto& [place, json] : defaults) {
        serde::Field& field = table.types[place.first].fields[place.second];
        converter.out.clear();
        if (converter.append(field.type, *json, 0)) field.default_json = converter.out;
        if (converter.work > DefaultConverter::kWorkMax)
            return std::unexpected("the default of the field " + field.name + " is too large");
    }
    return {};
}

}  // namespace dlog::idl
