// Amazon S3 API Reference, "Signature Calculations for the Authorization Header: Transferring
// Payload in a Single Chunk".
#include "objects/signature.h"

#include "base/assert.h"
#include "base/hex.h"
#include "base/split.h"
#include "base/time_text.h"
#include "crypto/digest/hash.h"

namespace dlog::objects {

namespace {

constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";

/// Parameter names need no encoding, so the map's order is already the canonical order.
std::string query_text(const Parameters& query) {
    std::string text;
    for (const auto& [name, value] : query) {
        DLOG_ASSERT(percent_encoded(name) == name, name);
        text += (text.empty() ? "" : "&") + name + '=' + percent_encoded(value);
    }
    return text;
}

/// Formats a time like "20130524T000000Z".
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
    return percent_encoded(request.path, "/") + (request.query.empty() ? "" : "?") +
           query_text(request.query);
}

void sign(Signable& request, const AccessKey& key, std::string_view region, Timestamp now) {
    DLOG_ASSERT(request.headers.contains("host") && !request.headers.contains("authorization"));
    const std::string time = compact_time(now);
    request.headers["x-amz-date"] = time;
    request.headers["x-amz-content-sha256"] = request.body_hash;
    if (!key.session_token.empty()) request.headers["x-amz-security-token"] = key.session_token;

    std::string canonical = request.method + '\n' + percent_encoded(request.path, "/") + '\n' +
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
