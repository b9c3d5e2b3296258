/// Fuzzes table files: open, lookup and verification must stay in bounds. The checksums are fixed
/// up first, so that the fuzzer reaches the later checks.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/assert.h"
#include "codec/crc32c.h"
#include "tablefiles/tablefile/atomic_words.h"
#include "tablefiles/tablefile/table.h"

using namespace dlog;
using namespace dlog::tablefile;

namespace {

constexpr std::size_t kFileBytesMax = 1 << 16;

/// The input is the file up to its checksum section, without trailing zeros. Returns an empty file
/// if the header is rejected.
std::vector<std::uint8_t> file_of(ByteView input) {
    std::vector<std::uint8_t> file(input.begin(), input.end());
    file.resize(std::max(file.size(), kHeaderBytes));
    constexpr std::size_t kCrcAt = kHeaderBytes - sizeof(std::uint32_t);
    store_little_endian(&file[kCrcAt], codec::crc32c(ByteView(file).first(kCrcAt)));
    const auto header = read_header(file);
    if (!header || Layout(*header).slots > kFileBytesMax) return {};
    const Layout layout(*header);
    file.resize(layout.sums);
    file.resize(layout.slots);
    clear_words(MutableBytes(file).subspan(layout.status));
    for (std::size_t block = 0; block < layout.sums / kBlockBytes; ++block) {
        store_little_endian(
            &file[layout.sums + block * sizeof(std::uint32_t)],
            codec::crc32c(ByteView(file).subspan(block * kBlockBytes, kBlockBytes)));
    }
    return {file.begin(), file.end()};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static_cast<void>(read_checked_change({data, size}));
    const std::vector<std::uint8_t> file = file_of({data, size});
    auto table = Table::open(file, {});
    if (!table) return 0;
    static_cast<void>(table->tail().progress());
    static_cast<void>(table->verify());
    const auto rows = table->checked_rows();
    for (int number = 0; number < 32; ++number) {
        const auto value = table->get(std::to_string(number));
        DLOG_ASSERT(value || !rows, number);
        static_cast<void>(table->row_of(std::to_string(number)));
    }
    for (std::size_t i = 0; rows && i < rows->count; ++i) DLOG_ASSERT(rows->at(i).value, i);
    return 0;
}
