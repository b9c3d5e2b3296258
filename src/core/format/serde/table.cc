#include "serde/table.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <type_traits>
#include <utility>

#include "base/json_tree.h"
#include "base/text.h"
#include "serde/wire.h"

namespace dlog::serde {
namespace {

constexpr std::int64_t kTableVersion = 1;
constexpr std::size_t kTableItemsMax = 500'000;

// The members of each structure in their stored order, for both reading and writing.

auto stored_members(Form& f) {
    return std::tie(f.kind, f.logical, f.scale);
}
auto stored_members(Field& f) {
    return std::tie(f.name, f.type, f.number, f.aliases, f.default_json, f.presence, f.oneof,
                    f.is_packed, f.is_group);
}
auto stored_members(Type& t) {
    return std::tie(t.form, t.encoding, t.name, t.aliases, t.fields, t.item, t.size, t.precision,
                    t.default_symbol, t.nested);
}
auto stored_members(Table& t) {
    return std::tie(t.type, t.types, t.roots, t.package, t.program);
}

template <class T>
void store_part(std::string& to, T& part) {
    if constexpr (std::is_scalar_v<T>) {
        append_zig_zag(to, static_cast<std::int64_t>(part));
    } else if constexpr (std::is_same_v<T, std::string>) {
        append_varint(to, part.size());
        to += part;
    } else if constexpr (requires { part.begin(); }) {
        append_varint(to, part.size());
        for (auto& item : part) store_part(to, item);
    } else {
        std::apply([&](auto&... members) { (store_part(to, members), ...); }, stored_members(part));
    }
}

template <class T>
bool load_part(Input& input, std::size_t& items_left, T& part) {
    std::uint64_t size = 0;
    if constexpr (std::is_scalar_v<T>) {
        std::int64_t number = 0;
        if (!input.zig_zag(number)) return false;
        part = static_cast<T>(number);
        return true;
    } else if constexpr (std::is_same_v<T, std::string>) {
        std::string_view text;
        if (!input.varint(size) || !input.bytes(size, text)) return false;
        part = text;
        return true;
    } else if constexpr (requires { part.begin(); }) {
        if (!input.varint(size) || size > std::min(items_left, input.left())) return false;
        items_left -= size;
        part.resize(size);
        return std::ranges::all_of(part,
                                   [&](auto& item) { return load_part(input, items_left, item); });
    } else {
        return std::apply(
            [&](auto&... members) { return (load_part(input, items_left, members) && ...); },
            stored_members(part));
    }
}

bool is_valid_form(const Form& form, bool is_avro) {
    const bool is_avro_only =
        form.kind == Kind::kNull || form.kind == Kind::kFixed || form.kind == Kind::kUnion;
    const bool is_unsigned = form.kind == Kind::kUnsignedInt || form.kind == Kind::kUnsignedLong;
    if (form.kind > Kind::kUnion || (is_avro ? is_unsigned : is_avro_only)) return false;
    if (form.scale < 0 || form.scale > (form.logical == Logical::kDecimal ? kScaleMax : 9))
        return false;
    if (form.logical == Logical::kNone) return true;
    if (!is_avro) {
        return form.logical <= Logical::kNull &&
               form.kind == (form.logical == Logical::kNull ? Kind::kEnum : Kind::kRecord);
    }
    if (form.logical > Logical::kLocalTimestamp) return false;
    if (form.logical >= Logical::kDate) return form.kind == Kind::kInt || form.kind == Kind::kLong;
    return form.kind == Kind::kFixed ||
           form.kind == (form.logical == Logical::kUuid ? Kind::kString : Kind::kBytes);
}

bool is_valid_type(const Table& table, const Type& type) {
    const bool is_avro = table.type == SchemaType::kAvro;
    const auto exists = [&](TypeId id) { return id < table.types.size(); };
    if (!is_valid_form(type.form, is_avro) || !exists(type.item) || !is_utf8(type.name) ||
        !is_utf8(type.default_symbol) || !std::ranges::all_of(type.nested, exists))
        return false;
    if (type.is(Kind::kFixed) && type.form.logical == Logical::kUuid && type.size != 16)
        return false;
    for (const Field& field : type.fields) {
        if (!exists(field.type) || !is_utf8(field.name)) return false;
        if (type.is(Kind::kUnion) && table[field.type].is(Kind::kUnion)) return false;
        if (!field.default_json.empty() && !parse_json(field.default_json)) return false;
    }
    if (is_avro) return true;
    if (type.is(Kind::kArray)) return table[type.item].form.kind <= Kind::kRecord;
    if (type.is(Kind::kMap))
        return type.fields.size() == 2 && type.fields[0].number == 1 &&
               type.fields[1].number == 2 && table[type.fields[0].type].form.kind < Kind::kEnum;
    return type.form.logical != Logical::kWrapper || type.fields.size() == 1;
}

/// Whether the declarations of messages form a forest of limited height.
bool is_forest(const Table& table, const std::vector<TypeId>& level, std::vector<bool>& is_seen,
               int depth) {
    return std::ranges::all_of(level, [&](TypeId id) {
        if (id >= is_seen.size() || is_seen[id] || depth > kValueDepthMax) return false;
        is_seen[id] = true;
        return is_forest(table, table[id].nested, is_seen, depth + 1);
    });
}

std::string_view unqualified(std::string_view name) {
    return name.substr(name.rfind('.') + 1);
}

void collect_messages(const Table& table, const std::vector<TypeId>& level,
                      std::vector<std::int32_t>& indexes, std::vector<MessagePath>& messages) {
    indexes.push_back(0);
    for (const TypeId id : level) {
        if (table[id].is(Kind::kRecord)) messages.push_back({.type = id, .indexes = indexes});
        collect_messages(table, table[id].nested, indexes, messages);
        ++indexes.back();
    }
    indexes.pop_back();
}

}  // namespace

std::string write_table(Table table) {
    std::string compiled;
    append_zig_zag(compiled, kTableVersion);
    store_part(compiled, table);
    return compiled;
}

Result<Table> read_table(std::string_view compiled) {
    Input input(compiled);
    std::int64_t version = 0;
    std::size_t items_left = kTableItemsMax;
    Table table;
    const bool is_read = compiled.size() <= kCompiledBytesMax && input.zig_zag(version) &&
                         version == kTableVersion && load_part(input, items_left, table) &&
                         input.left() == 0;
    std::vector<bool> is_seen(table.types.size());
    if (is_read && table.type <= SchemaType::kJson &&
        (table.type != SchemaType::kAvro || table.roots.size() == 1) &&
        std::ranges::all_of(table.types, [&](auto& type) { return is_valid_type(table, type); }) &&
        is_forest(table, table.roots, is_seen, 0))
        return table;
    return std::unexpected("the compiled schema is too large, malformed, or from another version");
}

std::string_view name_of(Kind kind) {
    constexpr std::array<std::string_view, 16> kNames = {
        "null",  "boolean", "int",   "long", "uint32", "uint64", "float", "double",
        "bytes", "string",  "fixed", "enum", "record", "array",  "map",   "union"};
    static_assert(kNames.size() == std::to_underlying(Kind::kUnion) + 1);
    return kNames[std::to_underlying(kind)];
}

std::string_view name_of(const Type& type) {
    return type.name.empty() ? name_of(type.form.kind) : type.name;
}

std::string_view local_name(const Table& table, const Type& type) {
    const std::string_view name = type.name;
    const std::size_t size = table.package.size();
    const bool is_local = name.starts_with(table.package) && name.substr(size).starts_with('.');
    return is_local ? name.substr(size + 1) : name;
}

const Field* sole_branch(const Table& table, const Type& type) {
    if (!type.is(Kind::kUnion) || type.fields.size() > 2) return nullptr;
    const Field* sole = nullptr;
    for (const Field& branch : type.fields) {
        if (table[branch.type].is(Kind::kNull)) continue;
        if (sole != nullptr) return nullptr;
        sole = &branch;
    }
    return sole;
}

bool is_promotion(Kind writer, Kind reader) {
    const auto is_number = [](Kind kind) { return kind >= Kind::kInt && kind <= Kind::kDouble; };
    if (is_number(writer) && is_number(reader)) return writer < reader;
    return (writer == Kind::kBytes && reader == Kind::kString) ||
           (writer == Kind::kString && reader == Kind::kBytes);
}

bool names_match(const Type& writer, const Type& reader) {
    return unqualified(writer.name) == unqualified(reader.name) ||
           std::ranges::find(reader.aliases, writer.name) != reader.aliases.end();
}

const Field* find_branch(const Type& writer, const Table& table, const Type& reader) {
    const Field* renamed = nullptr;
    const Field* promoted = nullptr;
    for (const Field& branch : reader.fields) {
        const Type& type = table[branch.type];
        if (type.is(writer.form.kind)) {
            if (type.name == writer.name) return &branch;
            if (renamed == nullptr && names_match(writer, type)) renamed = &branch;
        } else if (promoted == nullptr && is_promotion(writer.form.kind, type.form.kind)) {
            promoted = &branch;
        }
    }
    return renamed != nullptr ? renamed : promoted;
}

std::vector<const Field*> match_fields(SchemaType type, const Type& writer, const Type& reader) {
    const auto key_of = [&](const Field& field) {
        return type == SchemaType::kAvro ? field.name : std::to_string(field.number);
    };
    std::map<std::string, const Field*> unused;
    for (const Field& field : writer.fields) unused.emplace(key_of(field), &field);
    const auto take = [&](const std::string& key) {
        const auto node = unused.extract(key);
        return node ? node.mapped() : nullptr;
    };
    std::vector<const Field*> matches;
    for (const Field& field : reader.fields) matches.push_back(take(key_of(field)));
    for (std::size_t i = 0; i < matches.size(); ++i) {
        for (const std::string& alias : reader.fields[i].aliases) {
            if (matches[i] == nullptr) matches[i] = take(alias);
        }
    }
    return matches;
}

std::vector<MessagePath> messages_of(const Table& table) {
    std::vector<MessagePath> messages;
    std::vector<std::int32_t> indexes;
    collect_messages(table, table.roots, indexes, messages);
    return messages;
}

}  // namespace dlog::serde
