#include "tls/errors.h"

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
            return is_client ? "the peer does not use TLS on this port"
                             : "the peer does not use TLS; Kafka clients need "
                               "security.protocol=SSL or SASL_SSL, and others an https URL";
        case SSL_R_UNSUPPORTED_PROTOCOL:
        case SSL_R_VERSION_TOO_LOW:
        case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
            return "no TLS version in common with the peer";
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
            return "the peer sent no certificate";
        case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
            return "the peer does not trust the CA of our certificate";
        case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
            return "the peer reports that our certificate has expired";
        case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
        case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
            return "the peer rejected our certificate, which may be for another host name";
        case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
            return "the peer requires a certificate";
        case SSL_R_NO_SUITABLE_KEY_SHARE:
        case SSL_R_NO_SHARED_GROUPS:
            return "no key exchange in common with the peer (with tls.profile=cnsa2, it must offer "
                   "MLKEM1024)";
        case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
        case SSL_R_NO_SHARED_CIPHER:
        case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
        case SSL_R_BINDER_DOES_NOT_VERIFY:
            return has_secret ? "the peer does not have the cluster secret"
                              : "no cipher in common with the peer";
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
               "none found in PEM format. Convert a Java keystore with `keytool -importkeystore "
               "-srckeystore FILE -destkeystore all.p12 -deststoretype PKCS12`, then `openssl "
               "pkcs12 -in all.p12 -noenc -out all.pem`.";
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
        if (kind == Identity::Kind::kSecret) return "the peer does not have the cluster secret";
        const long verdict = SSL_get_verify_result(&session);
        if (verdict == X509_V_ERR_APPLICATION_VERIFICATION)
            return "its certificate chain is not all ML-DSA-87, as tls.profile=cnsa2 requires";
        const bool is_stranger = verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                                 verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                                 verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
        if (kind == Identity::Kind::kClient && is_stranger) {
            return "its certificate is not signed by a trusted CA: set ssl.ca.location to the CA "
                   "file";
        }
        return "its certificate is rejected: " +
               std::string(X509_verify_cert_error_string(verdict));
    }
    const std::string_view words = ERR_GET_LIB(code) == ERR_LIB_SSL
                                       ? words_for(ERR_GET_REASON(code), kind)
                                       : std::string_view();
    const std::string reason = take_tls_error();
    return words.empty() ? reason : std::string(words);
}

}  // namespace dlog::tls
