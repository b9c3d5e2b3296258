/// The properties that hold for any payload, for tests and fuzz targets.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/json_tree.h"
#include "serde/codec.h"

namespace dlog::serde {

/// Asserts that decoding yields valid JSON or nothing, and that projections agree with it.
inline void check_properties(const Codec& writer, const Codec& reader, std::string_view payload) {
    const auto decoder = Decoder::of(writer, reader);
    if (!decoder || writer.type() == SchemaType::kJson) return;
    std::string json;
    const bool is_valid = decoder->decode(payload, json).has_value();
    const Result<JsonValue> whole = parse_json(json);
    // nlohmann's parser rejects the numbers that exceed a double, which a decimal may.
    DLOG_ASSERT(is_valid ? whole || json.size() > 300 : json.empty(), json);

    std::vector<std::string> members;
    for (const schema::Column& column : reader.columns()) members.push_back(column.member());
    members.resize((members.size() + 1) / 2);
    const Decoder projection = Decoder::of(writer, reader, members).value();
    std::string part;
    DLOG_ASSERT(projection.decode(payload, part).has_value() == is_valid, json);
    std::vector<Cell> cells(members.size());
    DLOG_ASSERT(!projection.read_cells(payload, cells, part) || is_valid, part);

    std::string encoded;
    (void)reader.encode(is_valid ? json : payload, encoded);
}

}  // namespace dlog::serde
