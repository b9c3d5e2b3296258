#include "schema/live.h"

#include <algorithm>

#include "base/joined.h"
#include "base/split.h"
#include "base/sql_reader.h"
#include "base/trim.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

LiveQueryParts split_live_query(std::string_view text) {
    SqlReader reader(text);
    const auto options = reader.take({"options"}) ? take_bracketed(reader) : std::nullopt;
    if (!options || reader.is_at_end()) return {.options = {}, .query = text};
    return {.options = *options, .query = {reader.peek().text.data(), text.data() + text.size()}};
}

std::string live_target_of(std::string_view text) {
    SqlReader reader(split_live_query(text).query);
    return reader.take({"into"}) ? take_relation(reader).value_or("") : "";
}

std::string inputs_text(const std::vector<LiveInput>& inputs) {
    return joined(inputs, ",", [](const LiveInput& input) {
        return input.view_hash.empty() ? input.topic : input.topic + ':' + input.view_hash;
    });
}

std::vector<LiveInput> parse_inputs(std::string_view text) {
    std::vector<LiveInput> inputs;
    for (const std::string_view item : split_at(text, ',')) {
        const std::vector<std::string_view> parts = split_at(trim(item), ':');
        if (parts.empty()) continue;
        inputs.push_back({.topic = std::string(parts[0])});
        if (parts.size() > 1) inputs.back().view_hash = parts[1];
    }
    return inputs;
}

bool has_input(const std::vector<LiveInput>& inputs, std::string_view topic) {
    return std::ranges::count(inputs, topic, &LiveInput::topic) > 0;
}

}  // namespace dlog::schema
