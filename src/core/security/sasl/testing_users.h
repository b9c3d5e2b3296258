/// For tests: users with passwords, and a driver for a complete authentication.
#pragma once

#include <map>
#include <string>

#include "sasl/exchange.h"

namespace dlog::sasl::testing {

class FewUsers final : public Users {
  public:
    void add(ScramMechanism mechanism, const std::string& name, const std::string& password,
             std::uint32_t iterations = kScramIterationsMin) {
        credentials_[{mechanism, name}] =
            make_scram_credential(mechanism, as_bytes(password),
                                  as_bytes("0123456789abcdef0123456789abcdef"), iterations);
    }
    [[nodiscard]] std::optional<ScramCredential> find(ScramMechanism mechanism,
                                                      std::string_view name) const override {
        const auto found = credentials_.find({mechanism, std::string(name)});
        if (found == credentials_.end()) return std::nullopt;
        return found->second;
    }
    [[nodiscard]] ByteView mock_key() const override { return as_bytes("a secret"); }

  private:
    std::map<std::pair<ScramMechanism, std::string>, ScramCredential> credentials_;
};

struct Outcome {
    std::optional<Identity> identity;
    std::string rejection;     ///< The error that the server sent to the client.
    std::string client_error;  ///< Set if the client gave up.
    bool is_client_content = false;
};

inline Outcome sign_in(ClientExchange& client, ServerExchange& server) {
    Outcome outcome;
    std::string message = client.begin();
    while (true) {
        const auto reply = server.step(as_bytes(message));
        if (!reply) {
            outcome.rejection = reply.error().answer;
            return outcome;
        }
        outcome.identity = reply->identity;
        const auto next = client.step(as_bytes(reply->message));
        if (!next) {
            outcome.client_error = next.error();
            return outcome;
        }
        outcome.is_client_content = !next->has_value();
        if (outcome.is_client_content || outcome.identity) return outcome;
        message = **next;
    }
}

}  // namespace dlog::sasl::testing
