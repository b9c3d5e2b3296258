#include "client/mirror_origin.h"

#include <cstddef>
#include <iterator>
#include <utility>

#include "client/admin/descriptions.h"
#include "client/copies.h"

namespace dlog::client {

namespace {

/// Indexed by `MirrorOrigin::Stage`.
constexpr std::string_view kPrefixes[] = {"mirror:", "takeover:", "return:"};
static_assert(std::size(kPrefixes) == std::to_underlying(MirrorOrigin::Stage::kReturn) + 1);

}  // namespace

MirrorOrigin MirrorOrigin::of(std::string cluster, TopicId topic, Stage stage) {
    return {.cluster = std::move(cluster), .topic = topic_id_text(topic), .stage = stage};
}

std::optional<MirrorOrigin> MirrorOrigin::parse(std::string_view text) {
    const bool is_being_promoted = text.ends_with(kPromotingEnding);
    if (is_being_promoted) text.remove_suffix(kPromotingEnding.size());
    for (std::size_t stage = 0; stage < std::size(kPrefixes); ++stage) {
        if (!text.starts_with(kPrefixes[stage])) continue;
        text.remove_prefix(kPrefixes[stage].size());
        const std::size_t slash = text.rfind('/');
        if (slash == std::string_view::npos) return std::nullopt;
        return MirrorOrigin{.cluster = std::string(text.substr(0, slash)),
                            .topic = std::string(text.substr(slash + 1)),
                            .stage = static_cast<Stage>(stage),
                            .is_being_promoted = is_being_promoted};
    }
    return std::nullopt;
}

std::string MirrorOrigin::text() const {
    return std::string(kPrefixes[std::to_underlying(stage)]) + cluster + '/' + topic +
           std::string(is_being_promoted ? kPromotingEnding : "");
}

}  // namespace dlog::client
