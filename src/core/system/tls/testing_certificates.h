/// For tests: a CA and the certificates that it signs, as files.
#pragma once

#include <doctest/doctest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>

#include "tls/identity.h"

namespace dlog::tls::testing {

struct Freed {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
    void operator()(X509* certificate) const { X509_free(certificate); }
    void operator()(std::FILE* file) const { std::fclose(file); }
};

struct Signed {
    std::unique_ptr<EVP_PKEY, Freed> key;
    std::unique_ptr<X509, Freed> certificate;
};

inline void add_extension(X509* certificate, int kind, const std::string& value) {
    X509V3_CTX context{};
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
    REQUIRE(extension != nullptr);
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
}

/// The certificate is self-signed if no CA is given. `host` is like "DNS:n1" or "IP:127.0.0.1".
inline Signed make_certificate(const std::string& name, const std::string& host,
                               const Signed* authority) {
    Signed made{.key{EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")}, .certificate{X509_new()}};
    X509* const certificate = made.certificate.get();
    X509_set_version(certificate, X509_VERSION_3);
    X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    X509_set_pubkey(certificate, made.key.get());
    X509_NAME* const subject = X509_get_subject_name(certificate);
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509_set_issuer_name(certificate, authority == nullptr
                                          ? subject
                                          : X509_get_subject_name(authority->certificate.get()));
    if (authority == nullptr) {
        add_extension(certificate, NID_basic_constraints, "critical,CA:TRUE");
    } else {
        add_extension(certificate, NID_subject_alt_name, host);
    }
    const Signed& signer = authority == nullptr ? made : *authority;
    REQUIRE(X509_sign(certificate, signer.key.get(), nullptr) > 0);
    return made;
}

/// A temporary directory for this process, removed by the destructor.
class Directory {
  public:
    Directory()
        : path_(std::filesystem::temp_directory_path() /
                ("dlog-tls-" + std::to_string(std::hash<const void*>{}(this)))) {
        std::filesystem::create_directories(path_);
    }
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;
    ~Directory() { std::filesystem::remove_all(path_); }

    [[nodiscard]] IdentityFiles write(const std::string& name, const Signed& node,
                                      const Signed& authority) const {
        IdentityFiles files{.certificate = path_ / (name + ".crt"),
                            .key = path_ / (name + ".key"),
                            .authority = path_ / (name + ".ca")};
        const auto open = [](const std::string& path) {
            return std::unique_ptr<std::FILE, Freed>(std::fopen(path.c_str(), "w"));
        };
        PEM_write_X509(open(files.certificate).get(), node.certificate.get());
        PEM_write_X509(open(files.authority).get(), authority.certificate.get());
        PEM_write_PrivateKey(open(files.key).get(), node.key.get(), nullptr, nullptr, 0, nullptr,
                             nullptr);
        std::filesystem::permissions(
            files.key, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
        return files;
    }

  private:
    std::filesystem::path path_;
};

}  // namespace dlog::tls::testing
