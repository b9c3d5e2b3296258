#include "proofs/node/ledger/signed_file.h"

#include <utility>

#include "base/result.h"
#include "crypto/digest/base64.h"
#include "merkle/lines.h"
#include "merkle/receipt.h"

namespace dlog::ledger {

namespace {

constexpr std::string_view kKeyLine = "key";
/// This line holds the key chain's text in base64.
constexpr std::string_view kChainLine = "chain";
constexpr std::size_t kKeysMax = 32;

}  // namespace

std::string signed_file_text(std::span<const merkle::VerifierKey> keys, std::string_view checkpoint,
                             const merkle::KeyChain& chain) {
    std::string text;
    for (const merkle::VerifierKey& key : keys) {
        text.append(kKeyLine).append(" ").append(key.text()).append("\n");
    }
    if (!chain.rotations().empty()) {
        const std::string keys_before = chain.last(merkle::kReceiptKeyRotationsMax).text();
        text.append(kChainLine).append(" ").append(digest::to_base64(as_bytes(keys_before)));
        text.append("\n");
    }
    return text.append("\n").append(checkpoint);
}

Result<SignedFile> parse_signed_file(std::string_view text) {
    SignedFile file;
    while (const auto line = merkle::take_line(text)) {
        if (line->empty()) {
            file.checkpoint = text;
            return file;
        }
        if (const auto base64 = merkle::field_in(*line, kChainLine); base64 && !file.chain) {
            const auto bytes = digest::from_base64(*base64);
            if (!bytes) break;
            auto chain = merkle::KeyChain::parse(as_text(*bytes));
            if (!chain) return unexpected(std::move(chain).error().reason);
            file.chain = *std::move(chain);
            continue;
        }
        const auto field = merkle::field_in(*line, kKeyLine);
        if (!field || file.keys.size() == kKeysMax) break;
        auto key = merkle::VerifierKey::parse(*field);
        if (!key) return unexpected(std::move(key).error().reason);
        file.keys.push_back(*std::move(key));
    }
    return unexpected(std::string("it is not a signed checkpoint with its keys"));
}

}  // namespace dlog::ledger
