// Fuzzes the batches of a journal. The remainder of a staged append must be a suffix of it.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "client/mirror_journal.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::client;
    const auto entries = decode_entries(dlog::ByteView(data, size));
    if (!entries) return 0;
    for (const JournalEntry& entry : *entries) {
        const auto* const staged = std::get_if<StagedAppend>(&entry);
        if (staged == nullptr) continue;
        const auto rest = remainder_of(*staged, dlog::Offset(staged->to - 1));
        if (rest && !dlog::as_text(staged->batches).ends_with(dlog::as_text(rest->batches))) {
            std::abort();
        }
    }
    return 0;
}
