#include "daemon/node_config.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "daemon/listener_security.h"
#include "daemon/listeners.h"

namespace dlog::daemon {
namespace {

std::string node_config_error(std::vector<NamedValue> flags) {
    const auto config = load_config(flags, {});
    REQUIRE(config);
    const auto node = make_node_config(*config);
    if (!node) return node.error().message;
    const auto credentials = make_listener_credentials(*config, node->listeners);
    return credentials ? std::string() : credentials.error().message;
}

TEST_CASE("a listener where anyone could do everything is refused unless that is meant") {
    const NamedValue wide{"listen", "0.0.0.0:9092"};
    const NamedValue host{"advertise", "a.org"};
    const std::string refused = node_config_error({wide, host});
    CHECK(refused.contains("dlog user add"));
    CHECK(refused.contains("--anonymous-access"));
    CHECK(node_config_error({wide, host, {"anonymous-access", "true"}}).empty());
    CHECK(node_config_error({{"listen", "127.0.0.1:9092,[::1]:9092,localhost:9093"}}).empty());
    CHECK(node_config_error({{"listen", "sasl://0.0.0.0:9092"}, host}).empty());
    // A required client certificate counts as authentication.
    const NamedValue tls{"listen", "tls://0.0.0.0:9092"};
    CHECK(node_config_error({tls, host}).contains("--anonymous-access"));
    CHECK(node_config_error({tls, host, {"ssl-client-auth", "required"}})
              .contains("ssl.keystore.location"));
}

TEST_CASE("a node of a cluster cannot turn its cluster listener off") {
    CHECK(node_config_error({{"cluster-nodes", "1=127.0.0.1:9190"}, {"cluster-listen", "off"}})
              .contains("HOST:PORT"));
}

/// Returns the protocol required of PostgreSQL clients, and whether HTTP clients may be anonymous.
std::string acceptors_of(std::vector<NamedValue> flags) {
    const auto config = load_config(flags, {});
    REQUIRE(config);
    const auto node = make_node_config(*config);
    REQUIRE(node);
    const auto postgres = make_postgres_listener(*config, node->listeners);
    const auto http = make_http_config(*config, node->listeners);
    REQUIRE((postgres && *postgres && http && *http));
    return std::string(name_of((*postgres)->protocol)) +
           ((*http)->admits_anonymous ? ", open" : ", closed");
}

TEST_CASE("PostgreSQL's and HTTP's doors let in strangers only where Kafka's do") {
    const NamedValue asks{"listen", "sasl://127.0.0.1:9092"};
    CHECK(acceptors_of({}) == "PLAINTEXT, open");
    CHECK(acceptors_of({{"listen", "127.0.0.1:9092,sasl://127.0.0.1:9093"}}) == "PLAINTEXT, open");
    CHECK(acceptors_of({asks}) == "SASL_PLAINTEXT, closed");
    CHECK(acceptors_of({asks, {"postgres", "tcp://127.0.0.1:1"}, {"http", "tcp://127.0.0.1:2"}}) ==
          "SASL_PLAINTEXT, closed");
    CHECK(acceptors_of({asks, {"postgres", "tls://127.0.0.1:1"}, {"http", "tls://127.0.0.1:2"}}) ==
          "SASL_SSL, closed");
    CHECK(acceptors_of({asks, {"anonymous-access", "true"}}) == "PLAINTEXT, open");
    CHECK(acceptors_of({{"postgres", "sasl://127.0.0.1:1"}, {"http", "sasl://127.0.0.1:2"}}) ==
          "SASL_PLAINTEXT, closed");
    // These addresses are reachable from other machines.
    CHECK(acceptors_of({{"postgres", "0.0.0.0:1"}, {"http", "0.0.0.0:2"}}) ==
          "SASL_PLAINTEXT, closed");
}

TEST_CASE("web pages may ask that the node's own names and its proxies have shown") {
    const auto config = load_config(std::vector<NamedValue>{{"listen", "0.0.0.0:9092"},
                                                            {"advertise", "db1.example.org"},
                                                            {"anonymous-access", "true"},
                                                            {"http-allowed-hosts", "db:8443, b"}},
                                    {});
    REQUIRE(config);
    const auto node = make_node_config(*config);
    const auto http = make_http_config(*config, node->listeners);
    REQUIRE((http && *http));
    const auto lets_in = [&](const char* host, const char* origin) {
        http::RequestHead head;
        head.headers = {{"host", host}, {"origin", origin}};
        return !(*http)->site.reject(head);
    };
    CHECK(lets_in("db1.example.org:9644", "http://db1.example.org:9644"));
    CHECK(lets_in("127.0.0.1:9644", "https://db:8443"));
    CHECK(lets_in("127.0.0.1:9644", "https://b"));
    CHECK_FALSE(lets_in("127.0.0.1:9644", "https://db"));
    CHECK_FALSE(lets_in("db2.example.org", "http://db2.example.org"));

    Config wrong;
    REQUIRE(wrong.set("http.allowed.hosts", "https://db", ConfigSource::kFlag, "test"));
    const auto refused = make_http_config(wrong, {});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().message.contains("https://db"));
}

TEST_CASE("what an encrypted listener lacks is named") {
    const NamedValue tls{"listen", "tls://127.0.0.1:9093"};
    CHECK(node_config_error({tls}).contains("ssl.keystore.location"));
    CHECK(node_config_error({tls, {"ssl-keystore-location", "/none"}}).contains("/none"));
    CHECK(node_config_error({tls, {"ssl-keystore-location", "f"}, {"ssl-client-auth", "requested"}})
              .contains("ssl.truststore.location"));
    CHECK(node_config_error({{"ssl-principal-mapping-rules", "RULE:("}}).contains("RULE:("));
}

TEST_CASE("the owner of the data folder has a listener of their own") {
    const std::vector<NamedValue> flags{{"data-dir", "/var/x/"},
                                        {"listeners", "A://:1"},
                                        {"advertised-listeners", "A://a.org:2"},
                                        {"anonymous-access", "true"},
                                        {"listener-security-protocol-map", "A:PLAINTEXT"}};
    const auto config = load_config(flags, {});
    REQUIRE(config);
    const auto node = make_node_config(*config);
    REQUIRE_MESSAGE(node, node.error().message);
    REQUIRE(node->listeners.size() == 2);
    CHECK(node->listeners[0].name == "A");
    CHECK(node->listeners[0].advertised.text() == "a.org:2");
    CHECK(node->listeners[1].is_for_owner);
    CHECK(node->listeners[1].listen.text() == "unix:/var/x/dlog.sock");
    CHECK(node_config_error({{"listen", "a:1"}, {"listeners", "A://:1"}}).contains("synonyms"));
}

}  // namespace
}  // namespace dlog::daemon
