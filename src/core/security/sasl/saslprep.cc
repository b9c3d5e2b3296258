#include "sasl/saslprep.h"

#include <stringprep.h>

#include <algorithm>
#include <iterator>
#include <vector>

#include "base/assert.h"
#include "base/utf8.h"

namespace dlog::sasl {

std::string saslprep(std::string_view password) {
    // NFKC expands a character to at most 18 (UAX #15 §9).
    constexpr std::size_t kExpansionMax = 18;
    std::vector<std::uint32_t> codes;
    for (std::string_view rest = password; !rest.empty();) {
        codes.push_back(take_character(rest).code);
        if (codes.back() == kNoCharacter || codes.back() == 0) return std::string(password);
    }
    std::size_t count = codes.size();
    const bool is_ascii = count == password.size();
    if (is_ascii) return std::string(password);
    codes.resize(count * kExpansionMax + 1);
    const int status = stringprep_4i(codes.data(), &count, codes.size(), STRINGPREP_NO_UNASSIGNED,
                                     stringprep_saslprep);
    if (status != STRINGPREP_OK || count == 0) return std::string(password);
    std::string prepared;
    for (std::size_t i = 0; i < count; ++i) append_utf8(prepared, codes[i]);
    return prepared;
}

digest::Bytes salt_password(ScramMechanism mechanism, std::string_view password, ByteView salt,
                            std::uint32_t iterations) {
    const auto salted_form = [&](std::string_view form) {
        return digest::pbkdf2(hash_of(mechanism), as_bytes(form), salt, iterations);
    };
    digest::Bytes salted = salted_form(password);
    const std::string prepared = saslprep(password);
    if (mechanism == ScramMechanism::kSha256 && prepared != password)
        std::ranges::copy(salted_form(prepared), std::back_inserter(salted));
    return salted;
}

ScramCredential make_dual_credential(ByteView salted_passwords, ByteView salt,
                                     std::uint32_t iterations) {
    DLOG_ASSERT(salted_passwords.size() == kDualKeyBytes, salted_passwords.size());
    const auto make = [&](ByteView salted) {
        return make_scram_credential_of_salted(ScramMechanism::kSha256, salted, salt, iterations);
    };
    ScramCredential dual = make(salted_passwords.first(kDualKeyBytes / 2));
    const ScramCredential other = make(salted_passwords.last(kDualKeyBytes / 2));
    dual.stored_key.insert(dual.stored_key.end(), other.stored_key.begin(), other.stored_key.end());
    dual.server_key.insert(dual.server_key.end(), other.server_key.begin(), other.server_key.end());
    return dual;
}

std::array<ScramKeys, 2> key_forms(ScramMechanism mechanism, const ScramCredential& credential) {
    const ByteView stored = credential.stored_key;
    const ByteView server = credential.server_key;
    if (mechanism != ScramMechanism::kSha256 || stored.size() != kDualKeyBytes ||
        server.size() != kDualKeyBytes)
        return {{{stored, server}, {stored, server}}};
    constexpr std::size_t kHalf = kDualKeyBytes / 2;
    return {{{stored.first(kHalf), server.first(kHalf)}, {stored.last(kHalf), server.last(kHalf)}}};
}

}  // namespace dlog::sasl
