#include "metadata/copy_origin.h"

#include <cstdint>
#include <vector>

#include "base/hex.h"
#include "base/split.h"

namespace dlog::metadata {

namespace {

constexpr std::size_t kHalfDigits = 16;

}  // namespace

std::string topic_id_hex(TopicId id) {
    return hex(id.high, kHalfDigits) + hex(id.low, kHalfDigits);
}

std::optional<TopicId> parse_topic_id_hex(std::string_view text) {
    if (text.size() != 2 * kHalfDigits) return std::nullopt;
    TopicId id;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const int digit = hex_value(text[i]);
        if (digit < 0) return std::nullopt;
        std::uint64_t& half = i < kHalfDigits ? id.high : id.low;
        half = half << 4 | static_cast<std::uint64_t>(digit);
    }
    return id;
}

std::string CopyOrigin::text() const {
    return cluster_id + '/' + topic + '/' + topic_id_hex(topic_id);
}

std::optional<CopyOrigin> CopyOrigin::parse(std::string_view text) {
    const std::vector<std::string_view> parts = split_at(text, '/');
    const auto id = parts.size() == 3 ? parse_topic_id_hex(parts[2]) : std::nullopt;
    if (!id) return std::nullopt;
    return CopyOrigin{
        .cluster_id = std::string(parts[0]), .topic = std::string(parts[1]), .topic_id = *id};
}

std::optional<CopyOrigin> copy_origin_of(std::string_view name, const ConfigMap& configs) {
    const auto found = configs.find(kMirrorOriginSetting);
    if (found == configs.end()) return std::nullopt;
    auto origin = CopyOrigin::parse(found->second);
    return origin && origin->topic == name ? origin : std::nullopt;
}

}  // namespace dlog::metadata
