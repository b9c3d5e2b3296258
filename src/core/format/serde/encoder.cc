#include "serde/encoder.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/result.h"
#include "base/text.h"
#include "serde/output.h"
#include "serde/scalars.h"
#include "serde/wire.h"

namespace dlog::serde {
namespace {

constexpr const char* kNotNullable = "a value is required, because the field cannot be null";

/// The parts that both encoders share. Defaults can expand the input, so the work is limited.
class Encoder {
  public:
    Encoder(const Table& table, std::string& payload) : table_(table), out_(payload) {}

    [[nodiscard]] Result<void> located(Result<void> result) const {
        if (result || path_.empty()) return result;
        return std::unexpected("field " + path_ + ": " + result.error());
    }

  protected:
    Result<void> charge(std::size_t cost, int depth) {
        work_ += cost;
        if (work_ > (64 << 20)) return std::unexpected("the value is too large");
        if (depth > 2 * kValueDepthMax) return std::unexpected("the value is nested too deeply");
        return {};
    }

    /// Calls `write` with each field of the record, and its member or null.
    template <class Write>
    Result<void> for_each_field(const Type& type, const JsonValue& object, Write write) {
        if (!object.is(JsonValue::Kind::kObject)) return std::unexpected(misfit(type, object));
        std::map<std::string_view, const JsonValue*> members;
        for (const JsonValue& member : object.children) members[member.name] = &member;
        for (const Field& field : type.fields) {
            const auto member = members.extract(field.name);
            Result<void> result = charge(8, 0);
            if (result) result = write(field, member ? member.mapped() : nullptr);
            if (result) continue;
            prepend_field(path_, field.name);
            return result;
        }
        for (const auto& [name, member] : members) {
            if (member->is(JsonValue::Kind::kNull)) continue;
            return std::unexpected(type.name + " has no field " + printable(name.substr(0, 100)));
        }
        return {};
    }

    const Table& table_;
    std::string& out_;
    std::string storage_;

  private:
    std::string path_;
    std::size_t work_ = 0;
};

class AvroEncoder : public Encoder {
  public:
    using Encoder::Encoder;

    Result<void> write(const Type& type, const JsonValue& json, int depth) {
        DLOG_TRY(charge(8, depth));
        if (type.is(Kind::kUnion)) return write_union(type, json, depth);
        if (type.form.kind <= Kind::kEnum) return write_scalar(type, json);
        if (type.is(Kind::kRecord)) {
            return for_each_field(type, json, [&](const Field& field, const JsonValue* member) {
                return write_field(field, member, depth + 1);
            });
        }
        const bool is_map = type.is(Kind::kMap);
        if (!json.is(is_map ? JsonValue::Kind::kObject : JsonValue::Kind::kArray))
            return std::unexpected(misfit(type, json));
        if (!json.children.empty()) append_zig_zag(out_, std::ssize(json.children));
        for (const JsonValue& child : json.children) {
            if (is_map) write_string(child.name);
            DLOG_TRY(write(table_[type.item], child, depth + 1));
        }
        append_zig_zag(out_, 0);
        return {};
    }

  private:
    void write_string(std::string_view bytes) {
        append_zig_zag(out_, std::ssize(bytes));
        out_ += bytes;
    }

    [[nodiscard]] const Field* null_branch(const Type& type) const {
        if (!type.is(Kind::kUnion)) return nullptr;
        const auto branch = std::ranges::find(type.fields, "null", &Field::name);
        return branch == type.fields.end() ? nullptr : &*branch;
    }

    Result<void> write_field(const Field& field, const JsonValue* member, int depth) {
        const Type& type = table_[field.type];
        const bool is_nullable = type.is(Kind::kNull) || null_branch(type) != nullptr;
        if (member != nullptr && member->is(JsonValue::Kind::kNull) && !is_nullable)
            return std::unexpected(kNotNullable);
        if (member != nullptr) return write(type, *member, depth);
        if (field.default_json.empty()) {
            if (is_nullable) return write(type, JsonValue{}, depth);
            return std::unexpected("a value is required, because the field has no default");
        }
        DLOG_TRY(charge(field.default_json.size(), depth));
        DLOG_TRY_ASSIGN(const JsonValue value, parse_json(field.default_json));
        return write(type, value, depth);
    }

