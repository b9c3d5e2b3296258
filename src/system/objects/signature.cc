// Amazon S3 API Reference, "Signature Calculations for the Authorization Header: Transferring
// Payload in a Single Chunk".
#include "objects/signature.h"

#include "base/ascii.h"
#include "base/assert.h"
#include "base/hex.h"
#include "base/split.h"
#include "base/time_text.h"
#include "digest/hash.h"

namespace dlog::objects {

namespace {

constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";

/// Encodes all but the unreserved characters of RFC 3986 §2.3, and those of `kept`.
std::string encoded(std::string_view text, std::string_view kept = "") {
    std::string out;
    for (const char letter : text) {
        const char small = lower_ascii(letter);
        const bool is_plain = (small >= 'a' && small <= 'z') || (small >= '0' && small <= '9') ||
                              std::string_view("-._~").contains(small) || kept.contains(small);
        out += is_plain ? std::string(1, letter)
                        : '%' + upper_ascii(hex(static_cast<unsigned char>(letter), 2));
    }
    return out;
}

/// Names need no encoding, so their order is that of the encoded names too.
std::string query_text(const Parameters& query) {
    std::string text;
    for (const auto& [name, value] : query) {
        DLOG_ASSERT(encoded(name) == name, name);
        text += (text.empty() ? "" : "&") + name + '=' + encoded(value);
    }
    return text;
}

/// "20130524T000000Z"
std::string compact_time(Timestamp time) {
    std::string text = utc_text(time).substr(0, 19);
    std::erase_if(text, [](char letter) { return letter == '-' || letter == ':'; });
    return text + 'Z';
}

}  // namespace

std::string sha256_hex(ByteView bytes) {
    return hex(digest::hash_of(digest::Hash::kSha256, bytes));
}

std::string target_of(const Signable& request) {
    return encoded(request.path, "/") + (request.query.empty() ? "" : "?") +
           query_text(request.query);
}

void sign(Signable& request, const AccessKey& key, std::string_view region, Timestamp now) {
    DLOG_ASSERT(request.headers.contains("host") && !request.headers.contains("authorization"));
    const std::string time = compact_time(now);
    request.headers["x-amz-date"] = time;
    request.headers["x-amz-content-sha256"] = request.body_hash;
    if (!key.session_token.empty()) request.headers["x-amz-security-token"] = key.session_token;

    std::string canonical = request.method + '\n' + encoded(request.path, "/") + '\n' +
                            query_text(request.query) + '\n';
    std::string names;
    for (const auto& [name, value] : request.headers) {
        canonical.append(name).append(":").append(value).append("\n");
        names += (names.empty() ? "" : ";") + name;
    }
    canonical += '\n' + names + '\n' + request.body_hash;

    const std::string scope = time.substr(0, 8) + '/' + std::string(region) + "/s3/aws4_request";
    const std::string secret = "AWS4" + key.secret;
    digest::Bytes signing_key(secret.begin(), secret.end());
    for (const std::string_view part : split_at(scope, '/')) {
        signing_key = digest::hmac(digest::Hash::kSha256, signing_key, as_bytes(part));
    }
    const std::string text = std::string(kAlgorithm) + '\n' + time + '\n' + scope + '\n' +
                             sha256_hex(as_bytes(canonical));
    request.headers["authorization"] =
        std::string(kAlgorithm) + " Credential=" + key.id + '/' + scope +
        ", SignedHeaders=" + names +
        ", Signature=" + hex(digest::hmac(digest::Hash::kSha256, signing_key, as_bytes(text)));
}

}  // namespace dlog::objects
