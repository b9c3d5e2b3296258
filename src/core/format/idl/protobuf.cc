/// Compiles Protobuf schemas with libprotobuf's parser and descriptor pool.
#include <google/protobuf/any.pb.h>
#include <google/protobuf/api.pb.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/descriptor_database.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "idl/compilers.h"
#include "serde/scalars.h"

namespace dlog::idl {
namespace {

namespace pb = google::protobuf;
using serde::Encoding;
using serde::Kind;
using serde::Logical;
using serde::TypeId;

/// The name that Confluent's registry gives the file of a schema.
constexpr std::string_view kOwnFile = "default";
/// libprotobuf's parser recurses without a limit.
constexpr int kBracketDepthMax = 64;

/// Finds and parses a schema and its imports, and keeps the first error.
class ProtoFiles final : public pb::DescriptorDatabase,
                         public pb::DescriptorPool::ErrorCollector,
                         public pb::io::ErrorCollector {
  public:
    ProtoFiles(std::string_view text, std::span<const Reference> references)
        : text_(text), references_(references), pool_(this, this) {}

    /// The descriptor lives as long as this object.
    Result<const pb::FileDescriptor*> build() {
        const pb::FileDescriptor* const file = pool_.FindFileByName(std::string(kOwnFile));
        if (file == nullptr) return std::unexpected(printable(error_.substr(0, 1000)));
        return file;
    }

  private:
    bool FindFileByName(const std::string& name, pb::FileDescriptorProto* file) override {
        current_ = name;
        if (name == kOwnFile) return parse(text_, *file);
        const auto reference = std::ranges::find(references_, name, &Reference::name);
        if (reference != references_.end()) return parse(reference->text, *file);
        if (const auto source = well_known_source(name)) return parse(*source, *file);
        // Naming a message of each file also makes the linker keep it.
        for (const pb::Descriptor* message :
             {pb::Any::descriptor(), pb::Api::descriptor(), pb::Duration::descriptor(),
              pb::Empty::descriptor(), pb::FieldMask::descriptor(), pb::FileOptions::descriptor(),
              pb::SourceContext::descriptor(), pb::Struct::descriptor(), pb::Type::descriptor(),
              pb::Timestamp::descriptor(), pb::BoolValue::descriptor()}) {
            if (message->file()->name() != name) continue;
            message->file()->CopyTo(file);
            return true;
        }
        return fail(kOwnFile, "the import \"" + name + "\" needs a reference with that name");
    }
    bool FindFileContainingSymbol(const std::string&, pb::FileDescriptorProto*) override {
        return false;
    }
    bool FindFileContainingExtension(const std::string&, int, pb::FileDescriptorProto*) override {
        return false;
    }
    void AddError(int line, int column, const std::string& message) override {
        fail(current_, "line " + std::to_string(line + 1) + ", column " +
                           std::to_string(column + 1) + ": " + message);
    }
    void AddError(const std::string& file, const std::string& element, const pb::Message*,
                  ErrorLocation, const std::string& message) override {
        fail(file, element == file ? message : element + ": " + message);
    }
    using pb::DescriptorPool::ErrorCollector::AddWarning;
    using pb::io::ErrorCollector::AddWarning;

    bool fail(std::string_view file, std::string message) {
        if (message.ends_with('.')) message.pop_back();
        if (file != kOwnFile) message = "in the reference " + std::string(file) + ": " + message;
        if (error_.empty()) error_ = std::move(message);
        return false;
    }

    bool check_tokens(std::string_view text) {
        pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
        pb::io::Tokenizer tokens(&stream, this);
        if (!tokens.Next()) return fail(current_, "the schema is empty");
        if (tokens.current().text == "edition")
            return fail(current_, "editions are not supported: use the syntax proto2 or proto3");
        for (int depth = 0; tokens.Next();) {
            const std::string& token = tokens.current().text;
            if (token == "}" || token == ">") depth = std::max(depth - 1, 0);
            if ((token == "{" || token == "<") && ++depth > kBracketDepthMax)
                return fail(current_, "the schema is nested more than 64 levels deep");
        }
        return error_.empty();
    }

    bool parse(std::string_view text, pb::FileDescriptorProto& file) {
        // Source text is never valid Base64, because it contains a space or a semicolon.
        if (const auto bytes = digest::from_base64(text); bytes && !bytes->empty()) {
            if (!file.ParseFromArray(bytes->data(), static_cast<int>(bytes->size())))
                return fail(current_, "the schema is neither .proto text nor a descriptor");
            if (file.syntax() == "editions") return check_tokens("edition");
        } else {
            if (!check_tokens(text)) return false;
            pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
            pb::io::Tokenizer tokens(&stream, this);
            pb::compiler::Parser parser;
            parser.RecordErrorsTo(this);
            if (!parser.Parse(&tokens, &file)) return false;
        }
        file.set_name(current_);
        file.clear_source_code_info();
        return true;
    }

    const std::string_view text_;
    const std::span<const Reference> references_;
    std::string current_;
    std::string error_;
    pb::DescriptorPool pool_;
};

Logical logical_of(const std::string& name) {
    if (name == "google.protobuf.Timestamp") return Logical::kTimestamp;
    if (name == "google.type.Date") return Logical::kDate;
    if (name == "google.type.TimeOfDay") return Logical::kTime;
    if (name == "confluent.type.Decimal") return Logical::kDecimal;
    if (name == "google.protobuf.Value") return Logical::kValue;
    for (const char* wrapper :
         {"Struct", "ListValue", "DoubleValue", "FloatValue", "Int64Value", "UInt64Value",
          "Int32Value", "UInt32Value", "BoolValue", "StringValue", "BytesValue"}) {
        if (name == std::string("google.protobuf.") + wrapper) return Logical::kWrapper;
    }
    return Logical::kNone;
}

std::pair<Kind, Encoding> scalar_kind(const pb::FieldDescriptor& field) {
    using F = pb::FieldDescriptor;
    const F::Type type = field.type();
    Encoding encoding = Encoding::kVarint;
    if (type == F::TYPE_SINT32 || type == F::TYPE_SINT64) encoding = Encoding::kZigZag;
    if (type == F::TYPE_FIXED32 || type == F::TYPE_FIXED64 || type == F::TYPE_SFIXED32 ||
        type == F::TYPE_SFIXED64)
        encoding = Encoding::kFixed;
    static const std::map<F::CppType, Kind> kKinds = {
        {F::CPPTYPE_INT32, Kind::kInt},          {F::CPPTYPE_INT64, Kind::kLong},
        {F::CPPTYPE_UINT32, Kind::kUnsignedInt}, {F::CPPTYPE_UINT64, Kind::kUnsignedLong},
        {F::CPPTYPE_DOUBLE, Kind::kDouble},      {F::CPPTYPE_FLOAT, Kind::kFloat},
        {F::CPPTYPE_BOOL, Kind::kBoolean},       {F::CPPTYPE_STRING, Kind::kString}};
    return {type == F::TYPE_BYTES ? Kind::kBytes : kKinds.at(field.cpp_type()), encoding};
}

/// Returns the JSON of a field that is absent, or an empty string if it is null.
std::string default_of(const pb::FieldDescriptor& field) {
    if (field.is_repeated()) return field.is_map() ? "{}" : "[]";
    if (field.has_presence() && !field.has_default_value()) return "";
    if (field.enum_type() != nullptr) return json_string(field.default_value_enum()->name());
    const Kind kind = scalar_kind(field).first;
    serde::Scalar value;
    if (kind == Kind::kBoolean) value.integer = field.default_value_bool() ? 1 : 0;
    if (kind == Kind::kInt) value.integer = field.default_value_int32();
    if (kind == Kind::kLong) value.integer = field.default_value_int64();
    if (kind == Kind::kUnsignedInt) value.integer = field.default_value_uint32();
    if (kind == Kind::kUnsignedLong)
        value.integer = static_cast<std::int64_t>(field.default_value_uint64());
    if (kind == Kind::kFloat) value.real = static_cast<double>(field.default_value_float());
    if (kind == Kind::kDouble) value.real = field.default_value_double();
    if (kind >= Kind::kBytes) value.bytes = field.default_value_string();
    std::string json;
    append_scalar(json, {.kind = is_utf8(value.bytes) ? kind : Kind::kBytes}, value);
    return json;
}

/// Returns the contents of the length-delimited fields with this number.
std::vector<std::string> fields_numbered(const std::string& message, int number) {
    pb::UnknownFieldSet fields;
    std::vector<std::string> found;
    if (!fields.ParseFromString(message)) return found;
    for (int i = 0; i < fields.field_count(); ++i) {
        const pb::UnknownField& field = fields.field(i);
        if (field.number() == number && field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED)
            found.push_back(field.length_delimited());
    }
    return found;
}

/// Returns a number from the `params` of the option `confluent.field_meta`, or -1.
std::int32_t meta_parameter(const pb::FieldDescriptor& field, const std::string& key) {
    for (const std::string& meta : fields_numbered(field.options().SerializeAsString(), 1088)) {
        for (const std::string& entry : fields_numbered(meta, 2)) {
            const std::vector<std::string> values = fields_numbered(entry, 2);
            if (fields_numbered(entry, 1) == std::vector{key} && values.size() == 1)
                return parse_as<std::int32_t>(values[0]).value_or(-1);
        }
    }
    return -1;
}

/// Messages are queued, because a chain of fields can be as long as the schema.
class ProtoTable {
  public:
    std::string run(const pb::FileDescriptor& file) && {
        table_.package = file.package();
        for (int i = 0; i < file.message_type_count(); ++i)
            table_.roots.push_back(message_id(*file.message_type(i)));
        for (std::size_t next = 0; next < queue_.size(); ++next) {
            const auto [id, message] = queue_[next];
            fill(id, *message, message->file() == &file);
        }
        return write_table(std::move(table_));
    }