    Result<void> write_union(const Type& type, const JsonValue& json, int depth) {
        const JsonValue* value = &json;
        const Field* branch =
            json.is(JsonValue::Kind::kNull) ? null_branch(type) : sole_branch(table_, type);
        if (branch == nullptr && json.is(JsonValue::Kind::kObject) && json.children.size() == 1) {
            value = json.children.data();
            const auto tagged = std::ranges::find(type.fields, value->name, &Field::name);
            if (tagged != type.fields.end()) branch = &*tagged;
        }
        if (branch == nullptr) {
            const auto tag = [](const Field& each) { return each.name; };
            return std::unexpected(misfit(type, json) + "; write {\"TYPE\": value}, with one of " +
                                   joined(type.fields, ", ", tag).substr(0, 200));
        }
        append_zig_zag(out_, branch - type.fields.data());
        return write(table_[branch->type], *value, depth + 1);
    }

    Result<void> write_scalar(const Type& type, const JsonValue& json) {
        DLOG_TRY_ASSIGN(const Scalar value, parse_scalar(type, json, storage_));
        if (type.is(Kind::kEnum) &&
            (value.integer < 0 || value.integer >= std::ssize(type.fields) ||
             type.fields[value.integer].name != json.text))
            return std::unexpected(misfit(type, json));
        if (type.is(Kind::kBoolean)) {
            out_ += static_cast<char>(value.integer);
        } else if (type.is(Kind::kFloat)) {
            append_fixed(out_, static_cast<float>(value.real));
        } else if (type.is(Kind::kDouble)) {
            append_fixed(out_, value.real);
        } else if (type.is(Kind::kBytes) || type.is(Kind::kString)) {
            write_string(value.bytes);
        } else if (type.is(Kind::kFixed)) {
            out_ += value.bytes;
        } else if (!type.is(Kind::kNull)) {
            append_zig_zag(out_, value.integer);
        }
        return {};
    }
};

/// Writes fields in the order of their numbers and omits implicit zeros, as Protobuf's libraries
/// do, so that equal keys have equal bytes.
class ProtobufEncoder : public Encoder {
  public:
    using Encoder::Encoder;

    Result<void> write_message(const Type& type, const JsonValue& json, int depth) {
        DLOG_TRY(charge(8, depth));
        if (type.form.logical == Logical::kWrapper) return write_field(type.fields[0], json, depth);
        if (type.form.logical == Logical::kValue) return write_dynamic(type, json, depth);
        if (type.form.logical != Logical::kNone) return write_well_known(type, json);
        std::set<std::int32_t> oneofs;
        return for_each_field(type, json, [&](const Field& field, const JsonValue* member) {
            if (member == nullptr || member->is(JsonValue::Kind::kNull)) {
                if (member != nullptr && field.presence == Presence::kImplicit)
                    return Result<void>(std::unexpect, kNotNullable);
                if (field.presence != Presence::kRequired) return Result<void>();
                return Result<void>(std::unexpect, "a value is required");
            }
            if (field.oneof >= 0 && !oneofs.insert(field.oneof).second)
                return Result<void>(std::unexpect, "another field of its oneof has a value too");
            return write_field(field, *member, depth);
        });
    }

  private:
    void write_tag(std::int32_t number, Wire wire) {
        append_varint(out_, static_cast<std::uint64_t>(number) << 3 | std::to_underlying(wire));
    }

    /// Writes a length-delimited field, whose content `write` appends.
    template <class Write>
    Result<void> write_delimited(std::int32_t number, Write write) {
        write_tag(number, Wire::kBytes);
        const std::size_t start = out_.size();
        DLOG_TRY(write());
        std::string size;
        append_varint(size, out_.size() - start);
        out_.insert(start, size);
        return {};
    }

    Result<void> write_scalar(const Type& type, const JsonValue& json) {
        DLOG_TRY_ASSIGN(const Scalar value, parse_scalar(type, json, storage_));
        auto bits = static_cast<std::uint64_t>(value.integer);
        if (type.is(Kind::kFloat))
            bits = std::bit_cast<std::uint32_t>(static_cast<float>(value.real));
        if (type.is(Kind::kDouble)) bits = std::bit_cast<std::uint64_t>(value.real);
        if (type.encoding == Encoding::kZigZag) bits = codec::zig_zag(value.integer);
        const Wire wire = wire_of(type.form.kind, type.encoding);
        if (wire == Wire::kFixed32) {
            append_fixed(out_, static_cast<std::uint32_t>(bits));
        } else if (wire == Wire::kFixed64) {
            append_fixed(out_, bits);
        } else {
            append_varint(out_, wire == Wire::kBytes ? value.bytes.size() : bits);
            out_ += value.bytes;
        }
        return {};
    }

