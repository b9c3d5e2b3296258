/// The dlog-pkcs11 program, which uses one key of a PKCS#11 module (atrest/kms/hsm_protocol.h).
#include <p11-kit/p11-kit.h>
#include <p11-kit/uri.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <expected>
#include <fstream>
#include <string>
#include <vector>

#include "atrest/kms/hsm_protocol.h"
#include "base/result.h"
#include "subprocess/child.h"

namespace {

using dlog::kms::HsmOperation;
using std::unexpected;
template <class T>
using Result = std::expected<T, std::string>;

constexpr std::size_t kNonceBytes = 12;
constexpr std::size_t kPublicKeyBytes = 32;

Result<void> check(const char* action, CK_RV status) {
    if (status == CKR_OK) return {};
    return unexpected(std::string("cannot ") + action + ": " + p11_kit_strerror(status));
}

CK_BYTE* bytes_of(std::string& text) {
    return reinterpret_cast<CK_BYTE*>(text.data());
}

/// A session with the token that a URI selects.
class Token {
  public:
    explicit Token(P11KitUri* uri) : uri_(uri) {}
    Token(const Token&) = delete;
    Token& operator=(const Token&) = delete;
    ~Token() { close(); }

    Result<std::string> serve(HsmOperation operation, std::string input) {
        if (module_ == nullptr) DLOG_TRY(open());
        switch (operation) {
            case HsmOperation::kEncrypt:
                return encrypt(input);
            case HsmOperation::kDecrypt:
                return decrypt(input);
            case HsmOperation::kPublicKey:
                return public_key();
            case HsmOperation::kSign:
                return run(module_->C_SignInit, module_->C_Sign, CKO_PRIVATE_KEY,
                           {CKM_EDDSA, nullptr, 0}, input);
        }
        return unexpected("unknown operation");
    }

    void close() {
        if (module_ == nullptr) return;
        p11_kit_module_finalize(module_);
        p11_kit_module_release(module_);
        module_ = nullptr;
    }

  private:
    Result<void> open() {
        const char* const path = p11_kit_uri_get_module_path(uri_);
        module_ = path == nullptr ? nullptr : p11_kit_module_load(path, 0);
        if (module_ == nullptr) return unexpected("cannot load the library in module-path");
        DLOG_TRY(check("initialize the module", p11_kit_module_initialize(module_)));
        CK_ULONG count = 0;
        DLOG_TRY(check("list tokens", module_->C_GetSlotList(CK_TRUE, nullptr, &count)));
        std::vector<CK_SLOT_ID> slots(count);
        DLOG_TRY(check("list tokens", module_->C_GetSlotList(CK_TRUE, slots.data(), &count)));
        std::erase_if(slots, [&](CK_SLOT_ID slot) {
            CK_TOKEN_INFO info{};
            return module_->C_GetTokenInfo(slot, &info) != CKR_OK ||
                   (info.flags & CKF_TOKEN_INITIALIZED) == 0 ||
                   p11_kit_uri_match_token_info(uri_, &info) == 0;
        });
        if (slots.size() != 1)
            return unexpected(slots.empty() ? "no token matches" : "several tokens match");
        DLOG_TRY(check("open a session", module_->C_OpenSession(slots[0], CKF_SERIAL_SESSION,
                                                                nullptr, nullptr, &session_)));
        return log_in();
    }

    Result<void> log_in() {
        const char* const source = p11_kit_uri_get_pin_source(uri_);
        if (source == nullptr) return {};
        std::string path = source;
        if (path.starts_with("file:")) path.erase(0, 5);
        std::string pin;
        if (!std::getline(std::ifstream(path), pin)) return unexpected("cannot read " + path);

        const CK_RV status = module_->C_Login(session_, CKU_USER, bytes_of(pin), pin.size());
        if (status == CKR_PIN_INCORRECT) return unexpected(dlog::kms::kWrongPinError);
        return check("log in", status);
    }

