/// Fuzzes the parser of SQL signatures.
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "wasm/signature.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    (void)dlog::wasm::parse_signature(dlog::as_text({data, size}));
    return 0;
}