    Result<void> write_one(const Field& field, const Type& type, const JsonValue& json, int depth) {
        if (type.form.kind <= Kind::kEnum) {
            write_tag(field.number, wire_of(type.form.kind, type.encoding));
            return write_scalar(type, json);
        }
        if (!type.is(Kind::kRecord)) return std::unexpected(misfit(type, json));
        const auto write = [&] { return write_message(type, json, depth + 1); };
        if (!field.is_group) return write_delimited(field.number, write);
        write_tag(field.number, Wire::kGroup);
        DLOG_TRY(write());
        write_tag(field.number, Wire::kGroupEnd);
        return {};
    }

    Result<void> write_field(const Field& field, const JsonValue& json, int depth) {
        const Type& type = table_[field.type];
        if (type.form.kind <= Kind::kRecord) {
            const std::size_t start = out_.size();
            DLOG_TRY(write_one(field, type, json, depth));
            const std::size_t value =
                start + codec::unsigned_varlong_size(static_cast<std::uint64_t>(field.number) << 3);
            const bool is_zero = out_.find_first_not_of('\0', value) == std::string::npos;
            if (is_zero && field.presence == Presence::kImplicit) out_.resize(start);
            return {};
        }
        if (!json.is(type.is(Kind::kMap) ? JsonValue::Kind::kObject : JsonValue::Kind::kArray))
            return std::unexpected(misfit(type, json));
        const Type& item = table_[type.item];
        if (field.is_packed && !json.children.empty()) {
            return write_delimited(field.number, [&]() -> Result<void> {
                for (const JsonValue& child : json.children) DLOG_TRY(write_scalar(item, child));
                return {};
            });
        }
        for (const JsonValue& child : json.children) {
            const auto write_entry = [&]() -> Result<void> {
                const JsonValue key{.kind = JsonValue::Kind::kString, .text = child.name};
                DLOG_TRY(write_one(type.fields[0], table_[type.fields[0].type], key, depth));
                return write_one(type.fields[1], item, child, depth);
            };
            DLOG_TRY(type.is(Kind::kMap) ? write_delimited(field.number, write_entry)
                                         : write_one(field, item, child, depth));
        }
        return {};
    }

    /// Writes a google.protobuf.Value.
    Result<void> write_dynamic(const Type& type, const JsonValue& json, int depth) {
        constexpr std::int32_t kNumbers[] = {1, 4, 2, 3, 6, 5};  // by JsonValue::Kind
        const std::int32_t number = kNumbers[std::to_underlying(json.kind)];
        const auto field = std::ranges::find(type.fields, number, &Field::number);
        if (field == type.fields.end()) return std::unexpected(misfit(type, json));
        return write_field(*field, json, depth);
    }

    Result<void> write_well_known(const Type& type, const JsonValue& json) {
        const Logical logical = type.form.logical;
        std::vector<std::int64_t> parts;  // by field number, from 1
        if (logical == Logical::kDecimal) {
            const auto decimal = parse_decimal(type, json.text);
            if (!decimal) return std::unexpected(misfit(type, json));
            write_tag(1, Wire::kBytes);
            append_varint(out_, decimal->bytes.size());
            out_ += decimal->bytes;
            parts = {0, decimal->precision, decimal->scale};
        } else if (const auto at = parse_moment(logical, json.text); !at) {
            return std::unexpected(misfit(type, json));
        } else if (logical == Logical::kDate) {
            const CivilDate date = date_of(at->seconds / kDaySeconds);
            if (date.year < 1) return std::unexpected(misfit(type, json));
            parts = {date.year, date.month, date.day};
        } else if (logical == Logical::kTime) {
            parts = {at->seconds / 3600, at->seconds / 60 % 60, at->seconds % 60, at->nanos};
        } else {
            parts = {at->seconds, at->nanos};
        }
        for (std::size_t i = 0; i < parts.size(); ++i) {
            if (parts[i] == 0) continue;
            write_tag(static_cast<std::int32_t>(i + 1), Wire::kVarint);
            append_varint(out_, static_cast<std::uint64_t>(parts[i]));
        }
        return {};
    }
};

}  // namespace

Result<void> encode_payload(const Table& table, const MessagePath& root, const JsonValue& json,
                            std::string& payload) {
    if (table.type == SchemaType::kAvro) {
        AvroEncoder encoder(table, payload);
        return encoder.located(encoder.write(table[root.type], json, 0));
    }
    if (root.indexes != std::vector{0}) append_zig_zag(payload, std::ssize(root.indexes));
    for (const std::int32_t index : root.indexes) append_zig_zag(payload, index);
    ProtobufEncoder encoder(table, payload);
    return encoder.located(encoder.write_message(table[root.type], json, 0));
}

}  // namespace dlog::serde
