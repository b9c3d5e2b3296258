#include "http/accept.h"

#include "base/parse_number.h"
#include "base/trim.h"

namespace dlog::http {

namespace {

/// Consumes `text` through the next `separator`, and returns the trimmed part before it.
std::string_view take_part(std::string_view& text, char separator) {
    const std::string_view part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    return trim(part);
}

/// Returns `Preference::detail`, or 0 if the media range does not match the type.
int detail_of(std::string_view range, std::string_view type) {
    if (range == type) return 3;
    if (range == "*/*") return 1;
    return range.ends_with("/*") && type.starts_with(range.substr(0, range.size() - 1)) ? 2 : 0;
}

/// Returns the `q` parameter of a media range (RFC 9110 §12.4.2).
double weight_in(std::string_view parameters) {
    while (!parameters.empty()) {
        const std::string_view parameter = take_part(parameters, ';');
        if (!parameter.starts_with("q=") && !parameter.starts_with("Q=")) continue;
        const auto weight = parse_prefix<double>(parameter.substr(2));
        // A weight that is not a number counts as 0.
        return weight > 0 ? std::min(weight, 1.0) : 0;
    }
    return 1;
}

}  // namespace

Preference preference_for(std::string_view type, std::string_view accept) {
    type = take_part(type, ';');
    accept = trim(accept);
    if (accept.empty()) return {.weight = 1};
    Preference found;
    for (int place = 0; !accept.empty(); --place) {
        std::string_view parameters = take_part(accept, ',');
        // If several ranges match the type, the most specific one wins.
        const int detail = detail_of(take_part(parameters, ';'), type);
        if (detail <= found.detail) continue;
        found = {.weight = weight_in(parameters), .detail = detail, .place = place};
    }
    return found;
}

}  // namespace dlog::http
