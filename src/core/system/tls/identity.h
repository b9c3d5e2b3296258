/// The certificate or secret that one side of a connection presents, and those that it trusts.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"

struct ssl_ctx_st;

namespace dlog::tls {

/// The algorithms that a connection may use.
enum class Profile : std::uint8_t {
    kDefault,
    /// Only TLS 1.3 with ML-KEM-1024, ML-DSA-87 and AES-256-GCM (draft-becker-cnsa2-tls-profile).
    /// Needs OpenSSL 3.5.
    kCnsa2,
};

/// Paths of PEM files.
struct IdentityFiles {
    std::string certificate;  ///< the node's certificate chain, leaf first
    std::string key;
    std::string authority;  ///< the CA certificates that verify other nodes
    Profile profile = Profile::kDefault;
};

enum class ClientCertificate : std::uint8_t { kNone, kRequested, kRequired };

/// Paths of the PEM files of a client listener.
struct ServerFiles {
    std::string certificate;  ///< the server's certificate chain, leaf first
    std::string key;          ///< may be the same file as `certificate`
    std::string authority;    ///< the CAs for client certificates; empty if none are requested
    ClientCertificate client = ClientCertificate::kNone;
    /// Allows TLS 1.2 as well as 1.3.
    bool allows_tls12 = true;
    Profile profile = Profile::kDefault;
};

/// The session id context that OpenSSL needs for the sessions of this program.
inline constexpr std::uint8_t kSessionContext[] = {'d', 'l', 'o', 'g'};

struct ClientFiles;
class Identity;
using IdentityPtr = std::shared_ptr<const Identity>;
/// The error is a message for the operator.
using IdentityResult = std::expected<IdentityPtr, std::string>;

/// Immutable, and shared by all cores.
class Identity {
  public:
    enum class Kind : std::uint8_t {
        kNode,    ///< Mutual TLS between nodes, with certificates from the same CA.
        kSecret,  ///< Both sides have the same pre-shared secret (cluster_secret.h).
        kKey,     ///< Both sides have self-signed certificates that name their keys.
        kServer,  ///< The server side of a client listener.
        kClient,  ///< The client side of a connection to a server.
    };

    [[nodiscard]] static IdentityResult load(const IdentityFiles& files);
    [[nodiscard]] static IdentityResult load_server(const ServerFiles& files);
    /// Allows TLS 1.2 and 1.3. A server is always rejected unless a trusted CA signed its
    /// certificate.
    [[nodiscard]] static IdentityResult load_client(const ClientFiles& files);
    /// TLS 1.3 with pre-shared keys derived from the secrets (RFC 8446 §4.2.11). This side offers
    /// the first secret and accepts any of them. `secrets` must not be empty.
    [[nodiscard]] static IdentityPtr of_secrets(const std::vector<std::string>& secrets);
    /// Mutual TLS 1.3 between peers that have no CA and are known by their Ed25519 keys. `seed` is
    /// this side's 32-byte private key. Any peer that proves its key is accepted, and its subject
    /// is "CN=" and that key in lowercase hexadecimal, which the caller must authorize.
    [[nodiscard]] static IdentityPtr of_key(std::span<const std::uint8_t> seed);

    [[nodiscard]] ssl_ctx_st& context() const { return *context_; }
    [[nodiscard]] Kind kind() const { return kind_; }
    /// Returns true if the server's certificate must match the host name.
    [[nodiscard]] bool checks_host() const { return checks_host_; }
    /// The expiry of this identity's certificate, or the maximum timestamp if it has none.
    [[nodiscard]] Timestamp expires() const { return expires_; }

    struct SharedKey {
        std::string name;  ///< the PSK identity, which is not secret
        std::string key;
    };

  private:
    struct Free {
        void operator()(ssl_ctx_st* context) const;
    };
    static std::shared_ptr<Identity> make(Kind kind);
    [[nodiscard]] std::expected<void, std::string> use(const std::string& certificate,
                                                       const std::string& key,
                                                       Profile profile = Profile::kDefault);
    std::unique_ptr<ssl_ctx_st, Free> context_;
    Kind kind_ = Kind::kNode;
    bool checks_host_ = true;
    Timestamp expires_{INT64_MAX};
    std::vector<SharedKey> shared_keys_;
};

/// Checks that the secret file `path` exists and that only its owner and group can access it. The
/// error says how to fix it.
[[nodiscard]] std::expected<void, std::string> check_secret_file(const std::string& path);

}  // namespace dlog::tls
