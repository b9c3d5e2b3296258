/// Fuzzes COPY parsing: the rows must not depend on how the input is split, and each must have one
/// value per column. The first byte selects the format and the split point.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "backend/copy_text.h"
#include "base/assert.h"
#include "base/bytes.h"

using namespace dlog::backend;

namespace {

const std::vector<std::string> kColumns = {"a", "b"};

struct Outcome {
    std::vector<CopyReader::Value> values;
    bool is_good = false;
    bool operator==(const Outcome&) const = default;
};

Outcome read(const CopyFormat& format, std::string_view bytes, std::size_t step) {
    CopyReader reader(format, kColumns);
    Outcome outcome;
    for (std::size_t at = 0; at < bytes.size(); at += step) {
        if (!reader.feed(bytes.substr(at, step), outcome.values)) return {};
    }
    if (!reader.finish(outcome.values)) return {};
    outcome.is_good = true;
    DLOG_ASSERT(outcome.values.size() % kColumns.size() == 0);
    return outcome;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 1) return 0;
    CopyFormat format;
    if (data[0] % 2 == 1) {
        format = {.is_csv = true, .delimiter = ',', .null = ""};
        if (data[0] % 4 == 3) format.escape = '\\';
    }
    const std::string_view bytes = dlog::as_text({data + 1, size - 1});
    DLOG_ASSERT(read(format, bytes, bytes.size() + 1) == read(format, bytes, 1 + data[0] / 4U));
    return 0;
}
