/// For tests: an issuer of JSON Web Tokens.
#pragma once

#include <string>

#include "crypto/digest/base64.h"
#include "crypto/digest/testing_signer.h"

namespace dlog::sasl::testing {

class Issuer {
  public:
    explicit Issuer(const std::string& algorithm = "EdDSA", std::string key_id = "k1")
        : signer_(algorithm), key_id_(std::move(key_id)) {}

    [[nodiscard]] std::string key() const { return signer_.jwk(key_id_); }
    [[nodiscard]] std::string key_set() const { return R"({"keys":[)" + key() + "]}"; }

    /// Both arguments are JSON.
    [[nodiscard]] std::string sign(const std::string& header, const std::string& claims) const {
        const std::string text =
            digest::to_base64url(as_bytes(header)) + "." + digest::to_base64url(as_bytes(claims));
        return text + "." + digest::to_base64url(signer_.sign(as_bytes(text)));
    }
    [[nodiscard]] std::string sign(const std::string& claims) const {
        return sign(R"({"alg":")" + signer_.algorithm() + R"(","kid":")" + key_id_ + R"("})",
                    claims);
    }

  private:
    digest::testing::Signer signer_;
    std::string key_id_;
};

}  // namespace dlog::sasl::testing
