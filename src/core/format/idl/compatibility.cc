/// Checks whether a reader's schema can read all data of a writer's.
///
/// Avro follows "Schema Resolution" of its specification. Protobuf follows "Updating A Message
/// Type" of its language guide, and Confluent's documented additions: messages and required fields
/// must stay, and so must the fields of a oneof. Both visit each pair of types that can meet once.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "idl/compile.h"
#include "serde/jsonschema/schema.h"
#include "serde/table.h"
#include "serde/wire.h"

namespace dlog::idl {
namespace {

using serde::Field;
using serde::Kind;
using serde::Presence;
using serde::Table;
using serde::Type;
using serde::TypeId;

constexpr std::size_t kReasonsMax = 20;
constexpr std::size_t kComparisonsMax = 4'000'000;

/// Returns the type as it is declared in a .proto file.
std::string proto_name(const Table& table, const Type& type) {
    if (type.is(Kind::kArray)) return "repeated " + proto_name(table, table[type.item]);
    if (type.is(Kind::kBoolean)) return "bool";
    if (type.form.kind < Kind::kInt || type.form.kind > Kind::kUnsignedLong)
        return std::string(name_of(type));
    const bool is_signed = type.form.kind <= Kind::kLong;
    const std::string base = type.encoding == serde::Encoding::kZigZag ? "sint"
                             : type.encoding == serde::Encoding::kFixed
                                 ? (is_signed ? "sfixed" : "fixed")
                                 : (is_signed ? "int" : "uint");
    return base + (type.is(Kind::kInt) || type.is(Kind::kUnsignedInt) ? "32" : "64");
}

class Comparison {
  public:
    Comparison(const Table& reader, const Table& writer) : reader_(reader), writer_(writer) {}

    std::vector<std::string> run() && {
        const bool is_avro = reader_.type == serde::SchemaType::kAvro;
        is_avro ? queue(writer_.roots[0], reader_.roots[0]) : queue_messages();
        for (std::size_t next = 0; next < pairs_.size() && reasons_.size() < kReasonsMax; ++next) {
            const Pair pair = pairs_[next];
            place_ = pair.place;
            work_ += 16 * (1 + reader_[pair.reader].fields.size());
            work_ += 16 * writer_[pair.writer].fields.size();
            if (work_ > kComparisonsMax) return {"the schemas are too complex to compare"};
            is_avro ? compare_avro(pair) : compare_protobuf(pair);
        }
        return std::move(reasons_);
    }

  private:
    /// The field at which two types meet, or nothing at the top level.
    struct Place {
        const Type* record = nullptr;
        const Field* field = nullptr;
    };
    struct Pair {
        TypeId writer = 0;
        TypeId reader = 0;
        Place place;
    };

    void queue(TypeId writer, TypeId reader) {
        // Fields share their primitive types, but each field gets its own reason.
        const bool is_scalar = writer_[writer].form.kind < Kind::kFixed;
        if (is_scalar || seen_.emplace(writer, reader).second)
            pairs_.push_back({.writer = writer, .reader = reader, .place = place_});
    }

    void report(const std::string& reason) {
        if (reasons_.size() == kReasonsMax) return;
        if (place_.field == nullptr) return reasons_.push_back(reason);
        reasons_.push_back("field " + place_.record->name + '.' + place_.field->name + ": " +
                           reason);
    }

    void report_types(std::string_view writer, std::string_view reader) {
        report("the writer's type " + std::string(writer) + " cannot be read as " +
               std::string(reader));
    }

    void compare_avro(const Pair& pair) {
        const Type& writer = writer_[pair.writer];
        const Type& reader = reader_[pair.reader];
        if (writer.is(Kind::kUnion)) {
            for (const Field& branch : writer.fields) queue(branch.type, pair.reader);
        } else if (reader.is(Kind::kUnion)) {
            if (const Field* branch = find_branch(writer, reader_, reader))
                return queue(pair.writer, branch->type);
            report("the reader's union has no branch for " + std::string(name_of(writer)));
        } else if (!writer.is(reader.form.kind)) {
            if (!is_promotion(writer.form.kind, reader.form.kind))
                report_types(name_of(writer), name_of(reader));
        } else if (!names_match(writer, reader)) {
            report("the type " + reader.name + " needs the alias " + writer.name);
        } else if (writer.is(Kind::kFixed)) {
            if (writer.size != reader.size) report("the size of " + reader.name + " differs");
        } else if (writer.is(Kind::kArray) || writer.is(Kind::kMap)) {
            queue(writer.item, reader.item);
        } else if (writer.is(Kind::kEnum) && reader.default_symbol.empty()) {
            const auto matches = match_fields(reader_.type, reader, writer);
            for (std::size_t i = 0; i < matches.size(); ++i) {
                if (matches[i] != nullptr) continue;
                report("the reader's enum " + reader.name + " has no symbol " +
                       writer.fields[i].name + " and no default");
            }
        } else if (writer.is(Kind::kRecord)) {
            const auto matches = match_fields(reader_.type, writer, reader);
            for (std::size_t i = 0; i < matches.size(); ++i) {
                const Field& field = reader.fields[i];
                place_ = {&reader, &field};
                if (matches[i] != nullptr) queue(matches[i]->type, field.type);
                if (matches[i] == nullptr && field.default_json.empty())
                    report("only the reader has this field, so it needs a valid default");
            }
        }
    }