  private:
    TypeId add(serde::Type type) {
        table_.types.push_back(std::move(type));
        return static_cast<TypeId>(table_.types.size() - 1);
    }

    TypeId add_message(const pb::Descriptor& message) {
        const Logical logical = logical_of(message.full_name());
        const bool has_nanos = logical == Logical::kTime || logical == Logical::kTimestamp;
        const Kind kind = message.options().map_entry() ? Kind::kMap : Kind::kRecord;
        const TypeId id =
            add({.form = {.kind = kind, .logical = logical, .scale = has_nanos ? 9 : 0},
                 .name = kind == Kind::kMap ? "" : message.full_name()});
        queue_.emplace_back(id, &message);
        return id;
    }

    TypeId message_id(const pb::Descriptor& message) {
        if (!named_.contains(&message)) named_[&message] = add_message(message);
        return named_[&message];
    }

    TypeId enum_id(const pb::EnumDescriptor& symbols) {
        if (named_.contains(&symbols)) return named_[&symbols];
        serde::Type type{.form = {.kind = Kind::kEnum}, .name = symbols.full_name()};
        if (type.name == "google.protobuf.NullValue") type.form.logical = Logical::kNull;
        for (int i = 0; i < symbols.value_count(); ++i) {
            const pb::EnumValueDescriptor& symbol = *symbols.value(i);
            type.fields.push_back({.name = symbol.name(), .number = symbol.number()});
        }
        return named_[&symbols] = add(std::move(type));
    }

