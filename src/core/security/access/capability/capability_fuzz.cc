/// Fuzzes macaroons and caveats. Nothing may crash, a macaroon must survive its encoding, and one
/// more caveat must not permit more.
#include <cstddef>
#include <cstdint>
#include <string>

#include "access/capability/capability.h"
#include "base/assert.h"
#include "base/split.h"
#include "crypto/digest/base64.h"

using dlog::access::Operation;
using dlog::access::ResourceType;
using dlog::capability::Capability;
using dlog::capability::Macaroon;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = dlog::as_text({data, size});
    (void)Macaroon::parse(text);
    if (const auto parsed = Macaroon::parse(dlog::digest::to_base64url({data, size}))) {
        DLOG_ASSERT(Macaroon::parse(parsed->text()) == *parsed);
        (void)Capability::of(*parsed);
    }
    Macaroon macaroon = Macaroon::mint("id", "key");
    for (const std::string_view line : dlog::split_at(text, '\n')) {
        const Capability wide = *Capability::of(macaroon);
        macaroon.add_caveat(std::string(line));
        const auto narrow = Capability::of(macaroon);
        if (!narrow) break;
        for (const Operation operation : {Operation::kRead, Operation::kWrite}) {
            for (const ResourceType type : {ResourceType::kTopic, ResourceType::kGroup}) {
                DLOG_ASSERT(wide.permits(operation, type, "a") ||
                            !narrow->permits(operation, type, "a"));
            }
        }
        const dlog::ByteView bytes = dlog::as_bytes(line);
        (void)narrow->find_violation({.key = dlog::as_bytes("a"), .value = bytes});
    }
    return 0;
}
