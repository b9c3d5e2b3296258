/// Content negotiation with the Accept header (RFC 9110 §12.5.1).
#pragma once

#include <algorithm>
#include <compare>
#include <iterator>
#include <string_view>

namespace dlog::http {

/// A client's preference for a content type. A greater value is preferred.
struct Preference {
    double weight = 0;  ///< From 0 to 1. 0 means not acceptable.
    /// 3 if the client names the type, 2 for a range such as `text/*`, 1 for `*/*`.
    int detail = 0;
    /// The negated position in the Accept header, so that earlier entries win ties.
    int place = 0;

    auto operator<=>(const Preference&) const = default;
};

/// `accept` is the header's value. If it is empty, all types are equally acceptable. Parameters of
/// `type`, such as a charset, are ignored.
[[nodiscard]] Preference preference_for(std::string_view type, std::string_view accept);

/// Returns the element of `shapes` whose `content_type` the client prefers, the first element in a
/// tie, or null if none is acceptable.
template <class Shapes>
[[nodiscard]] auto most_preferred(const Shapes& shapes, std::string_view accept) {
    const auto wanted = [&](const auto& shape) {
        return preference_for(shape.content_type, accept);
    };
    const auto* const best = std::ranges::max_element(shapes, {}, wanted);
    return best != std::end(shapes) && wanted(*best).weight > 0 ? best : nullptr;
}

}  // namespace dlog::http
