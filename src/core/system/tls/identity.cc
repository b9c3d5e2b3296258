#include "tls/identity.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/stat.h>
#include <time.h>

#include <cerrno>
#include <cstring>
#include <string_view>

#include "base/assert.h"
#include "base/result.h"
#include "crypto/digest/signature.h"
#include "tls/errors.h"

namespace dlog::tls {

namespace {

/// Limits the size of a peer's certificate chain. OpenSSL's default is 100 KiB.
constexpr long kCertificateBytesMax = 32 << 10;

/// Key exchange groups, with a fallback for OpenSSL before 3.5. X25519MLKEM768 is post-quantum. "*"
/// sends a key share in the first message, and groups before "/" are preferred. MLKEM1024 is for
/// peers with `Profile::kCnsa2`.
constexpr const char* kGroups[] = {"*X25519MLKEM768:MLKEM1024/*X25519:P-256:P-384",
                                   "X25519:P-256:P-384"};

/// Fails instead of prompting for a passphrase, because the process runs unattended.
int reject_password(char*, int, int, void*) {
    return -1;
}

Timestamp end_of(const X509& certificate) {
    tm end{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) != 1) return {INT64_MAX};
    return {static_cast<std::int64_t>(::timegm(&end)) * 1000};
}

/// gRPC clients offer only HTTP/2 and require the server to select it with ALPN (RFC 7301). For a
/// client that also offers HTTP/1.1, such as a browser, nothing is selected, so it uses HTTP/1.1.
int choose_protocol(SSL* /*connection*/, const unsigned char** chosen, unsigned char* chosen_size,
                    const unsigned char* offers, unsigned size, void* /*data*/) {
    const std::string_view offered(reinterpret_cast<const char*>(offers), size);
    const std::size_t at = offered.find("\2h2");
    if (at == std::string_view::npos || offered.contains("http/1.1")) return SSL_TLSEXT_ERR_NOACK;
    *chosen = offers + at + 1;
    *chosen_size = 2;
    return SSL_TLSEXT_ERR_OK;
}

bool is_cnsa2_certificate(const X509* certificate) {
    const EVP_PKEY* const key = X509_get0_pubkey(certificate);
    return key != nullptr && EVP_PKEY_is_a(key, "ML-DSA-87") == 1 &&
           X509_get_signature_nid(certificate) == OBJ_txt2nid("ML-DSA-87");
}

/// OpenSSL applies the list of signature algorithms only to the handshake, and not to the chain.
int verify_cnsa2_chain(X509_STORE_CTX* store, void* /*data*/) {
    if (X509_verify_cert(store) != 1) return 0;
    const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(store);
    for (int i = 0; i < sk_X509_num(chain); ++i) {
        if (is_cnsa2_certificate(sk_X509_value(chain, i))) continue;
        X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
        return 0;
    }
    return 1;
}

std::expected<void, std::string> restrict_to_cnsa2(SSL_CTX* context) {
    const bool is_supported = SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                              SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384") == 1 &&
                              SSL_CTX_set1_groups_list(context, "MLKEM1024") == 1 &&
                              SSL_CTX_set1_sigalgs_list(context, "mldsa87") == 1 &&
                              SSL_CTX_set1_client_sigalgs_list(context, "mldsa87") == 1;
    ERR_clear_error();
    if (!is_supported) return std::unexpected(digest::old_openssl_text("tls.profile=cnsa2"));
    SSL_CTX_set_cert_verify_callback(context, verify_cnsa2_chain, nullptr);
    return {};
}

bool has_cnsa2_chain(SSL_CTX* context) {
    STACK_OF(X509)* issuers = nullptr;
    SSL_CTX_get0_chain_certs(context, &issuers);
    for (int i = 0; i < sk_X509_num(issuers); ++i) {
        if (!is_cnsa2_certificate(sk_X509_value(issuers, i))) return false;
    }
    return is_cnsa2_certificate(SSL_CTX_get0_certificate(context));
}

}  // namespace

