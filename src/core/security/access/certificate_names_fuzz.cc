/// Fuzzes subjects and mapping rules. Nothing may crash, and a rule may yield only names that it
/// can produce.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "access/certificate_names.h"
#include "base/assert.h"
#include "base/bytes.h"

using dlog::access::CertificateNames;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const CertificateNames lower = *CertificateNames::parse("RULE:^CN=([^,]+),.*$/$1/L");
    const std::string_view text = dlog::as_text({data, size});
    if (const auto name = lower.name_of(text)) {
        DLOG_ASSERT(!name->empty());
        DLOG_ASSERT(std::ranges::none_of(*name, [](char c) { return c >= 'A' && c <= 'Z'; }));
    }
    const std::size_t line = std::min(text.find('\n'), text.size());
    if (const auto others = CertificateNames::parse(text.substr(0, line))) {
        (void)others->name_of(text.substr(line));
    }
    return 0;
}
