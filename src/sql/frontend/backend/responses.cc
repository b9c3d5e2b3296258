#include "backend/responses.h"

#include <algorithm>
#include <array>
#include <string>

#include "backend/values.h"

namespace dlog::backend {

namespace {

constexpr std::array<std::string_view, 7> kCountedTags = {"SELECT", "UPDATE", "DELETE", "MERGE",
                                                          "FETCH",  "MOVE",   "COPY"};

}  // namespace

void write_ready(wire::Output& output, contract::TransactionState state) {
    constexpr std::string_view kStates = "ITE";
    output.begin('Z');
    output.byte(static_cast<std::uint8_t>(kStates[static_cast<std::size_t>(state)]));
    output.end();
}

void write_row_description(wire::Output& output, std::span<const contract::Column> columns,
                           const std::vector<bool>& formats, pgtypes::Encoding encoding) {
    output.begin('T');
    output.number(static_cast<std::int16_t>(columns.size()));
    for (std::size_t at = 0; at < columns.size(); ++at) {
        output.c_string(readable_in(encoding, columns[at].name));
        output.number(std::int32_t{0});  // table OID
        output.number(std::int16_t{0});  // column number in the table
        output.number(oid_of(columns[at]));
        output.number(size_of(columns[at]));
        output.number(columns[at].modifier);
        output.number(static_cast<std::int16_t>(is_binary(formats, at) ? 1 : 0));
    }
    output.end();
}

void write_parameter_description(wire::Output& output, std::span<const std::int32_t> types) {
    output.begin('t');
    output.number(static_cast<std::int16_t>(types.size()));
    for (const std::int32_t type : types) output.number(type);
    output.end();
}

void write_complete(wire::Output& output, std::string_view tag, std::uint64_t row_count) {
    std::string text(tag);
    // Old PostgreSQL versions sent the new row's OID in place of the zero.
    if (tag == "INSERT") text += " 0";
    if (tag == "INSERT" || std::ranges::find(kCountedTags, tag) != kCountedTags.end()) {
        text += " " + std::to_string(row_count);
    }
    output.begin('C');
    output.c_string(text);
    output.end();
}

void write_copy_response(wire::Output& output, char type, std::size_t column_count,
                         bool is_binary) {
    const std::uint8_t format = is_binary ? 1 : 0;
    output.begin(type);
    output.byte(format);
    output.number(static_cast<std::int16_t>(column_count));
    for (std::size_t at = 0; at < column_count; ++at) output.number(std::int16_t{format});
    output.end();
}

void write_bare(wire::Output& output, char type) {
    output.begin(type);
    output.end();
}

}  // namespace dlog::backend
