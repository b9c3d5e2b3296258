#include "iceberg/columnar/copy_request.h"

#include <charconv>
#include <cstddef>

namespace dlog::columnar {
namespace {

/// Parses the number after the next slash. Leaves `number` unchanged if there is none.
template <class Number>
void take_after_slash(std::string_view& text, Number& number) {
    const std::size_t slash = text.find('/');
    if (slash == std::string_view::npos) return;
    text.remove_prefix(slash + 1);
    (void)std::from_chars(text.begin(), text.end(), number);
}

}  // namespace

bool CopyRequest::fits(const FileName& name) const {
    return name.partition == partition && name.columns == columns && name.sorted_by == 0 &&
           name.offsets.first <= offset && offset < name.offsets.end;
}

std::string CopyRequest::text() const {
    return "columns/" + std::to_string(partition) + '/' + std::to_string(offset) + '/' +
           std::to_string(columns);
}

std::optional<CopyRequest> parse_copy_request(std::string_view text) {
    CopyRequest request;
    std::string_view rest = text;
    take_after_slash(rest, request.partition);
    take_after_slash(rest, request.offset);
    take_after_slash(rest, request.columns);
    return request.text() == text ? std::optional(request) : std::nullopt;
}

}  // namespace dlog::columnar
