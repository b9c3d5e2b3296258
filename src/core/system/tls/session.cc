#include "tls/session.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <climits>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "tls/certificate_name.h"
#include "tls/errors.h"

namespace dlog::tls {

namespace {

/// An upper bound on the overhead of one TLS record.
constexpr std::size_t kOverheadBytes = 96;

}  // namespace

/// The session's in-memory input and output buffers.
struct Session::Wire {
    ByteView input;
    Buffer output;
    std::size_t written = 0;

    void reserve(std::size_t more) {
        if (written + more <= output.size()) return;
        Buffer larger = Buffer::allocate(std::max(written + more, output.size() * 2));
        if (written > 0) std::memcpy(larger.mutable_data(), output.data(), written);
        output = std::move(larger);
    }
};

void Session::FreeWire::operator()(Wire* wire) const {
    delete wire;
}

/// A custom BIO, because OpenSSL's memory BIO copies each byte twice and copies again to grow.
struct WireMethod {
    static int read(BIO* bio, char* into, int size) {
        auto& wire = *static_cast<Session::Wire*>(BIO_get_data(bio));
        BIO_clear_retry_flags(bio);
        if (wire.input.empty()) {
            BIO_set_retry_read(bio);
            return -1;
        }
        const std::size_t count = std::min(wire.input.size(), static_cast<std::size_t>(size));
        std::memcpy(into, wire.input.data(), count);
        wire.input = wire.input.subspan(count);
        return static_cast<int>(count);
    }
    static int write(BIO* bio, const char* from, int size) {
        auto& wire = *static_cast<Session::Wire*>(BIO_get_data(bio));
        BIO_clear_retry_flags(bio);
        wire.reserve(static_cast<std::size_t>(size));
        std::memcpy(wire.output.mutable_data() + wire.written, from,
                    static_cast<std::size_t>(size));
        wire.written += static_cast<std::size_t>(size);
        return size;
    }
    static long control(BIO*, int command, long, void*) {
        return command == BIO_CTRL_FLUSH ? 1 : 0;
    }
    static BIO_METHOD* make() {
        BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire");
        DLOG_ASSERT(method != nullptr);
        BIO_meth_set_read(method, &read);
        BIO_meth_set_write(method, &write);
        BIO_meth_set_ctrl(method, &control);
        return method;
    }
};

void Session::Free::operator()(ssl_st* session) const {
    SSL_free(session);
}

Session::Session(IdentityPtr identity)
    : identity_(std::move(identity)), wire_(new Wire), session_(SSL_new(&identity_->context())) {
    DLOG_ASSERT(session_ != nullptr);
    static const BIO_METHOD* const kMethod = WireMethod::make();
    BIO* const bio = BIO_new(kMethod);
    DLOG_ASSERT(bio != nullptr);
    BIO_set_data(bio, wire_.get());
    BIO_set_init(bio, 1);
    SSL_set_bio(session_.get(), bio, bio);  // takes ownership
    SSL_set_accept_state(session_.get());
}

Session::Session(IdentityPtr identity, const std::string& host) : Session(std::move(identity)) {
    SSL* const session = session_.get();
    SSL_set_connect_state(session);
    X509_VERIFY_PARAM* const expected = SSL_get0_param(session);
    if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) != 1) {
        ERR_clear_error();
        const int is_set = SSL_set1_host(session, host.c_str());
        DLOG_ASSERT(is_set == 1);
        SSL_set_tlsext_host_name(session, host.c_str());
    }
    if (!identity_->checks_host()) {
        X509_VERIFY_PARAM_set1_host(expected, nullptr, 0);
        X509_VERIFY_PARAM_set1_ip(expected, nullptr, 0);
    }
}

Session::Outcome Session::outcome_of(int result) const {
    if (result > 0) return Outcome::kDone;
    switch (SSL_get_error(session_.get(), result)) {
        case SSL_ERROR_WANT_READ:
            return Outcome::kNeedsInput;
        case SSL_ERROR_ZERO_RETURN:
            return Outcome::kFinished;
        default:
            return Outcome::kFailed;
    }
}

Session::Outcome Session::do_handshake() {
    ERR_clear_error();
    const Outcome outcome = outcome_of(SSL_do_handshake(session_.get()));
    if (outcome != Outcome::kDone || identity_->kind() != Identity::Kind::kSecret) return outcome;
    // Only the pre-shared key may authenticate the peer. OpenSSL reports its use as session reuse.
    return SSL_session_reused(session_.get()) == 1 ? Outcome::kDone : Outcome::kFailed;
}

void Session::received(ByteView bytes) {
    DLOG_ASSERT(!bytes.empty() && wire_->input.empty(), bytes.size(), wire_->input.size());
    wire_->input = bytes;
}

Buffer Session::take_output() {
    if (wire_->written == 0) return {};
    Buffer taken = std::exchange(wire_->output, {});
    return taken.slice(0, std::exchange(wire_->written, 0));
}

std::size_t Session::output_bytes() const {
    return wire_->written;
}

Session::Outcome Session::encrypt(ByteView bytes) {
    if (bytes.empty()) return Outcome::kDone;
    DLOG_ASSERT(bytes.size() <= INT_MAX, bytes.size());
    wire_->reserve(bytes.size() + (bytes.size() / kRecordBytes + 1) * kOverheadBytes);
    ERR_clear_error();
    return outcome_of(SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size())));
}

Session::Outcome Session::decrypt(MutableBytes into, std::size_t& count) {
    DLOG_ASSERT(!into.empty());
    ERR_clear_error();
    const int wanted = static_cast<int>(std::min<std::size_t>(into.size(), INT_MAX));
    const int read = SSL_read(session_.get(), into.data(), wanted);
    count = read > 0 ? static_cast<std::size_t>(read) : 0;
    return outcome_of(read);
}

port::Agreement Session::agreement() const {
    SSL* const session = session_.get();
    port::Agreement agreement{.version = SSL_get_version(session),
                              .cipher = SSL_get_cipher_name(session)};
    const auto group = static_cast<int>(SSL_get_negotiated_group(session));
    const char* const group_name = SSL_group_to_name(session, group);
    if (group_name != nullptr) agreement.group = group_name;
    if (const EVP_PKEY* const key = SSL_get_privatekey(session); key != nullptr) {
        const char* const type = EVP_PKEY_get0_type_name(key);
        if (type != nullptr) agreement.signature = type;
    }
    const X509* const certificate = SSL_get0_peer_certificate(session);
    if (certificate != nullptr) agreement.subject = subject_text(*certificate);
    return agreement;
}

std::string Session::fault() const {
    return fault_text(*session_, identity_->kind());
}

}  // namespace dlog::tls
