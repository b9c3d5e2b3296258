#include "atrest/kms/master_keys.h"

#include <algorithm>
#include <utility>

#include "atrest/kms/hsm_key.h"
#include "atrest/kms/run_command.h"
#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"
#include "crypto/envelope/key_file.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "tls/identity.h"

namespace dlog::kms {

using envelope::Secret;
using port::Task;
template <class T>
using Result = std::expected<T, std::string>;

namespace {

/// Shell commands that get the key's name as $1, and convert between a secret in base64 and its
/// wrapped form. The vendors' tools implement the credential chains.
struct Service {
    std::string_view scheme;
    const char* wrap;
    const char* unwrap;
};
constexpr Service kServices[] = {
    {"aws-kms",
     R"(base64 -d | aws kms encrypt --key-id "$1" --plaintext fileb:///dev/stdin )"
     "--output text --query CiphertextBlob",
     R"(base64 -d | aws kms decrypt --key-id "$1" --ciphertext-blob fileb:///dev/stdin )"
     "--output text --query Plaintext"},
    {"gcp-kms",
     R"(gcloud kms encrypt --key "$1" --plaintext-file - --ciphertext-file - | base64 -w0)",
     R"(base64 -d | gcloud kms decrypt --key "$1" --ciphertext-file - --plaintext-file -)"},
    {"azure-kms",
     R"(exec az keyvault key encrypt --id "$1" --algorithm RSA-OAEP-256 --data-type base64 )"
     "--value @- --query result --output tsv",
     R"(exec az keyvault key decrypt --id "$1" --algorithm RSA-OAEP-256 --data-type base64 )"
     "--value @- --query result --output tsv"},
    {"openbao", R"(exec bao write -field=ciphertext "${1%/*}/encrypt/${1##*/}" plaintext=-)",
     R"(exec bao write -field=plaintext "${1%/*}/decrypt/${1##*/}" ciphertext=-)"},
    {"vault", R"(exec vault write -field=ciphertext "${1%/*}/encrypt/${1##*/}" plaintext=-)",
     R"(exec vault write -field=plaintext "${1%/*}/decrypt/${1##*/}" ciphertext=-)"},
    {"command", nullptr, nullptr},
};

digest::Bytes decoded(std::string_view base64) {
    return digest::from_base64(base64).value_or(digest::Bytes());
}

Result<Secret> secret_of(ByteView bytes) {
    if (bytes.size() != sizeof(Secret)) return unexpected("wrong key");
    return load_little_endian<Secret>(bytes.data());
}

class ServiceKey final : public atrest::MasterKey {
  public:
    ServiceKey(const Service& service, std::string key) : service_(service), key_(std::move(key)) {}

    std::string name() const override { return std::string(service_.scheme) + ':' + key_; }
    Task<Result<std::string>> wrap(Secret secret) override {
        return run("wrap", service_.wrap, digest::to_base64(secret));
    }
    Task<Result<Secret>> unwrap(std::string wrapped) override {
        DLOG_CO_TRY_ASSIGN(const std::string text,
                           co_await run("unwrap", service_.unwrap, std::move(wrapped)));
        co_return secret_of(decoded(text));
    }

  private:
    Task<Result<std::string>> run(const char* operation, const char* script, std::string input) {
        if (script == nullptr) return run_command(key_, {operation}, std::move(input));
        return run_command("/bin/sh", {"-c", script, "sh", key_}, std::move(input));
    }

    const Service& service_;
    const std::string key_;
};

/// The file has one key per line, and the first one wraps. It is read at each use, so that a key
/// can be added without a restart.
class FileKey final : public atrest::MasterKey {
  public:
    FileKey(const port::Ports& ports, std::string path) : ports_(ports), path_(std::move(path)) {}

    std::string name() const override { return "file:" + path_; }
    Task<Result<std::string>> wrap(Secret secret) override {
        DLOG_CO_TRY_ASSIGN(const std::vector<Secret> keys, co_await read());
        const std::string salt = digest::to_base64(random_bytes<24>(ports_.entropy));
        co_return salt + '.' +
            digest::to_base64(envelope::seal_once(envelope::derive_secret(keys[0], salt), secret));
    }
    Task<Result<Secret>> unwrap(std::string wrapped) override {
        DLOG_CO_TRY_ASSIGN(const std::vector<Secret> keys, co_await read());
        const std::size_t dot = wrapped.find('.');
        for (const Secret& key : keys) {
            const auto secret =
                envelope::open_once(envelope::derive_secret(key, wrapped.substr(0, dot)),
                                    decoded(wrapped.substr(dot + 1)));
            if (secret) co_return secret_of(*secret);
        }
        co_return unexpected("wrong key");
    }

