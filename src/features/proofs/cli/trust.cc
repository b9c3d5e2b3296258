#include "proofs/cli/trust.h"

#include "base/text.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "merkle/key_chain.h"
#include "merkle/keys.h"

namespace dlog::cli {

std::expected<merkle::Trust, std::string> trust_of(const Invocation& invocation) {
    merkle::Trust trust;
    if (const std::string path = invocation.option("keys"); !path.empty()) {
        const auto text = read_text(path);
        if (!text) return std::unexpected("--keys: " + text.error());
        const auto chain = merkle::KeyChain::parse(*text);
        if (!chain)
            return std::unexpected("--keys " + printable(path) + ": " + chain.error().reason);
        trust = merkle::trust_in(*chain);
    }
    for (const std::string& text : invocation.all("key")) {
        const auto key = merkle::VerifierKey::parse(text);
        if (!key) return std::unexpected("--key: " + key.error().reason);
        if (key->kind() == merkle::KeyKind::kLog) trust.logs.push_back(*key);
        if (key->kind() == merkle::KeyKind::kLogMlDsa) trust.ml_dsa.push_back(*key);
        if (key->kind() == merkle::KeyKind::kWitness) trust.witnesses.push_back(*key);
    }
    if (!trust.witnesses.empty()) trust.witnesses_min = trust.witnesses.size() / 2 + 1;
    return trust;
}

}  // namespace dlog::cli