    /// Returns the type of one value of the field.
    TypeId item_id(const pb::FieldDescriptor& field) {
        if (field.enum_type() != nullptr) return enum_id(*field.enum_type());
        if (field.message_type() == nullptr) {
            const auto kind = scalar_kind(field);
            if (!scalars_.contains(kind))
                scalars_[kind] = add({.form = {.kind = kind.first}, .encoding = kind.second});
            return scalars_[kind];
        }
        const pb::Descriptor& message = *field.message_type();
        if (logical_of(message.full_name()) != Logical::kDecimal) return message_id(message);
        const std::int32_t scale = meta_parameter(field, "scale");
        std::int32_t precision = meta_parameter(field, "precision");
        if (precision < 0) precision = 38;
        if (scale < 0 || precision == 0 || scale > std::min(precision, serde::kScaleMax))
            return message_id(message);
        const TypeId id = add_message(message);
        table_.types[id].form.scale = scale;
        table_.types[id].precision = precision;
        return id;
    }

    serde::Field field_of(const pb::FieldDescriptor& field) {
        TypeId type = item_id(field);
        if (field.is_repeated() && !field.is_map())
            type = add({.form = {.kind = Kind::kArray}, .item = type});
        const pb::OneofDescriptor* const oneof = field.real_containing_oneof();
        return {.name = field.name(),
                .type = type,
                .number = field.number(),
                .default_json = default_of(field),
                .presence = field.is_required()    ? serde::Presence::kRequired
                            : field.has_presence() ? serde::Presence::kExplicit
                                                   : serde::Presence::kImplicit,
                .oneof = oneof != nullptr ? oneof->index() : -1,
                .is_packed = field.is_packed(),
                .is_group = field.type() == pb::FieldDescriptor::TYPE_GROUP};
    }

    void fill(TypeId id, const pb::Descriptor& message, bool is_own) {
        std::vector<serde::Field> fields;
        for (int i = 0; i < message.field_count(); ++i)
            fields.push_back(field_of(*message.field(i)));
        std::ranges::sort(fields, {}, &serde::Field::number);
        std::vector<TypeId> nested;
        for (int i = 0; is_own && i < message.nested_type_count(); ++i)
            nested.push_back(message_id(*message.nested_type(i)));
        serde::Type& type = table_.types[id];
        if (type.is(Kind::kMap) && !fields.empty()) type.item = fields.back().type;
        type.fields = std::move(fields);
        type.nested = std::move(nested);
    }

