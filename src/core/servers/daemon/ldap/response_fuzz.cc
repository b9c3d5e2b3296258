// Fuzzes LDAP responses. Parsing must stay in bounds, and an exchange must handle the result.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "daemon/ldap/ber.h"
#include "daemon/ldap/exchange.h"
#include "daemon/ldap/message.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::ldap;
    static const Plan kPlan{.user_base = "o",
                            .user_filter = "(uid={user})",
                            .group_base = "o",
                            .group_filter = "(member={dn})",
                            .group_attribute = "cn"};
    std::string_view bytes(reinterpret_cast<const char*>(data), size);
    Exchange dialogue(kPlan, "ann", "pw");
    if (dialogue.begin().outcome) return 0;
    while (true) {
        const Extent extent = extent_of(bytes);
        const std::size_t whole = extent.header_bytes + extent.content_bytes;
        if (extent.kind != Extent::Kind::kKnown || whole > bytes.size()) return 0;
        const auto response = parse_response(bytes.substr(0, whole));
        if (!response || dialogue.step(*response).outcome) return 0;
        bytes.remove_prefix(whole);
    }
}
