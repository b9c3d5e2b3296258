#include "tls/cluster_secret.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <memory>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "crypto/digest/hash.h"

namespace dlog::tls {

namespace {

constexpr std::size_t kSecretBytes = 32;
constexpr std::size_t kSecretTextBytes = 2 * kSecretBytes;
constexpr std::size_t kFileBytesMax = 64 << 10;
constexpr std::size_t kNameBytes = 16;
/// TLS_AES_128_GCM_SHA256 (RFC 8446 §B.4). A pre-shared key is bound to its suite's hash.
constexpr std::uint8_t kCipher[] = {0x13, 0x01};

/// Derives a key from `secret`. Different labels yield independent keys.
std::string derive(std::string_view secret, std::string_view label) {
    const digest::Bytes made =
        digest::hmac(digest::Hash::kSha256, as_bytes(secret), as_bytes(label));
    return {made.begin(), made.end()};
}

const std::vector<Identity::SharedKey>& keys_of(SSL* session) {
    return *static_cast<const std::vector<Identity::SharedKey>*>(
        SSL_CTX_get_app_data(SSL_get_SSL_CTX(session)));
}

SSL_SESSION* session_with(SSL* session, std::string_view key) {
    SSL_SESSION* const made = SSL_SESSION_new();
    const SSL_CIPHER* const cipher = SSL_CIPHER_find(session, kCipher);
    DLOG_ASSERT(made != nullptr && cipher != nullptr);
    const bool is_set =
        SSL_SESSION_set1_master_key(made, reinterpret_cast<const std::uint8_t*>(key.data()),
                                    key.size()) &&
        SSL_SESSION_set1_id_context(made, kSessionContext, sizeof(kSessionContext)) &&
        SSL_SESSION_set_cipher(made, cipher) &&
        SSL_SESSION_set_protocol_version(made, TLS1_3_VERSION);
    DLOG_ASSERT(is_set);
    return made;
}

/// The client's PSK callback: offers the identity of the first secret.
int show_secret(SSL* session, const EVP_MD* hash, const std::uint8_t** name, std::size_t* size,
                SSL_SESSION** found) {
    *name = nullptr;
    *size = 0;
    *found = nullptr;
    if (hash != nullptr && !EVP_MD_is_a(hash, "SHA256")) return 1;
    const Identity::SharedKey& first = keys_of(session).front();
    *name = reinterpret_cast<const std::uint8_t*>(first.name.data());
    *size = first.name.size();
    *found = session_with(session, first.key);
    return 1;
}

int find_secret(SSL* session, const std::uint8_t* name, std::size_t size, SSL_SESSION** found) {
    *found = nullptr;
    const std::string_view wanted(reinterpret_cast<const char*>(name), size);
    for (const Identity::SharedKey& known : keys_of(session)) {
        if (known.name == wanted) *found = session_with(session, known.key);
    }
    return 1;
}

}  // namespace

std::string make_cluster_secret() {
    std::array<std::uint8_t, kSecretBytes> bytes{};
    const int is_made = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
    DLOG_ASSERT(is_made == 1);
    return hex(bytes);
}

std::expected<std::vector<std::string>, std::string> parse_cluster_secrets(std::string_view text) {
    std::vector<std::string> secrets;
    for (int number = 1; !text.empty(); ++number) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        std::string_view line = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        while (line.ends_with('\r') || line.ends_with(' ')) line.remove_suffix(1);
        if (line.empty() || line.starts_with('#')) continue;
        if (line.size() < kSecretTextBytes) {
            return std::unexpected("the secret on line " + std::to_string(number) +
                                   " is too short: generate one with `dlog cluster secret`");
        }
        secrets.emplace_back(line);
    }
    if (secrets.empty()) {
        return std::unexpected("it contains no secret: generate one with `dlog cluster secret`");
    }
    return secrets;
}

IdentityPtr Identity::of_secrets(const std::vector<std::string>& secrets) {
    DLOG_ASSERT(!secrets.empty());
    const auto identity = make(Kind::kSecret);
    for (const std::string& secret : secrets) {
        identity->shared_keys_.push_back(
            {.name = hex(as_bytes(derive(secret, "dlog cluster secret: name")).first(kNameBytes)),
             .key = derive(secret, "dlog cluster secret: key")});
    }
    SSL_CTX* const context = identity->context_.get();
    SSL_CTX_set_app_data(context, &identity->shared_keys_);
    // No CA is trusted, so any certificate fails verification and only the secret can authenticate.
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    const int is_set = SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256");
    DLOG_ASSERT(is_set == 1);
    SSL_CTX_set_psk_use_session_callback(context, &show_secret);
    SSL_CTX_set_psk_find_session_callback(context, &find_secret);
    return identity;
}

IdentityResult load_cluster_secrets(const std::string& path) {
    DLOG_TRY(check_secret_file(path));
    struct Closer {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };
    const std::unique_ptr<std::FILE, Closer> file(std::fopen(path.c_str(), "rb"));
    if (file == nullptr) {
        return std::unexpected("Cannot read " + path + ": " + std::strerror(errno) + ".");
    }
    std::string text(kFileBytesMax, '\0');
    text.resize(std::fread(text.data(), 1, text.size(), file.get()));
    auto secrets = parse_cluster_secrets(text);
    if (!secrets) return std::unexpected("Cannot use " + path + ": " + secrets.error() + ".");
    return Identity::of_secrets(*secrets);
}

}  // namespace dlog::tls