    Result<CK_OBJECT_HANDLE> find(CK_OBJECT_CLASS kind) {
        CK_ATTRIBUTE wanted{CKA_CLASS, &kind, sizeof(kind)};
        p11_kit_uri_set_attribute(uri_, &wanted);
        CK_ULONG count = 0;
        CK_ATTRIBUTE* const attributes = p11_kit_uri_get_attributes(uri_, &count);
        DLOG_TRY(check("find the key", module_->C_FindObjectsInit(session_, attributes, count)));
        std::array<CK_OBJECT_HANDLE, 2> found{};
        const CK_RV status = module_->C_FindObjects(session_, found.data(), found.size(), &count);
        module_->C_FindObjectsFinal(session_);
        DLOG_TRY(check("find the key", status));
        if (count != 1) return unexpected(count == 0 ? "no key matches" : "several keys match");
        return found[0];
    }

    /// Signing, encryption and decryption have the same signatures.
    Result<std::string> run(CK_C_SignInit begin, CK_C_Sign finish, CK_OBJECT_CLASS kind,
                            CK_MECHANISM mechanism, std::string input) {
        DLOG_TRY_ASSIGN(const CK_OBJECT_HANDLE key, find(kind));
        DLOG_TRY(check("use the key", begin(session_, &mechanism, key)));
        std::string output(input.size() + 128, '\0');
        CK_ULONG size = output.size();
        DLOG_TRY(check("use the key",
                       finish(session_, bytes_of(input), input.size(), bytes_of(output), &size)));
        return output.substr(0, size);
    }

    Result<std::string> run_gcm(CK_C_SignInit begin, CK_C_Sign finish, std::string& nonce,
                                const std::string& input) {
        CK_GCM_PARAMS gcm{bytes_of(nonce), nonce.size(), 8 * nonce.size(), nullptr, 0, 128};
        return run(begin, finish, CKO_SECRET_KEY, {CKM_AES_GCM, &gcm, sizeof(gcm)}, input);
    }

    Result<std::string> encrypt(const std::string& plain) {
        std::string nonce(kNonceBytes, '\0');
        if (::getentropy(nonce.data(), nonce.size()) != 0) return unexpected("no random bytes");
        // Some modules replace the nonce with their own.
        DLOG_TRY_ASSIGN(const std::string sealed,
                        run_gcm(module_->C_EncryptInit, module_->C_Encrypt, nonce, plain));
        return nonce + sealed;
    }

    Result<std::string> decrypt(const std::string& sealed) {
        if (sealed.size() <= kNonceBytes) return unexpected("wrong key");
        std::string nonce = sealed.substr(0, kNonceBytes);
        return run_gcm(module_->C_DecryptInit, module_->C_Decrypt, nonce,
                       sealed.substr(kNonceBytes));
    }

    Result<std::string> public_key() {
        DLOG_TRY_ASSIGN(const CK_OBJECT_HANDLE key, find(CKO_PUBLIC_KEY));
        // The point is either raw, or a DER octet string with two more bytes.
        std::string point(kPublicKeyBytes + 2, '\0');
        CK_ATTRIBUTE value{CKA_EC_POINT, point.data(), point.size()};
        if (module_->C_GetAttributeValue(session_, key, &value, 1) != CKR_OK ||
            value.ulValueLen < kPublicKeyBytes)
            return unexpected("the key is not an Ed25519 key");
        return point.substr(value.ulValueLen - kPublicKeyBytes, kPublicKeyBytes);
    }

    P11KitUri* const uri_;
    CK_FUNCTION_LIST* module_ = nullptr;
    CK_SESSION_HANDLE session_ = 0;
};

}  // namespace

int main(int count, char** arguments) {
    if (count != 2) {
        std::fputs("dlog-pkcs11 is started by a DLog node, and is not run directly\n", stderr);
        return 2;
    }
    static P11KitUri* const uri = p11_kit_uri_new();
    const bool is_valid = p11_kit_uri_parse(arguments[1], P11_KIT_URI_FOR_ANY, uri) == 0 &&
                          p11_kit_uri_any_unrecognized(uri) == 0;
    Token token(uri);
    while (const auto request = dlog::subprocess::read_request()) {
        Result<std::string> result = unexpected("it is not a valid PKCS#11 URI (RFC 7512)");
        if (is_valid) result = token.serve(HsmOperation{request->at(0)}, request->substr(1));
        // The next request reconnects, in case the HSM has restarted.
        if (!result) token.close();
        dlog::subprocess::write_response(result ? dlog::kms::kHsmSuccess + *result
                                                : '-' + result.error());
    }
}
