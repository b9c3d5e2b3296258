/// A decoding plan: the writer's types, annotated with the reader's names, forms and defaults.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/sql_types.h"
#include "serde/table.h"
#include "serde/wire.h"

namespace dlog::serde {

using StepId = std::uint32_t;
inline constexpr StepId kNoStep = UINT32_MAX;

/// A field of a record, a branch of a union, or a symbol of an enum.
struct Member {
    StepId step = kNoStep;   ///< kNoStep for a field that only the reader has
    std::int32_t cell = -1;  ///< the position among the selected members
    bool is_shown = true;
    /// Set in a lossless plan if the reader lacks this symbol or field. The field's value must then
    /// be `absent`.
    bool is_dropped = false;
    bool omits_null = false;  ///< In a JSON column, null would be a value.
    /// `,"name":` for a field, `{"tag":` or nothing for a branch, and `"name"` for a symbol.
    std::string prefix = {};
    std::string name = {};
    std::string absent = {};  ///< the JSON of an absent field; empty for Protobuf's zero value

    std::int32_t number = 0;
    std::int32_t oneof = -1;
    bool is_required = false;
    bool is_group = false;
};

struct Step {
    Kind kind = Kind::kNull;  ///< as it is written
    Encoding encoding = Encoding::kVarint;
    bool has_index = true;  ///< false for a union that only the reader has
    Form shown = {};
    std::uint32_t size = 0;
    std::size_t cost = 0;  ///< about the size of the output, without that of strings and members
    StepId item = kNoStep;
    std::vector<Member> members = {};  ///< ordered as they are written, or by number
    std::vector<StepId> nested = {};   ///< the roots of the messages within this one
};

struct Plan {
    SchemaType type = SchemaType::kAvro;
    std::vector<Step> steps = {};
    std::vector<StepId> roots = {};
    std::size_t cell_count = 0;
    bool is_lossless = false;
    std::size_t text_bytes = 0;  ///< the size of all names and defaults
    std::size_t memory_bytes = 0;
};

struct Side {
    const Table& table;
    const SqlTypes& sql;
};

/// See `Decoder::of` and `Decoder::lossless`. Fails if the plan needs more than `bytes_max`.
[[nodiscard]] Result<Plan> make_plan(Side writer, Side reader,
                                     std::optional<std::span<const std::string>> members,
                                     std::size_t bytes_max, bool is_lossless = false);

// These functions append to `json` and add to `work`, also if they fail.

[[nodiscard]] Result<void> decode_avro(const Plan& plan, std::string_view payload,
                                       std::string& json, std::size_t& work);
[[nodiscard]] Result<void> decode_protobuf(const Plan& plan, std::string_view payload,
                                           std::string& json, std::size_t& work);
[[nodiscard]] bool read_avro_cells(const Plan& plan, std::string_view payload,
                                   std::span<Cell> cells, std::string& json);

/// Consumes the message indexes of a Protobuf payload, and follows them from `roots` through the
/// `nested` members of `nodes`. Returns nothing if they are invalid.
template <class Node>
[[nodiscard]] std::optional<std::uint32_t> take_message(Input& input,
                                                        const std::vector<std::uint32_t>& roots,
                                                        const std::vector<Node>& nodes) {
    std::int64_t count = 0;
    if (!input.zig_zag(count) || count < 0 || roots.empty()) return std::nullopt;
    // No indexes are short for the first message.
    std::uint32_t found = roots[0];
    for (const auto* level = &roots; count > 0; --count, level = &nodes[found].nested) {
        std::int64_t index = 0;
        if (!input.zig_zag(index) || index < 0 || index >= std::ssize(*level)) return std::nullopt;
        found = (*level)[static_cast<std::size_t>(index)];
    }
    return found;
}

}  // namespace dlog::serde
