#include "access/certificate_names.h"

#include <doctest/doctest.h>

namespace dlog::access {
namespace {

CertificateNames names_of(const char* rules) {
    auto names = CertificateNames::parse(rules);
    REQUIRE_MESSAGE(names, names.error());
    return *std::move(names);
}

// The cases are those of Kafka's SslPrincipalMapperTest.
TEST_CASE("the first rule that matches a subject names its principal") {
    const CertificateNames names = names_of(
        "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, "
        "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L, "
        "RULE:^cn=(.*?),ou=(.*?),dc=(.*?),dc=(.*?)$/$1@$2/U, "
        "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U, DEFAULT");
    CHECK(names.name_of("CN=Duke,OU=ServiceUsers,O=Org,C=US") == "duke");
    CHECK(names.name_of("CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US") == "duke@sme");
    CHECK(names.name_of("cn=duke,ou=sme,dc=mycp,dc=com") == "DUKE@SME");
    CHECK(names.name_of("cN=duke,OU=JavaSoft,O=Sun Microsystems") == "DUKE");
    CHECK(names.name_of("OU=JavaSoft,O=Sun,C=US") == "OU=JavaSoft,O=Sun,C=US");
    CHECK(names_of("RULE:^CN=((\\\\, *|\\w)+)(,.*|$)/$1/,DEFAULT")
              .name_of("CN=Tkac\\, Adam,OU=ITZ,DC=geodis,DC=cz") == "Tkac\\, Adam");
}

TEST_CASE("a subject that no rule matches has no name") {
    CHECK(!names_of("").name_of("CN=ann"));
    CHECK(!names_of(" ,, RULE:^OU=(.*)$/$1/ ,").name_of("CN=ann"));
}

TEST_CASE("rules that are none are refused") {
    for (const char* rules :
         {"default", "DEFAUL", "DEFAULT/L", "DEFAULT/U", "RULE:CN=(.*?),OU=ServiceUsers.*/$1",
          "rule:^CN=(.*?),OU=ServiceUsers.*$/$1/", "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L/U",
          "RULE:^CN=(.*?),OU=ServiceUsers.*$/L", "RULE:^CN=(.*?),OU=ServiceUsers.*$/LU"}) {
        CHECK_MESSAGE(!CertificateNames::parse(rules), rules);
    }
}

}  // namespace
}  // namespace dlog::access
