#include "crypto/digest/signature.h"

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <array>
#include <cstddef>
#include <utility>

#include "base/assert.h"
#include "crypto/digest/hash.h"

namespace dlog::digest {

namespace {

constexpr int kRsaBitsMin = 2'048;
/// Verification time grows quadratically with the key size.
constexpr int kRsaBitsMax = 8'192;
constexpr std::size_t kRsaExponentBytesMax = 8;

struct Free {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
    void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
    void operator()(OSSL_PARAM_BLD* builder) const { OSSL_PARAM_BLD_free(builder); }
    void operator()(OSSL_PARAM* parameters) const { OSSL_PARAM_free(parameters); }
    void operator()(BIGNUM* number) const { BN_free(number); }
    void operator()(ECDSA_SIG* signature) const { ECDSA_SIG_free(signature); }
};
template <class T>
using Owned = std::unique_ptr<T, Free>;

Owned<BIGNUM> number_of(ByteView bytes) {
    return Owned<BIGNUM>(BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr));
}

/// Returns null if the parameters are not a valid key, such as a point that is not on the curve.
std::shared_ptr<EVP_PKEY> make_key(const char* kind, OSSL_PARAM_BLD& builder) {
    const Owned<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(&builder));
    const Owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, kind, nullptr));
    EVP_PKEY* key = nullptr;
    if (parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1) {
        EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
    }
    ERR_clear_error();
    return {key, Free{}};
}

const EVP_MD* hash_for(SignatureKind kind) {
    switch (kind) {
        case SignatureKind::kRs256:
        case SignatureKind::kPs256:
        case SignatureKind::kEs256:
            return EVP_sha256();
        case SignatureKind::kRs384:
        case SignatureKind::kEs384:
            return EVP_sha384();
        case SignatureKind::kRs512:
            return EVP_sha512();
        case SignatureKind::kEdDsa:
        case SignatureKind::kMlDsa87:
            return nullptr;  // Ed25519 has a built-in hash.
    }
    DLOG_UNREACHABLE();
}

/// Tokens concatenate the ECDSA values r and s (RFC 7518 §3.4), but OpenSSL expects ASN.1 DER.
Bytes curve_signature_as_der(ByteView signature) {
    const std::size_t half = signature.size() / 2;
    const Owned<ECDSA_SIG> pair(ECDSA_SIG_new());
    DLOG_ASSERT(pair != nullptr);
    ECDSA_SIG_set0(pair.get(), number_of(signature.first(half)).release(),
                   number_of(signature.subspan(half)).release());
    Bytes der(static_cast<std::size_t>(i2d_ECDSA_SIG(pair.get(), nullptr)));
    std::uint8_t* end = der.data();
    i2d_ECDSA_SIG(pair.get(), &end);
    return der;
}

}  // namespace

std::optional<SignatureKind> signature_kind(std::string_view name) {
    constexpr std::array<std::pair<std::string_view, SignatureKind>, 7> kKinds = {{
        {"RS256", SignatureKind::kRs256},
        {"RS384", SignatureKind::kRs384},
        {"RS512", SignatureKind::kRs512},
        {"PS256", SignatureKind::kPs256},
        {"ES256", SignatureKind::kEs256},
        {"ES384", SignatureKind::kEs384},
        {"EdDSA", SignatureKind::kEdDsa},
    }};
    for (const auto& [known, kind] : kKinds) {
        if (name == known) return kind;
    }
    return std::nullopt;
}

PublicKey::Result PublicKey::of_rsa(ByteView modulus, ByteView exponent) {
    if (modulus.size() > kRsaBitsMax / 8 + 1 || exponent.size() > kRsaExponentBytesMax) {
        return std::unexpected("the RSA key is too large");
    }
    const Owned<BIGNUM> n = number_of(modulus);
    const Owned<BIGNUM> e = number_of(exponent);
    DLOG_ASSERT(n && e);
    const int bits = BN_num_bits(n.get());
    if (bits < kRsaBitsMin || bits > kRsaBitsMax) {
        return std::unexpected("the RSA key has " + std::to_string(bits) + " bits, not " +
                               std::to_string(kRsaBitsMin) + " to " + std::to_string(kRsaBitsMax));
    }
    if (!BN_is_odd(n.get()) || !BN_is_odd(e.get()) || BN_is_one(e.get())) {
        return std::unexpected("invalid RSA modulus or exponent");
    }
    const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new());
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get());
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get());
    auto key = make_key("RSA", *builder);
    if (!key) return std::unexpected("invalid RSA modulus or exponent");
    return PublicKey(Family::kRsa, std::move(key));
}

