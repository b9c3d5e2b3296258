#include "daemon/listeners.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::daemon {
namespace {

/// "NAME PROTOCOL listen advertised" for each listener, or the error.
std::string read(const char* listen, const char* advertise = "", const char* map = "") {
    const auto listeners = parse_listeners(listen, advertise, map);
    if (!listeners) return listeners.error().message;
    std::string text;
    for (const node::Listener& listener : *listeners) {
        if (!text.empty()) text += "; ";
        text += listener.name + " " + std::string(protocol::name_of(listener.protocol)) + " " +
                listener.listen.text() + " " + listener.advertised.text();
    }
    return text;
}

TEST_CASE("listeners are given by short schemes") {
    CHECK(read("127.0.0.1:9092") == "PLAINTEXT PLAINTEXT 127.0.0.1:9092 127.0.0.1:9092");
    CHECK(read("tcp://a:1,tls://a:2, sasl://a:3,sasl+tls://a:4,tls://a:5") ==
          "PLAINTEXT PLAINTEXT a:1 a:1; SSL SSL a:2 a:2; "
          "SASL_PLAINTEXT SASL_PLAINTEXT a:3 a:3; SASL_SSL SASL_SSL a:4 a:4; SSL_2 SSL a:5 a:5");
}

TEST_CASE("listeners are given as in Kafka") {
    CHECK(read("INSIDE://:9092,SSL://:9093", "INSIDE://a:9092,SSL://b.org:9999",
               "INSIDE:SASL_PLAINTEXT,SSL:SSL") ==
          "INSIDE SASL_PLAINTEXT 0.0.0.0:9092 a:9092; SSL SSL 0.0.0.0:9093 b.org:9999");
    CHECK(read("INSIDE://a:9092").contains("listener.security.protocol.map"));
    CHECK(read("a:1", "", "INSIDE:TLS").contains("INSIDE:TLS"));
    CHECK(read("SSL://a:1,SSL://a:2").contains("two listeners are named SSL"));
}

TEST_CASE("an address to come back to is for one listener, or a host for all") {
    CHECK(read("0.0.0.0:9092,tls://0.0.0.0:9093", "a.org") ==
          "PLAINTEXT PLAINTEXT 0.0.0.0:9092 a.org:9092; SSL SSL 0.0.0.0:9093 a.org:9093");
    CHECK(read("0.0.0.0:9092,tls://0.0.0.0:9093", "a.org,tls://b.org:1") ==
          "PLAINTEXT PLAINTEXT 0.0.0.0:9092 a.org:9092; SSL SSL 0.0.0.0:9093 b.org:1");
    CHECK(read("0.0.0.0:9092,tls://0.0.0.0:9093", "a.org:9092").contains("for 2 listeners"));
    CHECK(read("0.0.0.0:9092,tls://0.0.0.0:9093", "tls://a.org").contains("set advertise"));
    CHECK(read("0.0.0.0:9092").contains("set advertise"));
    CHECK(read("a:1", "0.0.0.0:9092").contains("clients cannot connect"));
    CHECK(read("a:1", "tls://b:9092").contains("no listener of that name"));
}

TEST_CASE("listeners that are none are refused by what was written") {
    CHECK(read("tls://a").contains("\"tls://a\""));
    CHECK(read("a:1,tls://a:1").contains("twice"));
    CHECK(read("").contains("empty"));
}

}  // namespace
}  // namespace dlog::daemon
