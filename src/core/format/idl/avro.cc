/// Compiles Avro schemas (Avro 1.12, "Schema Declaration").
///
/// The canonical text has the attributes in the order of Avro's Java library, followed by the
/// others by name. Unlike Avro's Parsing Canonical Form, it keeps defaults and logical types.
#include <algorithm>
#include <deque>
#include <initializer_list>
#include <map>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "idl/avro_defaults.h"
#include "idl/compilers.h"

namespace dlog::idl {
namespace {

using serde::Field;
using serde::Kind;
using serde::Logical;
using serde::Type;
using serde::TypeId;

/// A namespace is copied into the name of each of its types.
constexpr std::size_t kAvroNameBytesMax = 500;

std::optional<Kind> primitive_kind(std::string_view name) {
    for (const Kind kind : {Kind::kNull, Kind::kBoolean, Kind::kInt, Kind::kLong, Kind::kFloat,
                            Kind::kDouble, Kind::kBytes, Kind::kString}) {
        if (name == name_of(kind)) return kind;
    }
    return std::nullopt;
}

Result<void> check_avro_name(std::string_view name) {
    if (!name.empty() && name.size() <= kAvroNameBytesMax && !is_digit(name[0]) &&
        std::ranges::all_of(name, is_name_character))
        return {};
    return std::unexpected("the name \"" + printable(name.substr(0, 60)) +
                           "\" is invalid: use at most 500 letters, digits and underscores, and "
                           "do not start with a digit");
}

Result<const JsonValue*> attribute(const JsonValue& object, std::string_view name,
                                   JsonValue::Kind kind) {
    const JsonValue* const value = object.find(name);
    if (value != nullptr && value->is(kind)) return value;
    const char* const noun = kind == JsonValue::Kind::kArray    ? "an array"
                             : kind == JsonValue::Kind::kNumber ? "a number"
                                                                : "a string";
    return std::unexpected(excerpt(object) + " needs " + noun + " as its \"" + std::string(name) +
                           '"');
}

Result<std::vector<std::string>> strings_of(const JsonValue& object, std::string_view name) {
    std::vector<std::string> texts;
    if (object.find(name) == nullptr) return texts;
    DLOG_TRY_ASSIGN(const JsonValue* array, attribute(object, name, JsonValue::Kind::kArray));
    for (const JsonValue& item : array->children) {
        if (!item.is(JsonValue::Kind::kString))
            return std::unexpected('"' + std::string(name) + "\" must contain only strings");
        texts.push_back(item.text);
    }
    return texts;
}

std::string qualified(std::string_view space, const std::string& name) {
    if (name.starts_with('.')) return name.substr(1);
    return space.empty() || name.contains('.') ? name : std::string(space) + '.' + name;
}

std::string_view namespace_of(std::string_view full_name) {
    return full_name.substr(0, full_name.contains('.') ? full_name.rfind('.') : 0);
}

/// Debezium states the unit of a time only in the attribute `connect.name`.
void apply_connect_name(const JsonValue& object, Type& type) {
    static constexpr std::pair<std::string_view, serde::Form> kNames[] = {
        {"io.debezium.time.Date", {Kind::kInt, Logical::kDate}},
        {"io.debezium.time.Time", {Kind::kInt, Logical::kTime, 3}},
        {"io.debezium.time.MicroTime", {Kind::kLong, Logical::kTime, 6}},
        {"io.debezium.time.NanoTime", {Kind::kLong, Logical::kTime, 9}},
        {"io.debezium.time.Timestamp", {Kind::kLong, Logical::kLocalTimestamp, 3}},
        {"io.debezium.time.MicroTimestamp", {Kind::kLong, Logical::kLocalTimestamp, 6}},
        {"io.debezium.time.NanoTimestamp", {Kind::kLong, Logical::kLocalTimestamp, 9}}};
    const JsonValue* const name = object.find("connect.name");
    for (const auto& [known, form] : kNames) {
        if (name != nullptr && name->text == known && type.is(form.kind)) type.form = form;
    }
}

/// An invalid logical type is ignored, as the specification requires.
void apply_logical_type(const JsonValue& object, Type& type) {
    struct Known {
        std::string_view name;
        serde::Form form;
    };
    static constexpr Known kKnown[] = {
        {"uuid", {Kind::kString, Logical::kUuid}},
        {"date", {Kind::kInt, Logical::kDate}},
        {"time-millis", {Kind::kInt, Logical::kTime, 3}},
        {"time-micros", {Kind::kLong, Logical::kTime, 6}},
        {"timestamp-millis", {Kind::kLong, Logical::kTimestamp, 3}},
        {"timestamp-micros", {Kind::kLong, Logical::kTimestamp, 6}},
        {"timestamp-nanos", {Kind::kLong, Logical::kTimestamp, 9}},
        {"local-timestamp-millis", {Kind::kLong, Logical::kLocalTimestamp, 3}},
        {"local-timestamp-micros", {Kind::kLong, Logical::kLocalTimestamp, 6}},
        {"local-timestamp-nanos", {Kind::kLong, Logical::kLocalTimestamp, 9}}};
    const JsonValue* const name = object.find("logicalType");
    if (name == nullptr) return apply_connect_name(object, type);
    for (const Known& known : kKnown) {
        if (known.name == name->text && type.is(known.form.kind)) type.form = known.form;
    }
    if (name->text == "uuid" && type.is(Kind::kFixed) && type.size == 16)
        type.form.logical = Logical::kUuid;
    if (name->text != "decimal" || (!type.is(Kind::kBytes) && !type.is(Kind::kFixed))) return;
    const auto number = [&](std::string_view key) {
        const JsonValue* const value = object.find(key);
        return value == nullptr ? 0 : parse_as<std::int32_t>(value->text).value_or(-1);
    };
    const std::int32_t precision = number("precision");
    const std::int32_t scale = number("scale");
    if (precision < 1 || scale < 0 || scale > std::min(precision, serde::kScaleMax)) return;
    type.form = {.kind = type.form.kind, .logical = Logical::kDecimal, .scale = scale};
    type.precision = precision;
}

/// The canonical text of a JSON object.
class Attributes {
  public:
    explicit Attributes(const JsonValue& object) {
        for (const JsonValue& member : object.children) others_[member.name] = &member;
    }

