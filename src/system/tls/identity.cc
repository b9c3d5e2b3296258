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
#include "tls/fault.h"

namespace dlog::tls {

namespace {

/// A client's certificates; OpenSSL takes 100 KiB by default.
constexpr long kCertificateBytesMax = 32 << 10;

/// The first group is secure against quantum computers. OpenSSL has it from 3.5 on, and there a
/// star sends a key before it is asked for, and what stands before a slash is preferred to the
/// rest.
constexpr const char* kGroups[] = {"*X25519MLKEM768/*X25519:P-256:P-384", "X25519:P-256:P-384"};

/// No operator is there to be asked for a password.
int refuse_password(char*, int, int, void*) {
    return -1;
}

Timestamp end_of(const X509& certificate) {
    tm end{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) != 1) return {INT64_MAX};
    return {static_cast<std::int64_t>(::timegm(&end)) * 1000};
}

/// gRPC's clients offer only HTTP/2, and insist that the server agrees (RFC 7301). A client that
/// also offers something else, as browsers do, gets no answer and so speaks HTTP/1.1.
int choose_protocol(SSL* /*connection*/, const unsigned char** chosen, unsigned char* chosen_size,
                    const unsigned char* offers, unsigned size, void* /*data*/) {
    const std::string_view offered(reinterpret_cast<const char*>(offers), size);
    const std::size_t at = offered.find("\2h2");
    if (at == std::string_view::npos || offered.contains("http/1.1")) return SSL_TLSEXT_ERR_NOACK;
    *chosen = offers + at + 1;
    *chosen_size = 2;
    return SSL_TLSEXT_ERR_OK;
}

}  // namespace

std::expected<void, std::string> check_secret_file(const std::string& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) {
        return std::unexpected("Cannot read " + path + ": " + std::strerror(errno) + ".");
    }
    if ((status.st_mode & (S_IROTH | S_IWOTH)) == 0) return {};
    return std::unexpected("Every user of this machine can read " + path +
                           ", which holds a secret: `chmod o= " + path + "` forbids it.");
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
    // Connections last. A session that is resumed would also outlive the certificate of its client.
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    // OpenSSL asks for one where clients are verified and a session is known already.
    SSL_CTX_set_session_id_context(context, kSessionContext, sizeof(kSessionContext));
    // Most connections are idle most of the time.
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_max_cert_list(context, kCertificateBytesMax);
    SSL_CTX_set_default_passwd_cb(context, &refuse_password);
    for (const char* const groups : kGroups) {
        if (SSL_CTX_set1_groups_list(context, groups) == 1) break;
    }
    ERR_clear_error();
    return identity;
}

std::expected<void, std::string> Identity::use(const std::string& certificate,
                                               const std::string& key) {
    SSL_CTX* const context = context_.get();
    if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1) {
        return std::unexpected(unusable_text("the certificate", certificate));
    }
    DLOG_TRY(check_secret_file(key));
    if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1) {
        return std::unexpected(unusable_text("the key", key));
    }
    expires_ = end_of(*SSL_CTX_get0_certificate(context));
    return {};
}

IdentityResult Identity::load(const IdentityFiles& files) {
    const auto identity = make(Kind::kNode);
    SSL_CTX* const context = identity->context_.get();
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    DLOG_TRY(identity->use(files.certificate, files.key));
    if (SSL_CTX_load_verify_locations(context, files.authority.c_str(), nullptr) != 1) {
        return std::unexpected(unusable_text("the authority's certificates", files.authority));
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
    DLOG_TRY(identity->use(files.certificate, files.key));
    if (files.client == ClientCertificate::kNone) return identity;
    const bool is_required = files.client == ClientCertificate::kRequired;
    SSL_CTX_set_verify(
        context, SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
    STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(files.authority.c_str());
    if (names == nullptr ||
        SSL_CTX_load_verify_locations(context, files.authority.c_str(), nullptr) != 1) {
        return std::unexpected(
            unusable_text("the certificates of clients' authorities", files.authority));
    }
    // Clients with several certificates choose by it.
    SSL_CTX_set_client_CA_list(context, names);
    return identity;
}

}  // namespace dlog::tls