PublicKey::Result PublicKey::of_curve(std::string_view curve, ByteView x, ByteView y) {
    const bool is_p256 = curve == "P-256";
    if (!is_p256 && curve != "P-384") {
        return std::unexpected("the curve must be P-256 or P-384");
    }
    const std::size_t width = is_p256 ? 32 : 48;
    if (x.size() != width || y.size() != width) {
        return std::unexpected("each coordinate must have " + std::to_string(width) + " bytes");
    }
    Bytes point = {POINT_CONVERSION_UNCOMPRESSED};
    point.insert(point.end(), x.begin(), x.end());
    point.insert(point.end(), y.begin(), y.end());
    const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new());
    OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME,
                                    is_p256 ? "P-256" : "P-384", 0);
    OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                     point.size());
    auto key = make_key("EC", *builder);
    if (!key) return std::unexpected("the point is not on the curve");
    return PublicKey(is_p256 ? Family::kP256 : Family::kP384, std::move(key));
}

PublicKey::Result PublicKey::of_ed25519(ByteView key) {
    constexpr std::size_t kWidth = 32;
    if (key.size() != kWidth) return std::unexpected("an Ed25519 key must have 32 bytes");
    EVP_PKEY* const made =
        EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, key.data(), key.size());
    DLOG_ASSERT(made != nullptr);
    return PublicKey(Family::kEd25519, {made, Free{}});
}

std::string old_openssl_text(std::string_view feature) {
    return std::string(feature) + " needs OpenSSL 3.5, but this program uses " +
           OpenSSL_version(OPENSSL_VERSION_STRING) +
           ": install a DLog package, or use `./run --with openssl`";
}

PublicKey::Result PublicKey::of_ml_dsa_87(ByteView key) {
    constexpr std::size_t kWidth = 2'592;
    if (key.size() != kWidth) return std::unexpected("an ML-DSA-87 key must have 2592 bytes");
    EVP_PKEY* const made =
        EVP_PKEY_new_raw_public_key_ex(nullptr, "ML-DSA-87", nullptr, key.data(), key.size());
    ERR_clear_error();
    if (made == nullptr) return std::unexpected(old_openssl_text("ML-DSA"));
    return PublicKey(Family::kMlDsa87, {made, Free{}});
}

bool PublicKey::fits(SignatureKind kind) const {
    switch (kind) {
        case SignatureKind::kRs256:
        case SignatureKind::kRs384:
        case SignatureKind::kRs512:
        case SignatureKind::kPs256:
            return family_ == Family::kRsa;
        case SignatureKind::kEs256:
            return family_ == Family::kP256;
        case SignatureKind::kEs384:
            return family_ == Family::kP384;
        case SignatureKind::kEdDsa:
            return family_ == Family::kEd25519;
        case SignatureKind::kMlDsa87:
            return family_ == Family::kMlDsa87;
    }
    DLOG_UNREACHABLE();
}

bool PublicKey::verifies(SignatureKind kind, ByteView message, ByteView signature) const {
    if (!fits(kind)) return false;
    Bytes der;
    if (family_ == Family::kP256 || family_ == Family::kP384) {
        if (signature.size() != (family_ == Family::kP256 ? 64U : 96U)) return false;
        der = curve_signature_as_der(signature);
        signature = der;
    }
    const Owned<EVP_MD_CTX> context(EVP_MD_CTX_new());
    DLOG_ASSERT(context != nullptr);
    EVP_PKEY_CTX* details = nullptr;
    bool is_good =
        EVP_DigestVerifyInit(context.get(), &details, hash_for(kind), nullptr, key_.get()) == 1;
    if (is_good && kind == SignatureKind::kPs256) {
        is_good = EVP_PKEY_CTX_set_rsa_padding(details, RSA_PKCS1_PSS_PADDING) == 1 &&
                  EVP_PKEY_CTX_set_rsa_pss_saltlen(details, RSA_PSS_SALTLEN_DIGEST) == 1;
    }
    is_good = is_good && EVP_DigestVerify(context.get(), signature.data(), signature.size(),
                                          message.data(), message.size()) == 1;
    ERR_clear_error();
    return is_good;
}

}  // namespace dlog::digest