    /// Adds an attribute with this JSON in place of its own. Empty JSON drops the attribute.
    void set(std::string_view name, std::string_view json) {
        others_.erase(name);
        if (json.empty()) return;
        text_ += text_.empty() ? '{' : ',';
        append_json_string(text_, name);
        text_.append(":").append(json);
    }
    /// Adds the attributes that exist.
    void copy(std::initializer_list<std::string_view> names) {
        for (const std::string_view name : names) {
            std::string json;
            if (const auto own = others_.find(name); own != others_.end())
                append_json(json, *own->second);
            set(name, json);
        }
    }
    [[nodiscard]] std::string finish() && {
        while (!others_.empty()) copy({others_.begin()->first});
        return text_ + '}';
    }

  private:
    std::map<std::string_view, const JsonValue*> others_;
    std::string text_;
};

std::string json_of(std::string_view text) {
    std::string json;
    append_json_string(json, text);
    return json;
}

class AvroCompiler {
  public:
    Result<Compiled> run(std::string_view text, std::span<const Reference> references) && {
        // References come in any order, so they may use a type before its definition.
        allows_forward_names_ = true;
        for (const Reference& reference : references) {
            if (const auto parsed = parse_document(reference.text); !parsed) {
                return std::unexpected("in the reference " + printable(reference.name) + ": " +
                                       parsed.error());
            }
        }
        for (const auto& [name, named] : names_) {
            if (named.definition == nullptr) return std::unexpected(undefined(name));
        }
        allows_forward_names_ = false;
        DLOG_TRY_ASSIGN(const Parsed root, parse_document(text));
        table_.roots = {root.id};
        DLOG_TRY(convert_defaults(defaults_, table_));
        return Compiled{.canonical = root.text,
                        .normalized = root.text,
                        .compiled = write_table(std::move(table_))};
    }

  private:
    struct Parsed {
        TypeId id = 0;
        std::string text;
    };
    struct Named {
        TypeId id = 0;
        const JsonValue* definition = nullptr;
        std::size_t document = 0;
    };

    static std::string undefined(std::string_view name) {
        return "the type " + printable(name.substr(0, kAvroNameBytesMax)) +
               " is not defined: define it before its first use, or add a reference";
    }

    TypeId add(Type type) {
        table_.types.push_back(std::move(type));
        return static_cast<TypeId>(table_.types.size() - 1);
    }

    Named& declare(const std::string& name) {
        const auto [entry, is_new] = names_.try_emplace(name);
        if (is_new) entry->second.id = add({.form = {}, .name = name});
        return entry->second;
    }

    Result<Parsed> parse_document(std::string_view text) {
        DLOG_TRY_ASSIGN(JsonValue json, parse_json(text));
        return parse(documents_.emplace_back(std::move(json)), "");
    }

