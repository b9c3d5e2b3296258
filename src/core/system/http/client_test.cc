#include "http/client.h"

#include <doctest/doctest.h>

namespace dlog::http {
namespace {

/// Feeds the text in pieces of `step` bytes, and then the end of the connection.
std::string outcome_of(std::string_view text, std::size_t step, bool is_for_head) {
    ReplyReader reader(is_for_head, 10);
    while (!reader.is_done()) {
        const std::string_view piece = text.substr(0, step);
        text.remove_prefix(piece.size());
        if (const auto fed = reader.feed(piece); !fed) return fed.error();
    }
    const std::string end = reader.keeps_alive() ? "" : " closed";
    const Reply reply = reader.take();
    return std::to_string(reply.status) + " [" + reply.body + "]" + end;
}

std::string outcome_of(std::string_view text, bool is_for_head = false) {
    const std::string whole = outcome_of(text, text.size(), is_for_head);
    CHECK(outcome_of(text, 1, is_for_head) == whole);
    return whole;
}

TEST_CASE("a response ends by its length, its last chunk or its connection (RFC 9112 §6.3)") {
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi") == "200 [hi]");
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nh\r\n1\r\ni\r\n"
                     "0\r\n\r\n") == "200 [hi]");
    CHECK(outcome_of("HTTP/1.0 200 OK\r\n\r\nhi") == "200 [hi] closed");
    CHECK(outcome_of("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n") == "204 []");
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n", true) == "200 []");
    CHECK(outcome_of("HTTP/1.1 403 No\r\nConnection: close\r\nContent-Length: 0\r\n\r\n") ==
          "403 [] closed");
}

TEST_CASE("a response that is cut short, too long or ambiguous is refused") {
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nhi").contains("closed before"));
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\n").contains("too large"));
    CHECK(outcome_of("HTTP/1.1 200 OK\r\n\r\n01234567890").contains("too large"));
    CHECK(outcome_of("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nhi")
              .contains("invalid"));
    CHECK(outcome_of("SSH-2.0\r\n\r\n").contains("does not speak HTTP"));
    for (const char* head : {"HTTP/1.1 OK\r\n\r\n", "HTTP/1.1\r\n\r\n", "HTTP/1.1 \r\n\r\n"}) {
        CHECK(outcome_of(head).contains("status"));
    }
    std::string endless;
    while (endless.size() < 100'000) endless += "HTTP/1.1 100 Continue\r\n\r\n";
    CHECK(outcome_of(endless, 1000, false).contains("headers are too large"));
}

}  // namespace
}  // namespace dlog::http