  private:
    Task<Result<std::vector<Secret>>> read() {
        const auto text = co_await port::read_file(ports_.disk, path_, 64 << 10);
        if (!text) co_return unexpected(port::disk_failure("cannot read", path_, text.error()));
        DLOG_CO_TRY(tls::check_secret_file(path_));
        std::vector<Secret> keys;
        const auto lines = split_at(trim(as_text(text->view()), "\r\n"), '\n');
        for (const std::string_view line : lines) {
            if (const auto key = secret_of(decoded(trim(line, " \r")))) keys.push_back(*key);
        }
        if (!keys.empty() && keys.size() == lines.size()) co_return keys;
        co_return unexpected("each line must be 32 bytes in base64: `openssl rand -base64 32`");
    }

    const port::Ports ports_;
    const std::string path_;
};

class Pkcs11Key final : public atrest::MasterKey {
  public:
    Pkcs11Key(const port::Ports& ports, std::string program, std::string uri)
        : ports_(ports), program_(std::move(program)), uri_(std::move(uri)) {}

    std::string name() const override { return uri_.substr(0, uri_.find('?')); }
    Task<Result<std::string>> wrap(Secret secret) override {
        DLOG_CO_TRY_ASSIGN(const std::string sealed,
                           co_await call(HsmOperation::kEncrypt, std::string(as_text(secret))));
        co_return digest::to_base64(as_bytes(sealed));
    }
    Task<Result<Secret>> unwrap(std::string wrapped) override {
        const std::string sealed(as_text(decoded(wrapped)));
        DLOG_CO_TRY_ASSIGN(const std::string plain, co_await call(HsmOperation::kDecrypt, sealed));
        co_return secret_of(as_bytes(plain));
    }

  private:
    Task<Result<std::string>> call(HsmOperation operation, std::string input) {
        if (has_wrong_pin_) co_return unexpected(kWrongPinError);
        HsmKey key(ports_, program_, uri_);
        auto output = co_await key.call(operation, std::move(input));
        co_await key.stop();
        has_wrong_pin_ = !output && output.error() == kWrongPinError;
        co_return output;
    }

    const port::Ports ports_;
    const std::string program_;
    const std::string uri_;
    bool has_wrong_pin_ = false;
};

}  // namespace

Result<atrest::MasterKeys> parse_master_keys(const port::Ports& ports, std::string_view uris,
                                             const std::string& hsm_program) {
    atrest::MasterKeys keys;
    for (const std::string_view part : split_at(uris, ',')) {
        const std::string uri(trim(part));
        const std::string scheme = uri.substr(0, uri.find(':'));
        const std::string key = uri.substr(std::min(scheme.size() + 1, uri.size()));
        const Service* const service = std::ranges::find(kServices, scheme, &Service::scheme);
        const bool is_service = service != std::end(kServices);
        // The message omits the value, which could be the key itself.
        if (key.empty() || key.contains('\n') ||
            !(is_service || scheme == "file" || scheme == "pkcs11")) {
            return unexpected(
                "a master key is one of file:PATH, aws-kms:KEY, gcp-kms:KEY, azure-kms:URL, "
                "openbao:MOUNT/KEY, vault:MOUNT/KEY, pkcs11:URI and command:PATH");
        }
        // Azure decrypts only with the version that has encrypted, and defaults to the latest.
        if (scheme == "azure-kms" && split_at(trim(key, "/"), '/').size() != 6)
            return unexpected("expected azure-kms:https://VAULT/keys/NAME/VERSION");
        if (is_service) {
            keys.push_back(std::make_shared<ServiceKey>(*service, key));
        } else if (scheme == "file") {
            keys.push_back(std::make_shared<FileKey>(ports, key));
        } else {
            DLOG_TRY(check_pkcs11_uri(uri));
            keys.push_back(std::make_shared<Pkcs11Key>(ports, hsm_program, uri));
        }
    }
    return keys;
}

}  // namespace dlog::kms
