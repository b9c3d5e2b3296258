/// Fuzzes tokens, token parts and key sets. Nothing may crash or authenticate without a signature.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "crypto/digest/base64.h"
#include "sasl/token.h"

using namespace dlog::sasl;

namespace {

/// The public key of RFC 8037 §A.2. Nothing here is signed with its private key.
constexpr std::string_view kKeys =
    R"({"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]})";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const KeySet keys = *KeySet::parse(kKeys);
    static const TokenRules rules{.issuer = "i", .audiences = {"a"}, .groups_claim = "g.h"};
    const std::string_view text = dlog::as_text({data, size});
    DLOG_ASSERT(!check_token(text, keys, rules, dlog::Timestamp{0}));

    const std::size_t half = text.find('}');
    if (half != text.npos) {
        const std::string parts =
            dlog::digest::to_base64url(dlog::as_bytes(text.substr(0, half + 1))) + "." +
            dlog::digest::to_base64url(dlog::as_bytes(text.substr(half + 1)));
        DLOG_ASSERT(
            !check_token(parts + "." + std::string(86, 'A'), keys, rules, dlog::Timestamp{0}));
    }
    if (const auto others = KeySet::parse(text))
        (void)others->find("", dlog::digest::SignatureKind::kRs256);
    return 0;
}
