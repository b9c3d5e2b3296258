#include "sasl/scram_message.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "crypto/digest/base64.h"

namespace dlog::sasl {

namespace {

std::vector<std::string_view> split(std::string_view text) {
    std::vector<std::string_view> fields;
    while (true) {
        const std::size_t comma = text.find(',');
        fields.push_back(text.substr(0, comma));
        if (comma == text.npos) return fields;
        text.remove_prefix(comma + 1);
    }
}

/// Returns the value of the field `name=value`, or nullopt if the field has another name.
std::optional<std::string_view> value_of(std::string_view field, char name) {
    if (field.size() < 2 || field[0] != name || field[1] != '=') return std::nullopt;
    return field.substr(2);
}

bool is_nonce(std::string_view text) {
    return !text.empty() && std::ranges::all_of(text, [](char c) { return c > 0x20 && c < 0x7f; });
}

Parsed<std::string_view> nonce_of(std::string_view field) {
    const auto nonce = value_of(field, 'r');
    if (!nonce || !is_nonce(*nonce)) return std::unexpected("it has no nonce");
    return *nonce;
}

/// Returns true if the fields in [from, to) all have the extension syntax `name=value`.
bool are_extensions(const std::vector<std::string_view>& fields, std::size_t from, std::size_t to) {
    return std::all_of(fields.begin() + static_cast<std::ptrdiff_t>(from),
                       fields.begin() + static_cast<std::ptrdiff_t>(to), [](std::string_view one) {
                           const std::size_t equals = one.find('=');
                           return equals != one.npos && equals > 0 && equals + 1 < one.size();
                       });
}

}  // namespace

std::string escape_name(std::string_view name) {
    std::string escaped;
    for (const char letter : name) {
        if (letter == ',') {
            escaped += "=2C";
        } else if (letter == '=') {
            escaped += "=3D";
        } else {
            escaped += letter;
        }
    }
    return escaped;
}

Parsed<std::string> unescape_name(std::string_view escaped) {
    std::string name;
    while (!escaped.empty()) {
        const std::size_t equals = std::min(escaped.find('='), escaped.size());
        name += escaped.substr(0, equals);
        escaped.remove_prefix(equals);
        if (escaped.empty()) break;
        if (!escaped.starts_with("=2C") && !escaped.starts_with("=3D")) {
            return std::unexpected("the name has an unescaped '='");
        }
        name += escaped[1] == '2' ? ',' : '=';
        escaped.remove_prefix(3);
    }
    if (name.empty()) return std::unexpected("the name is empty");
    if (name.contains('\0') || !is_utf8(name)) return std::unexpected("the name is not UTF-8");
    return name;
}

Parsed<ClientFirst> parse_client_first(std::string_view text) {
    const std::vector<std::string_view> fields = split(text);
    if (fields[0].starts_with("p=")) return std::unexpected("it requires channel binding");
    // "y" means that the client supports channel binding but the server did not offer it.
    if (fields[0] != "n" && fields[0] != "y") return std::unexpected("it has no header");
    if (fields.size() < 4) return std::unexpected("it has too few parts");
    if (fields[2].starts_with("m=")) return std::unexpected("it needs an unknown extension");
    ClientFirst first;
    const std::size_t header_size = fields[0].size() + fields[1].size() + 2;
    first.header = text.substr(0, header_size);
    first.bare = text.substr(header_size);
    if (!fields[1].empty()) {
        const auto acts_as = value_of(fields[1], 'a');
        if (!acts_as) return std::unexpected("its header is malformed");
        DLOG_TRY_ASSIGN(first.acts_as, unescape_name(*acts_as));
    }
    const auto name = value_of(fields[2], 'n');
    if (!name) return std::unexpected("it has no name");
    if (!name->empty()) {
        DLOG_TRY_ASSIGN(first.name, unescape_name(*name));
    }
    DLOG_TRY_ASSIGN(first.nonce, nonce_of(fields[3]));
    if (!are_extensions(fields, 4, fields.size())) {
        return std::unexpected("its extensions are malformed");
    }
    first.is_token = std::find(fields.begin() + 4, fields.end(), "tokenauth=true") != fields.end();
    return first;
}

Parsed<ServerFirst> parse_server_first(std::string_view text) {
    const std::vector<std::string_view> fields = split(text);
    if (fields[0].starts_with("m=")) return std::unexpected("it needs an unknown extension");
    if (fields.size() < 3 || !are_extensions(fields, 3, fields.size())) {
        return std::unexpected("it does not have three parts");
    }
    ServerFirst first;
    DLOG_TRY_ASSIGN(first.nonce, nonce_of(fields[0]));
    const auto salt = value_of(fields[1], 's');
    auto bytes = salt ? digest::from_base64(*salt) : std::nullopt;
    if (!bytes || bytes->empty()) return std::unexpected("it has no salt");
    first.salt = *std::move(bytes);
    const std::string_view iterations = value_of(fields[2], 'i').value_or("");
    if (!parse_into(iterations, first.iterations) || first.iterations == 0) {
        return std::unexpected("it has no iteration count");
    }
    return first;
}

Parsed<ClientFinal> parse_client_final(std::string_view text) {
    const std::vector<std::string_view> fields = split(text);
    if (fields.size() < 3 || !are_extensions(fields, 2, fields.size() - 1)) {
        return std::unexpected("it does not have three parts");
    }
    ClientFinal final;
    final.without_proof = text.substr(0, text.size() - fields.back().size() - 1);
    const auto header = value_of(fields[0], 'c');
    auto header_bytes = header ? digest::from_base64(*header) : std::nullopt;
    if (!header_bytes) return std::unexpected("it does not repeat the header");
    final.header = *std::move(header_bytes);
    DLOG_TRY_ASSIGN(final.nonce, nonce_of(fields[1]));
    const auto proof = value_of(fields.back(), 'p');
    auto proof_bytes = proof ? digest::from_base64(*proof) : std::nullopt;
    if (!proof_bytes) return std::unexpected("it has no proof");
    final.proof = *std::move(proof_bytes);
    return final;
}

Parsed<ServerFinal> parse_server_final(std::string_view text) {
    const std::vector<std::string_view> fields = split(text);
    if (const auto error = value_of(fields[0], 'e')) return ServerFinal{.error = *error};
    const auto signature = value_of(fields[0], 'v');
    auto bytes = signature ? digest::from_base64(*signature) : std::nullopt;
    if (!bytes) return std::unexpected("it has no signature");
    return ServerFinal{.signature = *std::move(bytes)};
}

}  // namespace dlog::sasl
