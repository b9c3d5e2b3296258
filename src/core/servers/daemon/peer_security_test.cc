#include "daemon/peer_security.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "daemon/config.h"

namespace dlog::daemon {
namespace {

std::string peer_security_error(std::vector<NamedValue> flags) {
    const auto config = load_config(flags, {});
    REQUIRE(config);
    const auto security = make_peer_security(*config);
    return security ? std::string() : security.error().message;
}

TEST_CASE("a cluster that others can reach needs a secret or certificates") {
    const NamedValue near{"cluster-nodes", "1=127.0.0.1:9190,2=localhost:9191,3=[::1]:9192"};
    const NamedValue far{"cluster-nodes", "1=127.0.0.1:9190,2=10.0.0.2:9190"};
    CHECK(peer_security_error({}).empty());
    CHECK(peer_security_error({near}).empty());
    CHECK(peer_security_error({far}).find("--cluster-secret-file") != std::string::npos);
    CHECK(!peer_security_error({near, {"cluster-listen", "0.0.0.0:9190"}}).empty());
    CHECK(!peer_security_error({near, {"cluster-listen", "127.example.com:9190"}}).empty());
    CHECK(peer_security_error({far, {"cluster-accept-plain", "true"}}).empty());
}

TEST_CASE("what is missing for the security of a cluster is named") {
    CHECK(peer_security_error({{"cluster-tls-key", "k"}}).find("cluster.tls.certificate") !=
          std::string::npos);
    CHECK(peer_security_error({{"cluster-secret-file", "/none"}}).find("/none") !=
          std::string::npos);
    CHECK(peer_security_error({{"cluster-secret-file", "s"}, {"cluster-tls-key", "k"}})
              .find("both") != std::string::npos);
}

}  // namespace
}  // namespace dlog::daemon
