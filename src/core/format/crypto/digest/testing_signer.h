/// For tests: a key pair that signs like a JSON Web Token issuer.
#pragma once

#include <doctest/doctest.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include <memory>
#include <string>
#include <string_view>

#include "crypto/digest/base64.h"
#include "crypto/digest/hash.h"

namespace dlog::digest::testing {

/// `algorithm` is the name used in a token's header. Each instance generates a new key.
class Signer {
  public:
    explicit Signer(std::string_view algorithm) : algorithm_(algorithm) {
        EVP_PKEY* made = nullptr;
        if (algorithm == "EdDSA") {
            made = EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519");
        } else if (algorithm.starts_with("ES")) {
            made = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", curve());
        } else {
            made = EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048});
        }
        REQUIRE(made != nullptr);
        key_ = {made, EVP_PKEY_free};
    }

    [[nodiscard]] const std::string& algorithm() const { return algorithm_; }

    [[nodiscard]] Bytes sign(ByteView message) const {
        const std::shared_ptr<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
        EVP_PKEY_CTX* details = nullptr;
        REQUIRE(EVP_DigestSignInit(context.get(), &details, hash(), nullptr, key_.get()) == 1);
        if (algorithm_.starts_with("PS")) {
            EVP_PKEY_CTX_set_rsa_padding(details, RSA_PKCS1_PSS_PADDING);
            EVP_PKEY_CTX_set_rsa_pss_saltlen(details, RSA_PSS_SALTLEN_DIGEST);
        }
        std::size_t size = 0;
        EVP_DigestSign(context.get(), nullptr, &size, message.data(), message.size());
        Bytes signature(size);
        REQUIRE(EVP_DigestSign(context.get(), signature.data(), &size, message.data(),
                               message.size()) == 1);
        signature.resize(size);
        return algorithm_.starts_with("ES") ? side_by_side(signature) : signature;
    }

    /// The public key as a member of a JSON Web Key Set (RFC 7517 §5).
    [[nodiscard]] std::string jwk(const std::string& id) const {
        std::string text = R"({"use":"sig","kid":")" + id + R"(","alg":")" + algorithm_ + '"';
        if (algorithm_ == "EdDSA") {
            return text + R"(,"kty":"OKP","crv":"Ed25519","x":")" + octets("pub") + "\"}";
        }
        if (algorithm_.starts_with("ES")) {
            return text + R"(,"kty":"EC","crv":")" + curve() + R"(","x":")" +
                   number("qx", width()) + R"(","y":")" + number("qy", width()) + "\"}";
        }
        return text + R"(,"kty":"RSA","n":")" + number("n", 256) + R"(","e":")" + number("e", 3) +
               "\"}";
    }

    /// Returns the OpenSSL key parameter `name`, encoded as in a JSON Web Key.
    [[nodiscard]] std::string number(const char* name, int bytes) const {
        BIGNUM* value = nullptr;
        REQUIRE(EVP_PKEY_get_bn_param(key_.get(), name, &value) == 1);
        Bytes filled(static_cast<std::size_t>(bytes));
        BN_bn2binpad(value, filled.data(), bytes);
        BN_free(value);
        return to_base64url(filled);
    }
    [[nodiscard]] std::string octets(const char* name) const {
        Bytes filled(32);
        std::size_t size = 0;
        REQUIRE(EVP_PKEY_get_octet_string_param(key_.get(), name, filled.data(), filled.size(),
                                                &size) == 1);
        return to_base64url(filled);
    }

  private:
    [[nodiscard]] const char* curve() const { return algorithm_ == "ES256" ? "P-256" : "P-384"; }
    [[nodiscard]] int width() const { return algorithm_ == "ES256" ? 32 : 48; }

    [[nodiscard]] const EVP_MD* hash() const {
        if (algorithm_ == "EdDSA") return nullptr;
        if (algorithm_.ends_with("256")) return EVP_sha256();
        return algorithm_.ends_with("384") ? EVP_sha384() : EVP_sha512();
    }

    [[nodiscard]] Bytes side_by_side(const Bytes& der) const {
        const std::uint8_t* begin = der.data();
        ECDSA_SIG* const pair = d2i_ECDSA_SIG(nullptr, &begin, static_cast<long>(der.size()));
        REQUIRE(pair != nullptr);
        Bytes both(static_cast<std::size_t>(2 * width()));
        BN_bn2binpad(ECDSA_SIG_get0_r(pair), both.data(), width());
        BN_bn2binpad(ECDSA_SIG_get0_s(pair), both.data() + width(), width());
        ECDSA_SIG_free(pair);
        return both;
    }

    std::string algorithm_;
    std::shared_ptr<EVP_PKEY> key_;
};

}  // namespace dlog::digest::testing
