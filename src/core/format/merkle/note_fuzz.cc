// Fuzzes the parsers of notes, checkpoints and keys. Accepted input must round-trip, and each
// rejection must have a reason.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "merkle/checkpoint.h"
#include "merkle/note.h"
#include "merkle/testing_expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::merkle;
    using testing::expect;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    if (const auto note = parse_note(text)) {
        expect(note->to_text() == text);
        if (const auto checkpoint = parse_checkpoint(note->text)) {
            // Extension lines may come in another order.
            const auto again = parse_checkpoint(checkpoint->text());
            expect(again.has_value() && *again == *checkpoint);
        }
    } else {
        expect(!note.error().reason.empty());
    }
    if (const auto key = VerifierKey::parse(text)) expect(key->text() == text);
    return 0;
}
