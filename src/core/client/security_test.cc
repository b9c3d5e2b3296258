#include "client/security.h"

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <string>

namespace dlog::client {
namespace {

using Settings = std::map<std::string, std::string>;
using sasl::Mechanism;

Security parsed(const Settings& settings) {
    auto security = parse_security(settings);
    REQUIRE_MESSAGE(security, security.error());
    return *std::move(security);
}

TEST_CASE("what is set says whether a client encrypts and signs in") {
    CHECK_FALSE(parsed({}).tls);
    CHECK(parsed({}).sign_in == nullptr);
    const Security both = parsed(
        {{"ssl.ca.location", "ca.pem"}, {"sasl.username", "ann"}, {"sasl.password", "sesame"}});
    REQUIRE(both.tls);
    CHECK(both.tls->authority == "ca.pem");
    CHECK(both.tls->checks_host);
    CHECK(both.sign_in->mechanism == Mechanism::kScramSha256);
    CHECK(both.sign_in->user == "ann");
    CHECK(both.sign_in->secret() == "sesame");
    CHECK(parsed({{"security.protocol", "SSL"}}).tls);
    const Security plain = parsed({{"security.protocol", "sasl_plaintext"},
                                   {"sasl.mechanisms", "PLAIN"},
                                   {"sasl.username", "ann"},
                                   {"sasl.password", "sesame"}});
    CHECK_FALSE(plain.tls);
    CHECK(plain.sign_in->mechanism == Mechanism::kPlain);
    CHECK(parsed({{"sasl.token.file", "t"}}).sign_in->mechanism == Mechanism::kOauthBearer);
}

TEST_CASE("settings that contradict each other are refused by name") {
    const std::pair<Settings, std::string> refused[] = {
        {{{"sasl.jaas.config", "x"}}, "unknown setting sasl.jaas.config"},
        {{{"security.protocol", "tls"}}, "security.protocol must be"},
        {{{"security.protocol", "plaintext"}, {"ssl.ca.location", "x"}}, "does not use TLS"},
        {{{"security.protocol", "ssl"}, {"sasl.username", "x"}}, "does not use SASL"},
        {{{"sasl.mechanism", "GSSAPI"}}, "sasl.mechanism must be"},
        {{{"sasl.password", "x"}}, "sasl.username"},
        {{{"sasl.username", "x"}}, "one of sasl.password and sasl.password.file"},
        {{{"sasl.mechanism", "OAUTHBEARER"}}, "sasl.token.file"},
        {{{"ssl.endpoint.identification.algorithm", "x"}}, "must be https or none"},
    };
    for (const auto& [settings, problem] : refused) {
        const auto security = parse_security(settings);
        REQUIRE_FALSE(security);
        CHECK_MESSAGE(security.error().contains(problem), security.error());
    }
}

TEST_CASE("a secret is read from its file each time, and the file must be private") {
    const std::string path =
        std::filesystem::temp_directory_path() / ("dlog-secret-" + std::to_string(::getpid()));
    const auto write = [&](const std::string& text) {
        std::FILE* const file = std::fopen(path.c_str(), "wb");
        REQUIRE(file != nullptr);
        std::fwrite(text.data(), 1, text.size(), file);
        std::fclose(file);
    };
    const Secret secret = secret_in_file(path, /*is_private=*/true);
    CHECK(secret().error().contains("Cannot read"));
    write("sesame \n");
    ::chmod(path.c_str(), 0600);
    CHECK(secret() == "sesame ");
    write("poppy");
    CHECK(secret() == "poppy");
    write("\n");
    CHECK(secret().error().contains("is empty"));
    write(std::string(100'000, 'x'));
    CHECK(secret().error().contains("too long"));
    write("sesame");
    ::chmod(path.c_str(), 0644);
    CHECK(secret().error().contains("Every user of this machine can read"));
    CHECK(secret_in_file(path, /*is_private=*/false)() == "sesame");
    std::filesystem::remove(path);
}

}  // namespace
}  // namespace dlog::client
