/// Fuzzes compiled schemas and payloads together. The input is a two-byte length, a compiled schema
/// of that length, and a payload.
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "serde/testing_properties.h"

using namespace dlog;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 2 || load_little_endian<std::uint16_t>(data) > size - 2) return 0;
    const std::size_t length = load_little_endian<std::uint16_t>(data);
    const std::string_view input = as_text({data + 2, size - 2});
    const auto codec = serde::Codec::load(input.substr(0, length));
    if (!codec) return 0;
    (void)codec->sql_type();
    (void)codec->messages();
    serde::check_properties(*codec, *codec, input.substr(length));
    return 0;
}
