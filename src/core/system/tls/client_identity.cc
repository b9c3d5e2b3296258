#include "tls/client_identity.h"

#include <openssl/ssl.h>

#include "base/result.h"
#include "tls/errors.h"

namespace dlog::tls {

IdentityResult Identity::load_client(const ClientFiles& files) {
    const auto identity = make(Kind::kClient);
    identity->checks_host_ = files.checks_host;
    SSL_CTX* const context = identity->context_.get();
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    const bool is_loaded =
        files.authority.empty()
            ? SSL_CTX_set_default_verify_paths(context) == 1
            : SSL_CTX_load_verify_locations(context, files.authority.c_str(), nullptr) == 1;
    if (!is_loaded) {
        return std::unexpected(unusable_text("the CA certificates", files.authority));
    }
    if (files.certificate.empty()) return identity;
    DLOG_TRY(identity->use(files.certificate, files.key.empty() ? files.certificate : files.key));
    return identity;
}

}  // namespace dlog::tls
