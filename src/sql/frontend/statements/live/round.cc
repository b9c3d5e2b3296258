#include "statements/live/round.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "base/split.h"
#include "base/sqlstate.h"

namespace dlog::live {

std::string round_text(const Round& round) {
    std::string text = std::to_string(round.snapshot.time_ns);
    for (const std::int32_t node : round.snapshot.unpolled_nodes)
        text += ' ' + std::to_string(node);
    for (const auto& [id, end] : round.view_ends) text += ';' + id + ' ' + std::to_string(end);
    return text;
}

std::optional<Round> parse_round(std::string_view text) {
    const std::vector<std::string_view> parts = split_at(text, ';');
    const std::vector<std::string_view> head = split_at(parts.empty() ? "" : parts[0], ' ');
    Round round;
    contract::Snapshot& snapshot = round.snapshot;
    if (head.empty() || !parse_into(head[0], snapshot.time_ns) || snapshot.time_ns < 0)
        return std::nullopt;
    for (std::size_t i = 1; i < head.size(); ++i)
        if (!parse_into(head[i], snapshot.unpolled_nodes.emplace_back())) return std::nullopt;
    for (std::size_t i = 1; i < parts.size(); ++i) {
        const std::vector<std::string_view> words = split_at(parts[i], ' ');
        const auto end = words.size() == 2 ? parse_as<std::int64_t>(words[1]) : std::nullopt;
        if (!end || *end < 0) return std::nullopt;
        round.view_ends.emplace(words[0], *end);
    }
    return round;
}

contract::Result<std::vector<std::string>> refresh_order(std::vector<std::string> views,
                                                         const InputViews& inputs_of) {
    std::map<std::string, std::vector<std::string>> waiting;
    while (!views.empty()) {
        const auto [entry, is_new] = waiting.try_emplace(std::move(views.back()));
        views.pop_back();
        if (!is_new) continue;
        entry->second = inputs_of(entry->first);
        views.insert(views.end(), entry->second.begin(), entry->second.end());
    }
    // Sort by the distance from the base tables, and then by name. Neither depends on `views`.
    std::vector<std::string> order;
    const auto is_waiting = [&](const std::string& view) { return waiting.contains(view); };
    while (!waiting.empty()) {
        const std::size_t first = order.size();
        for (const auto& [view, inputs] : waiting)
            if (std::ranges::none_of(inputs, is_waiting)) order.push_back(view);
        if (order.size() == first)
            return contract::fail(sqlstate::kInvalidObjectDefinition,
                                  "the input views read their own rows", "Drop one of them.");
        for (std::size_t i = first; i < order.size(); ++i) waiting.erase(order[i]);
    }
    return order;
}

}  // namespace dlog::live