    Result<Parsed> parse_name(const std::string& name, std::string_view space) {
        if (const auto kind = primitive_kind(name)) {
            const auto [entry, is_new] = primitives_.try_emplace(*kind);
            if (is_new) entry->second = add({.form = {.kind = *kind}});
            return Parsed{entry->second, json_of(name)};
        }
        std::string full = qualified(space, name);
        if (!names_.contains(full) && names_.contains(name)) full = name;
        if (!names_.contains(full) && !allows_forward_names_)
            return std::unexpected(undefined(full));
        const bool is_local = !space.empty() && namespace_of(full) == space;
        const bool is_global = !space.empty() && name.starts_with('.') && !full.contains('.');
        const std::string shown = is_local    ? full.substr(space.size() + 1)
                                  : is_global ? name
                                              : full;
        return Parsed{declare(full).id, json_of(primitive_kind(shown) ? full : shown)};
    }

    Result<Parsed> parse_union(const JsonValue& array, std::string_view space) {
        Type type{.form = {.kind = Kind::kUnion}};
        std::set<std::string> tags;
        std::vector<std::string> texts;
        for (const JsonValue& item : array.children) {
            DLOG_TRY_ASSIGN(Parsed branch, parse(item, space));
            const std::string tag(name_of(table_[branch.id]));
            if (table_[branch.id].is(Kind::kUnion))
                return std::unexpected("a union cannot directly contain a union");
            if (!tags.insert(tag).second)
                return std::unexpected("a union contains " + printable(tag) + " twice");
            type.fields.push_back({.name = tag, .type = branch.id});
            texts.push_back(std::move(branch.text));
        }
        return Parsed{add(std::move(type)), '[' + joined(texts, ",") + ']'};
    }

    /// Adds a field to the record, and returns its text.
    Result<std::string> parse_field(const JsonValue& json, TypeId id, Type& record) {
        DLOG_TRY_ASSIGN(const JsonValue* name, attribute(json, "name", JsonValue::Kind::kString));
        DLOG_TRY(check_avro_name(name->text));
        const JsonValue* const declared = json.find("type");
        if (declared == nullptr) return std::unexpected("the field " + name->text + " has no type");
        const auto type = parse(*declared, namespace_of(record.name));
        if (!type && type.error().starts_with("field ")) return std::unexpected(type.error());
        if (!type)
            return std::unexpected("field " + record.name + '.' + name->text + ": " + type.error());
        DLOG_TRY_ASSIGN(auto aliases, strings_of(json, "aliases"));
        if (const JsonValue* value = json.find("default"))
            defaults_[{id, record.fields.size()}] = value;
        record.fields.push_back({.name = name->text,
                                 .type = type->id,
                                 .number = static_cast<std::int32_t>(record.fields.size()),
                                 .aliases = std::move(aliases)});
        Attributes text(json);
        text.copy({"name"});
        text.set("type", type->text);
        text.copy({"doc", "default", "order", "aliases"});
        return std::move(text).finish();
    }

    /// Fills in a record, enum or fixed.
    Result<void> parse_body(const JsonValue& json, TypeId id, Type& type, Attributes& text) {
        if (type.is(Kind::kFixed)) {
            DLOG_TRY_ASSIGN(const JsonValue* size,
                            attribute(json, "size", JsonValue::Kind::kNumber));
            if (!parse_into(size->text, type.size))
                return std::unexpected("the size of " + type.name + " is invalid");
            apply_logical_type(json, type);
            text.copy({"size"});
        } else if (type.is(Kind::kEnum)) {
            DLOG_TRY(attribute(json, "symbols", JsonValue::Kind::kArray));
            DLOG_TRY_ASSIGN(const auto symbols, strings_of(json, "symbols"));
            for (const std::string& symbol : symbols) {
                DLOG_TRY(check_avro_name(symbol));
                const auto number = static_cast<std::int32_t>(type.fields.size());
                type.fields.push_back({.name = symbol, .number = number});
            }
            if (const JsonValue* value = json.find("default");
                value && !value->is(JsonValue::Kind::kNull)) {
                if (std::ranges::count(symbols, value->text) == 0)
                    return std::unexpected("the default of " + type.name + " is not a symbol");
                type.default_symbol = value->text;
            }
            text.copy({"symbols", "default"});
        } else {
            DLOG_TRY_ASSIGN(const JsonValue* fields,
                            attribute(json, "fields", JsonValue::Kind::kArray));
            std::vector<std::string> texts;
            for (const JsonValue& field : fields->children) {
                DLOG_TRY_ASSIGN(texts.emplace_back(), parse_field(field, id, type));
            }
            text.set("fields", '[' + joined(texts, ",") + ']');
        }
        std::set<std::string_view> names;
        for (const Field& field : type.fields) {
            if (!names.insert(field.name).second)
                return std::unexpected(type.name + " contains " + field.name + " twice");
        }
        return {};
    }

