#include "pgtypes/vectors.h"

#include <charconv>
#include <cmath>
#include <cstdlib>

#include "base/result.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "pgtypes/numbers.h"

namespace dlog::pgtypes {
namespace {

std::string cited_vector(std::string_view text) {
    return '"' + std::string(text.substr(0, character_position(text, 100))) + '"';
}

auto vector_syntax_error(std::string_view text, std::string detail = {}) {
    return std::unexpected(
        contract::Error{.sqlstate = sqlstate::kInvalidTextRepresentation,
                        .message = "invalid input syntax for type vector: " + cited_vector(text),
                        .detail = std::move(detail)});
}

auto too_many_dimensions() {
    return contract::fail(sqlstate::kProgramLimitExceeded,
                          "vector cannot have more than 16000 dimensions");
}

}  // namespace

contract::Result<void> parse_vector(std::string_view text, std::vector<float>& elements) {
    elements.clear();
    Scanner scanner(text);
    scanner.take_while(is_space);
    if (!scanner.take('['))
        return vector_syntax_error(text, "Vector contents must start with \"[\".");
    scanner.take_while(is_space);
    for (bool has_more = scanner.peek() != ']'; has_more; has_more = scanner.take(',')) {
        if (elements.size() == kVectorDimensionsMax) return too_many_dimensions();
        scanner.take_while(is_space);
        if (scanner.peek(1) != '-') scanner.take('+');
        const std::string_view rest = scanner.rest();
        float& element = elements.emplace_back();
        const auto [end, error] = std::from_chars(rest.begin(), rest.end(), element);
        if (error == std::errc::invalid_argument) return vector_syntax_error(text);
        const std::string_view number =
            scanner.take_some(std::string_view(rest.begin(), end).size());
        // An underflow rounds to zero, and only an overflow is an error.
        if (error != std::errc()) element = std::strtof(std::string(number).c_str(), nullptr);
        if (error != std::errc() && std::isinf(element))
            return contract::fail(sqlstate::kNumericValueOutOfRange,
                                  cited_vector(number) + " is out of range for type vector");
        scanner.take_while(is_space);
    }
    if (!scanner.take(']')) return vector_syntax_error(text);
    scanner.take_while(is_space);
    if (!scanner.at_end()) return vector_syntax_error(text, "Junk after closing right brace.");
    return {};
}

contract::Result<void> check_vector(std::span<const float> elements,
                                    std::optional<std::size_t> dimensions) {
    if (elements.empty())
        return contract::fail(sqlstate::kDataException, "vector must have at least 1 dimension");
    if (elements.size() > kVectorDimensionsMax) return too_many_dimensions();
    for (const float element : elements)
        if (!std::isfinite(element))
            return contract::fail(sqlstate::kDataException,
                                  std::isnan(element) ? "NaN not allowed in vector"
                                                      : "infinite value not allowed in vector");
    if (dimensions && elements.size() != *dimensions)
        return contract::fail(sqlstate::kDataException, "expected " + std::to_string(*dimensions) +
                                                            " dimensions, not " +
                                                            std::to_string(elements.size()));
    return {};
}

std::string vector_text(std::span<const float> elements) {
    std::string text = "[";
    char printed[kFloatBytesMax];
    for (const float element : elements) {
        if (text.size() > 1) text += ',';
        text.append(printed, print_float(printed, element));
    }
    return text + ']';
}

bool append_vector(std::string& to, std::string_view text) {
    std::vector<float> elements;
    if (!parse_vector(text, elements)) return false;
    put(to, static_cast<std::uint16_t>(elements.size()));
    put(to, std::uint16_t{0});
    for (const float element : elements) put(to, element);
    return true;
}

std::optional<std::string> vector_text(FieldReader& bytes) {
    const std::size_t count = bytes.get<std::uint16_t>();
    if (bytes.get<std::uint16_t>() != 0 || bytes.left() != count * sizeof(float))
        return std::nullopt;
    std::vector<float> elements(count);
    for (float& element : elements) element = bytes.get<float>();
    return vector_text(elements);
}

}  // namespace dlog::pgtypes
