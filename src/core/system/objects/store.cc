#include "objects/store.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog::objects {

namespace {

constexpr std::size_t kPartBytesMax = 255;  // NAME_MAX on Linux

bool is_key_character(char character) {
    return is_alphanumeric(character) || std::string_view("._-=+,@").contains(character);
}

bool is_valid_part(std::string_view part) {
    return !part.empty() && part.size() <= kPartBytesMax && part != "." && part != ".." &&
           std::ranges::all_of(part, is_key_character);
}

Error invalid_name(std::string_view name) {
    return {.fault = Fault::kInvalid,
            .text = "'" + printable(name.substr(0, 120)) + "' is not a valid object name",
            .hint = "use letters, digits and . _ - = + , @ between slashes, and no .. segment"};
}

}  // namespace

bool is_valid_name(std::string_view name) {
    if (name.size() > kNameBytesMax) return false;
    for (std::size_t depth = 0; depth < kNameDepthMax; ++depth) {
        const std::size_t slash = name.find('/');
        if (!is_valid_part(name.substr(0, slash))) return false;
        if (slash == std::string_view::npos) return true;
        name.remove_prefix(slash + 1);
    }
    return false;
}

Result<void> check_name(std::string_view name) {
    if (!is_valid_name(name)) return unexpected(invalid_name(name));
    return {};
}

Result<void> check_prefix(std::string_view prefix) {
    if (is_valid_name(prefix) || is_valid_name(std::string(prefix) + "x")) return {};
    return unexpected(invalid_name(prefix));
}

port::Task<Result<Buffer>> Store::get(std::string name, std::size_t bytes_max) {
    DLOG_ASSERT(bytes_max < std::numeric_limits<std::size_t>::max());
    DLOG_CO_TRY_ASSIGN(Buffer contents, co_await read(name, 0, bytes_max + 1));
    if (contents.size() <= bytes_max) co_return contents;
    co_return unexpected(Error{.fault = Fault::kTooLarge,
                               .text = "cannot read " + location() + "/" + name +
                                       ": it has more than " + std::to_string(bytes_max) +
                                       " bytes"});
}

port::Task<Result<void>> Store::put(std::string name, Buffer contents, WriteOptions options) {
    DLOG_CO_TRY_ASSIGN(const WriterPtr writer, co_await create(std::move(name), options));
    std::vector<Buffer> parts;
    parts.push_back(std::move(contents));
    DLOG_CO_TRY(co_await writer->write(std::move(parts)));
    co_return co_await writer->commit();
}

}  // namespace dlog::objects
