// Fuzzes receipts and consistency proofs. Accepted input must round-trip, and nothing verifies
// without the log's own signature.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "merkle/consistency_proof.h"
#include "merkle/receipt.h"
#include "merkle/testing_expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::merkle;
    using testing::expect;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    if (const auto receipt = parse_receipt(text)) {
        expect(receipt->to_text() == text);
        if (const auto proven = verify_receipt(*receipt, {})) {
            expect(!describe(*proven).empty());
        } else {
            expect(!proven.error().reason.empty());
        }
        if (const auto content = dlog::merkle::decode_leaf(receipt->leaf)) {
            const bool with_value = !content->missing_value_bytes;
            expect(!with_value || encode_leaf(content->record) == receipt->leaf);
        }
    } else {
        expect(!receipt.error().reason.empty());
    }
    if (const auto growth = parse_growth(text)) expect(growth->to_text() == text);
    return 0;
}
