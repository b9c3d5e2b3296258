#include "http/body_decoder.h"

#include <doctest/doctest.h>

namespace dlog::http {
namespace {

constexpr std::size_t kBytesMax = 100;

/// Decodes `bytes` in pieces of size `step`. `rest` receives the bytes after the body.
std::expected<std::string, StatusCode> decode(std::string_view bytes, bool is_chunked,
                                              std::size_t step, std::string* rest = nullptr) {
    RequestHead head;
    head.is_chunked = is_chunked;
    if (!is_chunked) head.body_bytes = 5;
    BodyDecoder decoder(head, kBytesMax);
    while (!bytes.empty() && !decoder.is_done()) {
        const auto taken = decoder.feed(bytes.substr(0, step));
        if (!taken) return std::unexpected(taken.error());
        bytes.remove_prefix(*taken);
    }
    if (rest != nullptr) *rest = bytes;
    if (!decoder.is_done()) return std::unexpected(0);
    return decoder.body();
}

TEST_CASE("a body ends where its length says, whatever follows") {
    for (const std::size_t step : {1, 3, 100}) {
        std::string rest;
        CHECK(decode("helloGET /", false, step, &rest) == "hello");
        CHECK(rest == "GET /");
    }
}

TEST_CASE("chunks are put together, and the next request stays (RFC 9112 §7.1)") {
    constexpr std::string_view kBody =
        "5\r\nhello\r\n1;note=x\r\n,\r\nA\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\nGET /";
    for (const std::size_t step : {1, 2, 7, 1000}) {
        std::string rest;
        CHECK(decode(kBody, true, step, &rest) == "hello,0123456789");
        CHECK(rest == "GET /");
    }
}

TEST_CASE("bodies that are malformed or too large are refused") {
    CHECK(decode("x\r\n", true, 10).error() == 400);
    CHECK(decode("-1\r\n", true, 10).error() == 400);
    CHECK(decode("1\r\nab\r\n", true, 10).error() == 400);
    CHECK(decode(std::string(5000, '1'), true, 10000).error() == 400);
    CHECK(decode("65\r\n", true, 10).error() == 413);
    CHECK(decode("ffffffffffffffff\r\n", true, 100).error() == 413);
    CHECK(decode("60\r\n" + std::string(0x60, 'x') + "\r\n5\r\n", true, 1000).error() == 413);
    RequestHead head;
    head.body_bytes = kBytesMax + 1;
    CHECK(BodyDecoder(head, kBytesMax).feed("").error() == 413);
}

}  // namespace
}  // namespace dlog::http