    void queue_messages() {
        std::map<std::string_view, TypeId> read;
        for (const serde::MessagePath& message : messages_of(reader_))
            read.emplace(local_name(reader_, reader_[message.type]), message.type);
        for (const serde::MessagePath& message : messages_of(writer_)) {
            const auto same = read.find(local_name(writer_, writer_[message.type]));
            if (same != read.end()) queue(message.type, same->second);
            if (same == read.end())
                report("the reader has no message " + writer_[message.type].name);
        }
    }

    /// Whether two Protobuf types that are not repeated have the same encoding and meaning.
    [[nodiscard]] bool are_alike(const Type& writer, const Type& reader) const {
        if (writer.form.kind > Kind::kEnum || reader.form.kind > Kind::kEnum) {
            return writer.is(reader.form.kind) &&
                   (writer.name == reader.name ||
                    local_name(writer_, writer) == local_name(reader_, reader));
        }
        return writer.encoding == reader.encoding && wire_of(writer.form.kind, writer.encoding) ==
                                                         wire_of(reader.form.kind, reader.encoding);
    }

    void compare_proto_field(const Field& written, const Field& read) {
        const Type& writer = writer_[written.type];
        const Type& reader = reader_[read.type];
        const TypeId from = writer.is(Kind::kArray) ? writer.item : written.type;
        const TypeId to = reader.is(Kind::kArray) ? reader.item : read.type;
        const Kind kind = writer_[from].form.kind;
        // Repeated numbers may be packed, which a singular field cannot read.
        const bool is_number = kind < Kind::kBytes || kind == Kind::kEnum;
        if (!are_alike(writer_[from], reader_[to]) || written.is_group != read.is_group ||
            (is_number && writer.is(Kind::kArray) != reader.is(Kind::kArray)))
            return report_types(proto_name(writer_, writer), proto_name(reader_, reader));
        if (read.presence == Presence::kRequired && written.presence != Presence::kRequired)
            report("the reader requires this field, but the writer may omit it");
        if (kind > Kind::kEnum) queue(from, to);
    }

    void compare_protobuf(const Pair& pair) {
        const Type& writer = writer_[pair.writer];
        const Type& reader = reader_[pair.reader];
        const auto matches = match_fields(reader_.type, writer, reader);
        std::map<std::int32_t, const Field*> oneofs;  // the writer's first field in each
        std::set<std::int32_t> kept_oneofs;
        for (std::size_t i = 0; i < matches.size(); ++i) {
            const Field& field = reader.fields[i];
            if (reader.is(Kind::kRecord)) place_ = {&reader, &field};
            if (matches[i] == nullptr) {
                if (field.presence == Presence::kRequired)
                    report("the reader requires this field, but the writer does not have it");
                continue;
            }
            compare_proto_field(*matches[i], field);
            if (field.oneof < 0) continue;
            kept_oneofs.insert(matches[i]->oneof);
            const Field* const first = oneofs.emplace(field.oneof, matches[i]).first->second;
            if (first != matches[i] && (first->oneof < 0 || first->oneof != matches[i]->oneof))
                report("it shares a oneof with " + first->name + ", but the writer can set both");
        }
        const std::set<const Field*> kept(matches.begin(), matches.end());
        for (const Field& field : writer.fields) {
            if (kept.contains(&field)) continue;
            place_ = {&writer, &field};
            if (field.presence == Presence::kRequired)
                report("the reader lacks this required field");
            if (field.oneof >= 0 && kept_oneofs.contains(field.oneof))
                report("the reader's oneof lacks this field");
        }
    }

    const Table& reader_;
    const Table& writer_;
    std::vector<Pair> pairs_;
    std::set<std::pair<TypeId, TypeId>> seen_;
    Place place_;
    std::size_t work_ = 0;
    std::vector<std::string> reasons_;
};

}  // namespace

std::vector<std::string> find_incompatibilities(std::string_view reader, std::string_view writer) {
    const auto read = serde::read_table(reader);
    const auto written = serde::read_table(writer);
    if (!read || !written) return {read ? written.error() : read.error()};
    if (read->type != written->type) {
        return {"the reader's schema type is " + std::string(name_of(read->type)) +
                ", but the writer's is " + std::string(name_of(written->type))};
    }
    if (read->type != serde::SchemaType::kJson) return Comparison(*read, *written).run();
    const auto reading = jsonschema::Schema::load(read->program);
    const auto writing = jsonschema::Schema::load(written->program);
    if (!reading || !writing) return {reading ? writing.error() : reading.error()};
    std::vector<std::string> reasons = reading->find_incompatibilities(*writing);
    reasons.resize(std::min(reasons.size(), kReasonsMax));
    return reasons;
}

}  // namespace dlog::idl