    Result<Parsed> parse_named(const JsonValue& json, Kind kind, std::string_view outer_space) {
        DLOG_TRY_ASSIGN(const JsonValue* name, attribute(json, "name", JsonValue::Kind::kString));
        const JsonValue* const own_space = json.find("namespace");
        const bool has_space = own_space != nullptr && own_space->is(JsonValue::Kind::kString);
        const std::string full = qualified(has_space ? own_space->text : outer_space, name->text);
        const std::string_view space = namespace_of(full);
        const std::string simple = full.substr(full.rfind('.') + 1);
        DLOG_TRY(check_avro_name(simple));
        // Namespaces with hyphens are common, because older libraries did not check them.
        if (space.size() > kAvroNameBytesMax || full.starts_with('.') || primitive_kind(full))
            return std::unexpected("the name or the namespace of " + simple + " is invalid");
        Named& named = declare(full);
        const bool is_repeated = named.definition != nullptr;
        if (is_repeated && named.document == documents_.size())
            return std::unexpected("the type " + printable(full) + " is defined twice");
        if (!is_repeated) named.definition = &json;
        named.document = documents_.size();

        Type type{.form = {.kind = kind}, .name = full};
        DLOG_TRY_ASSIGN(type.aliases, strings_of(json, "aliases"));
        for (std::string& alias : type.aliases) alias = qualified(space, alias);
        Attributes text(json);
        text.copy({"type"});
        text.set("name", json_of(simple));
        text.set("namespace", space == outer_space ? "" : json_of(space));
        text.copy({"doc"});
        DLOG_TRY(parse_body(json, named.id, type, text));
        // Two documents may both contain a type, if they agree on it.
        if (is_repeated && !is_same_definition(*named.definition, json))
            return std::unexpected("the type " + printable(full) + " differs from its reference");
        table_.types[named.id] = std::move(type);
        return Parsed{named.id, std::move(text).finish()};
    }

    static bool is_same_definition(const JsonValue& one, const JsonValue& other) {
        const auto text_of = [](const JsonValue& json) {
            Attributes text(json);
            text.set("name", "");
            text.set("namespace", "");
            return std::move(text).finish();
        };
        return text_of(one) == text_of(other);
    }

    Result<Parsed> parse(const JsonValue& json, std::string_view space) {
        if (json.is(JsonValue::Kind::kString)) return parse_name(json.text, space);
        if (json.is(JsonValue::Kind::kArray)) return parse_union(json, space);
        if (!json.is(JsonValue::Kind::kObject))
            return std::unexpected(excerpt(json) + " is not a type");
        DLOG_TRY_ASSIGN(const JsonValue* declared,
                        attribute(json, "type", JsonValue::Kind::kString));
        const std::string& name = declared->text;
        if (name == "record" || name == "error") return parse_named(json, Kind::kRecord, space);
        if (name == "enum") return parse_named(json, Kind::kEnum, space);
        if (name == "fixed") return parse_named(json, Kind::kFixed, space);
        Attributes text(json);
        text.copy({"type"});
        Type type;
        if (name == "array" || name == "map") {
            const std::string key = name == "map" ? "values" : "items";
            const JsonValue* const item = json.find(key);
            if (item == nullptr) return std::unexpected(excerpt(json) + " has no \"" + key + '"');
            DLOG_TRY_ASSIGN(const Parsed parsed, parse(*item, space));
            text.set(key, parsed.text);
            type = {.form = {.kind = name == "map" ? Kind::kMap : Kind::kArray}, .item = parsed.id};
        } else {
            const auto kind = primitive_kind(name);
            const auto is_type = [](const JsonValue& member) { return member.name == "type"; };
            if (!kind || std::ranges::all_of(json.children, is_type))
                return parse_name(name, space);
            type.form.kind = *kind;
            apply_logical_type(json, type);
        }
        return Parsed{add(std::move(type)), std::move(text).finish()};
    }

    serde::Table table_;
    std::deque<JsonValue> documents_;
    std::map<std::string, Named> names_;
    std::map<Kind, TypeId> primitives_;
    AvroDefaults defaults_;
    bool allows_forward_names_ = false;
};

}  // namespace

Result<Compiled> compile_avro(std::string_view text, std::span<const Reference> references) {
    return AvroCompiler().run(text, references);
}

}  // namespace dlog::idl