std::expected<void, std::string> check_secret_file(const std::string& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) {
        return std::unexpected("Cannot read " + path + ": " + std::strerror(errno) + ".");
    }
    if ((status.st_mode & (S_IROTH | S_IWOTH)) == 0) return {};
    return std::unexpected("Every user of this machine can read " + path +
                           ", which holds a secret: run `chmod o= " + path + "`.");
}

void Identity::Free::operator()(ssl_ctx_st* context) const {
    SSL_CTX_free(context);
}

std::shared_ptr<Identity> Identity::make(Kind kind) {
    const auto identity = std::make_shared<Identity>();
    SSL_CTX* const context = SSL_CTX_new(TLS_method());
    DLOG_ASSERT(context != nullptr);
    identity->context_.reset(context);
    identity->kind_ = kind;
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    // Disable resumption: connections are long-lived, and a session could outlive its certificate.
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    // OpenSSL requires a session ID context to reuse a session when it verifies clients.
    SSL_CTX_set_session_id_context(context, kSessionContext, sizeof(kSessionContext));
    // Free the buffers of idle connections, because most connections are idle most of the time.
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_max_cert_list(context, kCertificateBytesMax);
    SSL_CTX_set_default_passwd_cb(context, &reject_password);
    for (const char* const groups : kGroups) {
        if (SSL_CTX_set1_groups_list(context, groups) == 1) break;
    }
    ERR_clear_error();
    return identity;
}

std::expected<void, std::string> Identity::use(const std::string& certificate,
                                               const std::string& key, Profile profile) {
    SSL_CTX* const context = context_.get();
    if (profile == Profile::kCnsa2) DLOG_TRY(restrict_to_cnsa2(context));
    if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1) {
        return std::unexpected(unusable_text("the certificate", certificate));
    }
    if (profile == Profile::kCnsa2 && !has_cnsa2_chain(context)) {
        return std::unexpected(
            "Cannot use " + certificate +
            " with tls.profile=cnsa2: each certificate needs an ML-DSA-87 key "
            "and an ML-DSA-87 signature. See docs/guides/cluster/post-quantum-cryptography.md.");
    }
    DLOG_TRY(check_secret_file(key));
    if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1) {
        return std::unexpected(unusable_text("the key", key));
    }
    // A key of another type is accepted above, and selects a slot that has no certificate.
    if (SSL_CTX_get0_certificate(context) == nullptr) {
        return std::unexpected("The key in " + key + " does not belong to the certificate in " +
                               certificate + ".");
    }
    expires_ = end_of(*SSL_CTX_get0_certificate(context));
    return {};
}

IdentityResult Identity::load(const IdentityFiles& files) {
    const auto identity = make(Kind::kNode);
    SSL_CTX* const context = identity->context_.get();
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    DLOG_TRY(identity->use(files.certificate, files.key, files.profile));
    if (SSL_CTX_load_verify_locations(context, files.authority.c_str(), nullptr) != 1) {
        return std::unexpected(unusable_text("the CA certificates", files.authority));
    }
    return identity;
}

IdentityResult Identity::load_server(const ServerFiles& files) {
    const auto identity = make(Kind::kServer);
    SSL_CTX* const context = identity->context_.get();
    if (files.allows_tls12) SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    const int are_set = SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
    DLOG_ASSERT(are_set == 1);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, nullptr);
    DLOG_TRY(identity->use(files.certificate, files.key, files.profile));
    if (files.client == ClientCertificate::kNone) return identity;
    const bool is_required = files.client == ClientCertificate::kRequired;
    SSL_CTX_set_verify(
        context, SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
    STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(files.authority.c_str());
    if (names == nullptr ||
        SSL_CTX_load_verify_locations(context, files.authority.c_str(), nullptr) != 1) {
        return std::unexpected(unusable_text("the client CA certificates", files.authority));
    }
    // Clients that have several certificates use this list to choose one.
    SSL_CTX_set_client_CA_list(context, names);
    return identity;
}

}  // namespace dlog::tls
