#include "tls/fault.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

namespace dlog::tls {

namespace {

std::string_view words_for(int reason, Identity::Kind kind) {
    const bool has_secret = kind == Identity::Kind::kSecret;
    const bool is_client = kind == Identity::Kind::kClient;
    switch (reason) {
        case SSL_R_HTTP_REQUEST:
        case SSL_R_HTTPS_PROXY_REQUEST:
        case SSL_R_WRONG_VERSION_NUMBER:
        case SSL_R_RECORD_LENGTH_MISMATCH:
            return is_client ? "it does not speak TLS on this port"
                             : "it does not speak TLS; a Kafka client needs security.protocol=SSL "
                               "or SASL_SSL, and others an address with https";
        case SSL_R_UNSUPPORTED_PROTOCOL:
        case SSL_R_VERSION_TOO_LOW:
        case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
            return "the two sides have no version of TLS in common";
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
            return "it shows no certificate";
        case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
            return "it does not know who signed this side's certificate";
        case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
            return "it says that this side's certificate has expired";
        case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
        case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
            return "it does not accept this side's certificate, which may be for another name";
        case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
            return "it asks for a certificate";
        case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
        case SSL_R_NO_SHARED_CIPHER:
        case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
        case SSL_R_BINDER_DOES_NOT_VERIFY:
            return has_secret ? "it does not know the secret of this node's cluster"
                              : "the two sides have no cipher in common";
        default:
            return {};
    }
}

}  // namespace

std::string take_tls_error() {
    const unsigned long code = ERR_get_error();
    ERR_clear_error();
    const char* const reason = ERR_reason_error_string(code);
    return reason == nullptr ? "the connection ended" : reason;
}

std::string unusable_text(std::string_view what, const std::string& file) {
    const unsigned long code = ERR_peek_last_error();
    const int reason = ERR_GET_REASON(code);
    const bool is_of_pem = ERR_GET_LIB(code) == ERR_LIB_PEM;
    std::string text = "Cannot use " + std::string(what) + " in " + file + ": ";
    if (is_of_pem && reason == PEM_R_NO_START_LINE) {
        ERR_clear_error();
        return text +
               "it has none in PEM. A Java keystore becomes PEM with `keytool "
               "-importkeystore -srckeystore FILE -destkeystore all.p12 -deststoretype "
               "PKCS12`, then `openssl pkcs12 -in all.p12 -noenc -out all.pem`.";
    }
    if (is_of_pem &&
        (reason == PEM_R_BAD_PASSWORD_READ || reason == PEM_R_PROBLEMS_GETTING_PASSWORD)) {
        ERR_clear_error();
        return text + "it is encrypted. `openssl pkey -in FILE -out plain.key` decrypts it.";
    }
    return text + take_tls_error() + ".";
}

std::string fault_text(const ssl_st& session, Identity::Kind kind) {
    const unsigned long code = ERR_peek_error();
    if (ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED) {
        ERR_clear_error();
        if (kind == Identity::Kind::kSecret)
            return "it does not know the secret of this node's cluster";
        const long verdict = SSL_get_verify_result(&session);
        const bool is_stranger = verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                                 verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                                 verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
        if (kind == Identity::Kind::kClient && is_stranger) {
            return "nobody that is trusted here has signed its certificate: ssl.ca.location names "
                   "a file with who has";
        }
        return "its certificate is refused: " + std::string(X509_verify_cert_error_string(verdict));
    }
    const std::string_view words = ERR_GET_LIB(code) == ERR_LIB_SSL
                                       ? words_for(ERR_GET_REASON(code), kind)
                                       : std::string_view();
    const std::string reason = take_tls_error();
    return words.empty() ? reason : std::string(words);
}

}  // namespace dlog::tls
