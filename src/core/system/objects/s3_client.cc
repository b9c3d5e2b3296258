// Amazon S3 API Reference, "Error responses".
#include "objects/s3_client.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/backoff.h"
#include "base/result.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"

namespace dlog::objects {

namespace {

/// Retry only briefly until the server has responded once, so that a wrong address fails fast.
constexpr int kEarlyAttemptsMax = 3;
constexpr RetryPolicy kRequestRetry{milliseconds(100), seconds(20)};
constexpr std::size_t kInlineHashBytesMax = 64 << 10;
constexpr std::size_t kRejectionBytesMax = 64 << 10;

template <class T>
bool is_among(const T& value, std::initializer_list<std::type_identity_t<T>> values) {
    return std::ranges::find(values, value) != values.end();
}

bool may_pass(int status, std::string_view code) {
    return is_among(status, {408, 429, 500, 502, 503, 504}) ||
           is_among(code,
                    {"RequestTimeout", "InternalError", "SlowDown", "OperationAborted",
                     "ConditionalRequestConflict", "IncompleteBody", "XAmzContentSHA256Mismatch"});
}

/// Returns the S3 error, or nullopt if the request succeeded.
std::optional<Rejection> rejection_of(const S3Request& request, const http::Reply& reply) {
    // CompleteMultipartUpload sends status 200 before it finishes, and may still fail in the body.
    if (reply.status / 100 == 2) {
        return request.method == "POST" ? read_rejection(reply.body) : std::nullopt;
    }
    Rejection rejection = read_rejection(reply.body).value_or(Rejection());
    const std::string_view region = reply.header("x-amz-bucket-region");
    if (!region.empty()) rejection.region = region;
    return rejection;
}

std::string location_of(const S3Settings& settings) {
    std::string text = "s3://" + settings.bucket + '/' + settings.prefix;
    text.pop_back();
    return text;
}

}  // namespace

S3Client::S3Client(const port::Ports& ports, S3Settings settings,
                   std::shared_ptr<tls::SecureNet> net)
    : ports_(ports),
      settings_(std::move(settings)),
      location_(location_of(settings_)),
      net_(std::move(net)),
      http_(ports, net_) {}

http::Call S3Client::call_of(const S3Request& request, const std::string& body_hash) const {
    http::Url url = bucket_url(settings_);
    Signable signable{request.method, url.path, request.query, request.headers, body_hash};
    if (!request.name.empty()) {
        signable.path += settings_.prefix + request.name;
    } else if (signable.path != "/") {
        signable.path.pop_back();
    }
    std::string host = url.endpoint.text();
    if (url.endpoint.port == (url.is_secure ? 443 : 80)) host.erase(host.rfind(':'));
    signable.headers["host"] = std::move(host);
    sign(signable, settings_.key, settings_.region, ports_.clock.wall_now());
    signable.headers["user-agent"] = "dlog";  // Proxies may change it, so it is not signed.
    return {.endpoint = std::move(url.endpoint),
            .method = request.method,
            .target = target_of(signable),
            .headers = {signable.headers.begin(), signable.headers.end()},
            .body = request.body,
            .reply_bytes_max = std::max(request.reply_bytes_max, kRejectionBytesMax)};
}

port::Task<Result<http::Reply>> S3Client::send(S3Request request) {
    std::string body_hash;
    const auto hash = [&] { body_hash = sha256_hex(request.body.view()); };
    if (request.body.size() > kInlineHashBytesMax) {
        co_await ports_.spawn.offload(hash);
    } else {
        hash();
    }
    bool is_redirected = false;
    for (int attempt = 1;; ++attempt) {
        const std::string region = settings_.region;
        http::Call call = call_of(request, body_hash);
        call.stopping = &stopping_;
        auto reply = co_await http_.send(std::move(call));
        has_reached_ = has_reached_ || reply.has_value();
        const bool is_early = request.limits_retries || !has_reached_;
        const bool is_last =
            attempt >= settings_.attempts_max || (is_early && attempt >= kEarlyAttemptsMax);
        if (reply) {
            const std::optional<Rejection> rejection = rejection_of(request, *reply);
            const bool is_expected =
                std::ranges::count(request.expected_failures, reply->status) > 0;
            if (!rejection || (is_expected && rejection->code != "NoSuchBucket")) {
                co_return *std::move(reply);
            }
            // Take only the region from a redirect, so that a server cannot redirect to another
            // host.
            if (!is_redirected && is_among(reply->status, {301, 307, 400}) &&
                is_valid_region(rejection->region) && rejection->region != region) {
                settings_.region = rejection->region;
                is_redirected = true;
                --attempt;
                continue;
            }
            if (is_last || !may_pass(reply->status, rejection->code)) {
                co_return unexpected(explain(request, reply->status, *rejection));
            }
        } else if (is_last || (!has_reached_ && reply.error().error == port::NetError::kDenied)) {
            co_return unexpected(explain(request, reply.error()));
        }
        Random random(ports_.entropy.next());
        const Duration pause = with_jitter(kRequestRetry.pause(attempt - 1), random);
        if (!co_await stopping_.pause_for(ports_.clock, pause)) {
            co_return unexpected(
                error(Fault::kUnavailable, request.action, request.name, "it was cancelled"));
        }
    }
}

Error S3Client::error(Fault fault, std::string_view action, std::string_view name,
                      std::string_view reason, std::string hint) const {
    std::string text = "cannot ";
    text.append(action).append(" ").append(location_).append(name.empty() ? "" : "/").append(name);
    return {fault, text.append(": ").append(reason), std::move(hint)};
}

Error S3Client::explain(const S3Request& request, const http::CallFailure& failure) const {
    const http::Url url = bucket_url(settings_);
    const std::string server = (url.is_secure ? "https://" : "http://") + url.endpoint.text();
    if (failure.error == port::NetError::kDenied && net_ != nullptr && net_->refused() > 0) {
        return error(Fault::kDenied, request.action, request.name,
                     "TLS with " + server + " failed: " + net_->last_fault(),
                     "if the server uses a private CA, set AWS_CA_BUNDLE to its certificate file; "
                     "if it has no TLS, begin AWS_ENDPOINT_URL with http://");
    }
    const char* const hint = has_reached_ ? "try again later, or raise AWS_MAX_ATTEMPTS"
                             : settings_.endpoint
                                 ? "check AWS_ENDPOINT_URL, and that the server is running"
                                 : "check the network and AWS_REGION; for a server that is not "
                                   "AWS, set AWS_ENDPOINT_URL";
    return error(Fault::kUnavailable, request.action, request.name, server + ": " + failure.text,
                 hint);
}

Error S3Client::explain(const S3Request& request, int status, const Rejection& rejection) const {
    const std::string_view code = rejection.code;
    const std::string reason =
        code.empty()
            ? "the server returned status " + std::to_string(status)
            : rejection.message + (rejection.message.empty() ? "(" : " (") + rejection.code + ")";
    const auto make = [&](Fault fault, std::string hint) {
        return error(fault, request.action, request.name, reason, std::move(hint));
    };
    if (code == "NoSuchBucket") {
        return make(Fault::kInvalid,
                    "check its name, or create it: aws s3 mb s3://" + settings_.bucket);
    }
    if (is_among(code, {"InvalidAccessKeyId", "SignatureDoesNotMatch"})) {
        return make(Fault::kDenied, "check " + settings_.key_source);
    }
    if (is_among(code,
                 {"ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"})) {
        return make(Fault::kDenied, "renew the temporary key and its AWS_SESSION_TOKEN");
    }
    if (code == "RequestTimeTooSkewed") {
        return make(Fault::kDenied, "correct the system clock: S3 allows 15 minutes of skew");
    }
    if (code == "InvalidObjectState") {
        return make(Fault::kDenied, "the object is archived: run aws s3api restore-object first");
    }
    if (status == 507 || code.ends_with("QuotaExceeded")) {
        return make(Fault::kNoSpace, "free some space on the server, or raise the bucket's quota");
    }
    if (code == "EntityTooLarge") return make(Fault::kTooLarge, "");
    if (status == 401 || status == 403) {
        return make(
            Fault::kDenied,
            "reading needs s3:ListBucket and s3:GetObject; writing also needs s3:PutObject, "
            "s3:DeleteObject, s3:AbortMultipartUpload and s3:ListBucketMultipartUploads");
    }
    if (status == 501 && request.headers.contains("if-none-match")) {
        return make(Fault::kInvalid, "the server must support conditional writes (If-None-Match)");
    }
    if (may_pass(status, code)) {
        return make(Fault::kUnavailable, "try again later, or raise AWS_MAX_ATTEMPTS");
    }
    if (code == "NoSuchUpload")
        return make(Fault::kUnavailable, "another client aborted the upload");
    return make(Fault::kInvalid, "check AWS_ENDPOINT_URL and AWS_REGION");
}

}  // namespace dlog::objects
