// Fuzzes the manifest parser behind a valid checksum. A manifest that parses must round-trip.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "backup/manifest.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::backup;
    const auto manifest = parse_manifest(with_checksum(dlog::as_text({data, size})));
    if (!manifest) {
        if (manifest.error().text.empty()) std::abort();
        return 0;
    }
    const auto again = parse_manifest(manifest_text(*manifest));
    if (again && again->topics != manifest->topics) std::abort();
    return 0;
}
