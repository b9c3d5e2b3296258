// Identities of peers that are known by their Ed25519 keys, as in libp2p's TLS handshake.
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "base/assert.h"
#include "base/hex.h"
#include "tls/certificate_name.h"
#include "tls/identity.h"

namespace dlog::tls {

namespace {

/// Empty unless `key` is an Ed25519 key.
std::string key_in_hex(const EVP_PKEY* key) {
    std::array<std::uint8_t, 32> bytes{};
    std::size_t size = bytes.size();
    const bool is_read = key != nullptr && EVP_PKEY_get_id(key) == EVP_PKEY_ED25519 &&
                         EVP_PKEY_get_raw_public_key(key, bytes.data(), &size) == 1;
    return is_read ? hex(bytes) : std::string();
}

/// Replaces chain verification. The handshake proves that the peer has the certificate's private
/// key, so a subject that names this key is authentic.
int verify_subject_is_key(X509_STORE_CTX* store, void* /*argument*/) {
    const X509* const certificate = X509_STORE_CTX_get0_cert(store);
    const std::string key = key_in_hex(X509_get0_pubkey(certificate));
    if (!key.empty() && subject_text(*certificate) == "CN=" + key) return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

}  // namespace

IdentityPtr Identity::of_key(std::span<const std::uint8_t> seed) {
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed.data(), seed.size()),
        &EVP_PKEY_free);
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), &X509_free);
    DLOG_ASSERT(key != nullptr && certificate != nullptr, seed.size());
    const auto identity = make(Kind::kKey);
    SSL_CTX* const context = identity->context_.get();
    X509* const own = certificate.get();
    const std::string name = key_in_hex(key.get());
    const bool is_made =
        X509_NAME_add_entry_by_txt(X509_get_subject_name(own), "CN", MBSTRING_ASC,
                                   as_bytes(name).data(), -1, -1, 0) &&
        X509_set_issuer_name(own, X509_get_subject_name(own)) &&
        ASN1_TIME_set_string(X509_getm_notBefore(own), "700101000000Z") &&
        // No expiration date (RFC 5280 §4.1.2.5).
        ASN1_TIME_set_string(X509_getm_notAfter(own), "99991231235959Z") &&
        X509_set_pubkey(own, key.get()) && X509_sign(own, key.get(), nullptr) > 0 &&
        SSL_CTX_use_certificate(context, own) && SSL_CTX_use_PrivateKey(context, key.get());
    DLOG_ASSERT(is_made);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    SSL_CTX_set_cert_verify_callback(context, &verify_subject_is_key, nullptr);
    return identity;
}

}  // namespace dlog::tls