    serde::Table table_{.type = serde::SchemaType::kProtobuf};
    std::vector<std::pair<TypeId, const pb::Descriptor*>> queue_;
    std::map<const void*, TypeId> named_;
    std::map<std::pair<Kind, Encoding>, TypeId> scalars_;
};

void replace_all(std::string& text, const std::string& old_text, const std::string& new_text) {
    std::string replaced;
    std::size_t from = 0;
    for (std::size_t at = 0; (at = text.find(old_text, from)) != std::string::npos;) {
        replaced.append(text, from, at - from).append(new_text);
        from = at + old_text.size();
    }
    text = replaced.append(text, from);
}

/// A `map<>` field declares a nested message for its entries, which counts in message indexes.
/// libprotobuf prints fields last, and would move that message behind the others. So an entry
/// before another message is printed in full, under an obsolete option that stands for `map_entry`.
void keep_nested_order(pb::DescriptorProto& message) {
    bool is_followed = false;
    auto& all = *message.mutable_nested_type();
    for (auto nested = all.rbegin(); nested != all.rend(); ++nested) {
        keep_nested_order(*nested);
        if (!nested->options().map_entry()) {
            is_followed = true;
        } else if (is_followed) {
            nested->mutable_options()->clear_map_entry();
            nested->mutable_options()->set_no_standard_descriptor_accessor(true);
        }
    }
    if (message.has_options()) message.mutable_options()->clear_no_standard_descriptor_accessor();
}

std::string base64_of(const pb::FileDescriptorProto& file) {
    return digest::to_base64(as_bytes(file.SerializeAsString()));
}

/// Some compilers store the JSON name of every field, and others only a declared one.
void drop_default_json_names(pb::DescriptorProto& message) {
    for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
        std::string name;
        bool is_word_start = false;
        for (const char c : field.name()) {
            if (c != '_') name += is_word_start ? upper_ascii(c) : c;
            is_word_start = c == '_';
        }
        if (field.json_name() == name) field.clear_json_name();
    }
    for (pb::DescriptorProto& nested : *message.mutable_nested_type())
        drop_default_json_names(nested);
}

Result<std::string> canonical_source(const pb::FileDescriptor& file,
                                     std::span<const Reference> references) {
    pb::FileDescriptorProto proto;
    file.CopyTo(&proto);
    for (pb::DescriptorProto& message : *proto.mutable_message_type()) {
        drop_default_json_names(message);
        keep_nested_order(message);
    }
    const std::string serialized = base64_of(proto);
    ProtoFiles files(serialized, references);
    DLOG_TRY_ASSIGN(const pb::FileDescriptor* printed, files.build());
    std::string text = printed->DebugString();
    replace_all(text, "option no_standard_descriptor_accessor = true;\n",
                "option map_entry = true;\n");
    // Confluent's Java client recognizes its options only without the leading dot.
    for (const std::string scope : {"file", "message", "field", "enum", "enum_value"})
        replace_all(text,
                    "(.confluent." + scope + "_meta) = ", "(confluent." + scope + "_meta) = ");
    while (text.ends_with("\n\n")) text.pop_back();
    return text;
}

}  // namespace

Result<Compiled> compile_protobuf(std::string_view text, std::span<const Reference> references) {
    const pb::LogSilencer silencer;
    ProtoFiles given_files(text, references);
    DLOG_TRY_ASSIGN(const pb::FileDescriptor* given, given_files.build());
    DLOG_TRY_ASSIGN(const std::string canonical, canonical_source(*given, references));
    // Only the canonical text is stored, so it must mean exactly the same.
    ProtoFiles stored_files(canonical, references);
    DLOG_TRY_ASSIGN(const pb::FileDescriptor* stored, stored_files.build());
    std::string compiled = ProtoTable().run(*stored);
    if (compiled != ProtoTable().run(*given)) {
        return std::unexpected(
            "the schema cannot be stored as .proto text without changing its message indexes: "
            "declare groups and maps after the other nested messages");
    }
    pb::FileDescriptorProto proto;
    stored->CopyTo(&proto);
    return Compiled{.canonical = canonical,
                    .normalized = canonical,
                    .compiled = std::move(compiled),
                    .serialized = base64_of(proto)};
}

}  // namespace dlog::idl
