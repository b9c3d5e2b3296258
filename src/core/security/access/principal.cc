#include "access/principal.h"

namespace dlog::access {

std::optional<Principal> parse_principal(std::string_view text) {
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos || colon == 0 || colon + 1 == text.size()) return {};
    return Principal{.type = std::string(text.substr(0, colon)),
                     .name = std::string(text.substr(colon + 1))};
}

}  // namespace dlog::access
