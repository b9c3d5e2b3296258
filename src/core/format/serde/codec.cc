#include "serde/codec.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "serde/encoder.h"
#include "serde/jsonschema/schema.h"
#include "serde/plan.h"

namespace dlog::serde {

struct Codec::Loaded {
    explicit Loaded(Table compiled) : table(std::move(compiled)), sql(table) {}

    [[nodiscard]] Side side() const { return {.table = table, .sql = sql}; }

    [[nodiscard]] std::optional<MessagePath> find_root(std::string_view message) const {
        if (table.roots.empty()) return std::nullopt;
        if (table.type == SchemaType::kAvro || message.empty())
            return MessagePath{.type = table.roots[0], .indexes = {0}};
        for (MessagePath& path : messages_of(table)) {
            if (table[path.type].name == message) return std::move(path);
        }
        return std::nullopt;
    }

    const Table table;
    const SqlTypes sql;
    Plan plan;
    std::optional<jsonschema::Schema> json_schema;
    std::vector<schema::Column> columns;  ///< of the first message
    std::size_t memory_bytes = 0;
};

namespace {

constexpr std::size_t kCodecBytesMax = 32 << 20;

Result<void> decode_with(const Plan& plan, std::string_view payload, std::string& json,
                         std::size_t* work) {
    std::size_t ignored = 0;
    std::size_t& sum = work != nullptr ? *work : ignored;
    sum += payload.size();
    if (plan.type == SchemaType::kJson) {
        json += payload;
        return {};
    }
    const std::size_t start = json.size();
    Result<void> result = plan.type == SchemaType::kAvro
                              ? decode_avro(plan, payload, json, sum)
                              : decode_protobuf(plan, payload, json, sum);
    if (!result) json.resize(start);
    return result;
}

/// Two small schemas can have quadratically many pairs of types.
std::size_t plan_bytes_max(const Codec& writer, const Codec& reader) {
    return (256 << 10) + 4 * (writer.memory_bytes() + reader.memory_bytes());
}

}  // namespace

Result<Codec> Codec::load(std::string_view compiled) {
    DLOG_TRY_ASSIGN(Table table, read_table(compiled));
    auto loaded = std::make_shared<Loaded>(std::move(table));
    if (loaded->table.type == SchemaType::kJson) {
        DLOG_TRY_ASSIGN(loaded->json_schema, jsonschema::Schema::load(loaded->table.program));
        loaded->plan.type = SchemaType::kJson;
        loaded->columns = loaded->json_schema->columns();
        loaded->memory_bytes = loaded->json_schema->memory_bytes();
    } else {
        DLOG_TRY_ASSIGN(loaded->plan,
                        make_plan(loaded->side(), loaded->side(), std::nullopt, kCodecBytesMax));
        if (const auto root = loaded->find_root({}))
            loaded->columns = loaded->sql.columns_of(root->type);
    }
    loaded->memory_bytes += sizeof(Loaded) + 4 * compiled.size();
    for (const schema::Column& column : loaded->columns)
        loaded->memory_bytes += sizeof column + column.type.size();
    for (const Step& step : loaded->plan.steps) {
        loaded->memory_bytes +=
            sizeof(Type) + sizeof(Step) + step.members.size() * (sizeof(Field) + sizeof(Member));
    }
    if (loaded->memory_bytes > kCodecBytesMax)
        return std::unexpected("the schema needs more than 32 MiB of memory in compiled form");
    return Codec(std::move(loaded));
}

SchemaType Codec::type() const {
    return loaded_->table.type;
}

std::size_t Codec::memory_bytes() const {
    return loaded_->memory_bytes;
}

std::optional<std::string> Codec::find_error(std::string_view payload, std::size_t* work) const {
    if (loaded_->json_schema) return loaded_->json_schema->find_error(payload, work);
    std::string json;
    Result<void> result = decode(payload, json, work);
    return result ? std::nullopt : std::optional(std::move(result).error());
}

Result<void> Codec::decode(std::string_view payload, std::string& json, std::size_t* work) const {
    return decode_with(loaded_->plan, payload, json, work);
}

Result<void> Codec::encode(std::string_view json, std::string& payload,
                           std::string_view message) const {
    std::string encoded;
    if (loaded_->json_schema) {
        encoded = json;
    } else {
        const auto root = loaded_->find_root(message);
        if (!root) return std::unexpected("the schema has no message " + printable(message));
        DLOG_TRY_ASSIGN(const JsonValue value, parse_json(json));
        DLOG_TRY(encode_payload(loaded_->table, *root, value, encoded));
    }
    // A payload that exceeds the decoder's limits could be written, but never read.
    if (auto error = find_error(encoded)) return std::unexpected(*std::move(error));
    payload += encoded;
    return {};
}

std::vector<schema::Column> Codec::columns(std::string_view message) const {
    if (message.empty() || type() != SchemaType::kProtobuf) return loaded_->columns;
    const auto root = loaded_->find_root(message);
    return root ? loaded_->sql.columns_of(root->type) : std::vector<schema::Column>();
}

std::string Codec::sql_type(std::string_view message) const {
    const auto root = loaded_->find_root(message);
    return root ? loaded_->sql.text_of(root->type) : "JSON";
}

std::string Codec::message_of(std::string_view payload) const {
    const Table& table = loaded_->table;
    if (table.type == SchemaType::kAvro) return table[table.roots[0]].name;
    Input input(payload);
    const auto message = take_message(input, table.roots, table.types);
    return message ? table[*message].name : "";
}

std::vector<std::string> Codec::messages() const {
    const Table& table = loaded_->table;
    if (table.type != SchemaType::kProtobuf) return {};
    std::vector<bool> is_used(table.types.size());
    for (TypeId id = 0; id < table.types.size(); ++id) {
        if (table[id].is(Kind::kEnum)) continue;
        for (const Field& field : table[id].fields) {
            const TypeId used =
                table[field.type].is(Kind::kArray) ? table[field.type].item : field.type;
            if (used != id) is_used[used] = true;
        }
    }
    std::vector<std::string> names;
    for (const bool are_used : {false, true}) {
        for (const MessagePath& path : messages_of(table)) {
            if (is_used[path.type] == are_used) names.push_back(table[path.type].name);
        }
    }
    return names;
}

Result<Decoder> Decoder::of(const Codec& writer, const Codec& reader,
                            std::optional<std::span<const std::string>> members) {
    if (writer.loaded_->json_schema || (writer.loaded_ == reader.loaded_ && !members))
        return Decoder({writer.loaded_, &writer.loaded_->plan});
    DLOG_TRY_ASSIGN(Plan plan, make_plan(writer.loaded_->side(), reader.loaded_->side(), members,
                                         plan_bytes_max(writer, reader)));
    return Decoder(std::make_shared<const Plan>(std::move(plan)));
}

std::size_t Decoder::memory_bytes() const {
    return plan_->memory_bytes;
}

Result<Decoder> Decoder::lossless(const Codec& writer, const Codec& reader) {
    if (writer.loaded_->json_schema) return of(writer, reader);
    DLOG_TRY_ASSIGN(Plan plan, make_plan(writer.loaded_->side(), reader.loaded_->side(),
                                         std::nullopt, plan_bytes_max(writer, reader), true));
    return Decoder(std::make_shared<const Plan>(std::move(plan)));
}

Result<void> Decoder::decode(std::string_view payload, std::string& json, std::size_t* work) const {
    return decode_with(*plan_, payload, json, work);
}

bool Decoder::read_cells(std::string_view payload, std::span<Cell> cells,
                         std::string& scratch) const {
    if (plan_->type != SchemaType::kAvro) return false;
    DLOG_ASSERT(cells.size() == plan_->cell_count, cells.size(), plan_->cell_count);
    scratch.clear();
    return read_avro_cells(*plan_, payload, cells, scratch);
}

}  // namespace dlog::serde
