#include "objects/s3_settings.h"

#include <doctest/doctest.h>

#include "base/time_text.h"
#include "objects/signature.h"

namespace dlog::objects {
namespace {

/// The key, the host and the time are those of the examples in Amazon S3's API Reference.
std::string authorization_of(Signable request, std::string_view body = "", std::string token = "") {
    request.headers["host"] = "examplebucket.s3.amazonaws.com";
    request.body_hash = sha256_hex(as_bytes(body));
    sign(request, {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", token},
         "us-east-1", Timestamp{*parse_rfc3339("2013-05-24T00:00:00Z")});
    return request.headers["authorization"];
}

TEST_CASE("signatures are those of the four examples that AWS has published") {
    CHECK(authorization_of({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}, ""}) ==
          "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
          "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
          "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
    const Parameters headers = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                {"x-amz-storage-class", "REDUCED_REDUNDANCY"}};
    CHECK(authorization_of({"PUT", "/test$file.text", {}, headers, ""}, "Welcome to Amazon S3.")
              .ends_with("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
    CHECK(authorization_of({"GET", "/", {{"lifecycle", ""}}, {}, ""})
              .ends_with("=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
    CHECK(authorization_of({"GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}, {}, ""})
              .ends_with("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST_CASE("a session token is signed, and targets are encoded") {
    CHECK(
        authorization_of({"GET", "/", {}, {}, ""}, "", "token").contains(";x-amz-security-token,"));
    CHECK(target_of({"GET", "/a b/\xc3\xa4+~", {{"prefix", "a/b="}}, {}, ""}) ==
          "/a%20b/%C3%A4%2B~?prefix=a%2Fb%3D");
}

const AwsFiles kFiles = {
    .credentials =
        "# keys\n[default]\naws_access_key_id = A\r\naws_secret_access_key=B\n\n"
        "[work]\nAWS_ACCESS_KEY_ID = C\naws_secret_access_key = D\n"
        "aws_session_token = E==\n[role]\naws_access_key_id=F\naws_secret_access_key=G",
    .config =
        "[default]\nregion = eu-central-1\n[profile work]\ns3 =\n  region = nested\n"
        "endpoint_url = http://minio:9000\n[profile role]\nrole_arn = arn:aws:iam::1:role/r"};

/// Returns the key, the region and the URL of the prefix, or the error.
std::string settings_text(std::string_view location, Parameters variables = {}) {
    const auto parsed = parse_location(location);
    if (!parsed) return parsed.error().text + "; " + parsed.error().hint;
    const auto settings =
        read_s3_settings(*parsed, [&](const std::string& name) { return variables[name]; }, kFiles);
    if (!settings) return settings.error().text;
    const http::Url url = bucket_url(*settings);
    return settings->key.id + settings->key.secret + settings->key.session_token + " " +
           settings->region + (url.is_secure ? " https://" : " http://") + url.endpoint.text() +
           url.path + settings->prefix;
}

TEST_CASE("variables win over the profile, and AWS' buckets are named in the host") {
    CHECK(settings_text("s3://logs/a/b/") ==
          "AB eu-central-1 https://logs.s3.eu-central-1.amazonaws.com:443/a/b/");
    CHECK(settings_text("s3://my.logs", {{"AWS_REGION", "cn-north-1"}}) ==
          "AB cn-north-1 https://s3.cn-north-1.amazonaws.com.cn:443/my.logs/");
    CHECK(settings_text("s3://logs/a", {{"AWS_PROFILE", "work"}}) ==
          "CDE== us-east-1 http://minio:9000/logs/a/");
    CHECK(settings_text("s3://logs", {{"AWS_PROFILE", "work"},
                                      {"AWS_ACCESS_KEY_ID", "X"},
                                      {"AWS_SECRET_ACCESS_KEY", "Y\n"},
                                      {"AWS_ENDPOINT_URL", "http://other"},
                                      {"AWS_ENDPOINT_URL_S3", "https://[::1]:9/s3"}}) ==
          "XY us-east-1 https://[::1]:9/s3/logs/");
}

TEST_CASE("a URL's parameters win over variables") {
    CHECK(settings_text("s3://logs/a?region=r-1&endpoint=http://near:1/",
                        {{"AWS_REGION", "r-2"}, {"AWS_ENDPOINT_URL", "http://far"}}) ==
          "AB r-1 http://near:1/logs/a/");
}

TEST_CASE("the forms of a location are parsed, and one with a secret is rejected without it") {
    const auto fields = [](std::string_view text) {
        const Location at = parse_location(text).value();
        return at.scheme + '|' + at.text + '|' + at.bucket + '|' + at.prefix + '|' + at.account +
               '|' + at.endpoint;
    };
    CHECK(fields("a/b?c") == "|a/b?c||||");
    CHECK(fields("file:///a") == "|/a||||");
    CHECK(fields("gs://logs/") == "gs|gs://logs|logs|||");
    CHECK(fields("az://logs/a/b?account=acme") == "az|az://logs/a/b|logs|a/b/|acme|");
    CHECK(fields("abfss://logs@acme.dfs.core.windows.net/a") ==
          "az|abfss://logs@acme.dfs.core.windows.net/a|logs|a/|acme|"
          "https://acme.blob.core.windows.net");
    for (const char* text : {"", "file://a/b", "ftp://ann:SECRET@host", "s3://ann:SECRET@logs",
                             "s3://ann:SECRET/x@logs", "az://logs?sig=SECRET", "gs://logs?region=x",
                             "abfs://logs:SECRET@a.dfs.net", "abfs://logs@host",
                             "s3://logs?endpoint=https://ann:SECRET@host", "s3://logs?endpoint"}) {
        CAPTURE(text);
        REQUIRE_FALSE(check_location(text));
        CHECK_FALSE(settings_text(text).contains("SECRET"));
    }
}

TEST_CASE("wrong locations and settings are refused") {
    for (const char* location : {"s3://", "s3:///a", "s3://host:9000/logs"}) {
        CHECK(settings_text(location).contains("has no valid bucket name"));
    }
    CHECK(settings_text("s3://logs/a/../b").contains("has an invalid prefix"));
    for (const char* profile : {"none", "role"}) {
        CHECK(settings_text("s3://logs", {{"AWS_PROFILE", profile}}).starts_with(" us-east-1"));
    }
    CHECK(settings_text("s3://logs", {{"AWS_ACCESS_KEY_ID", "X"}}).starts_with("only one of"));
    CHECK(settings_text("s3://logs",
                        {{"AWS_ACCESS_KEY_ID", "X\r\nY: z"}, {"AWS_SECRET_ACCESS_KEY", "Y"}})
              .contains("control character"));
    for (const char* url : {"minio:9000", "http://minio:port", "https://ann:secret@minio"}) {
        CHECK(settings_text("s3://logs", {{"AWS_ENDPOINT_URL", url}}) ==
              "the S3 endpoint is not a valid URL");
    }
    CHECK(settings_text("s3://logs", {{"AWS_REGION", "evil.example/"}}).ends_with("not a region"));
    CHECK(settings_text("s3://logs", {{"AWS_MAX_ATTEMPTS", "0"}}).ends_with("of attempts"));
}

}  // namespace
}  // namespace dlog::objects
