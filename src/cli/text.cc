#include "cli/text.h"

#include "base/utf8.h"

namespace dlog::cli {

std::size_t columns_of(std::string_view text) {
    return count_characters(text);
}

std::string clipped(std::string_view text, std::size_t width) {
    return std::string(text.substr(0, character_position(text, width)));
}

}  // namespace dlog::cli
