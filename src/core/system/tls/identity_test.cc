#include "tls/identity.h"

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tls/certificate_name.h"
#include "tls/cluster_secret.h"
#include "tls/credentials.h"
#include "tls/testing_certificates.h"

namespace dlog::tls::testing {
namespace {

using Entries = std::vector<std::pair<std::string, std::string>>;

std::string subject_of(const Entries& entries) {
    const std::unique_ptr<X509, Freed> certificate(X509_new());
    for (const auto& [kind, value] : entries) {
        // A leading "+" adds the attribute to the previous RDN.
        const bool joins = kind.front() == '+';
        const int is_added = X509_NAME_add_entry_by_txt(
            X509_get_subject_name(certificate.get()), kind.c_str() + (joins ? 1 : 0), MBSTRING_UTF8,
            reinterpret_cast<const unsigned char*>(value.data()), static_cast<int>(value.size()),
            -1, joins ? -1 : 0);
        REQUIRE(is_added == 1);
    }
    return subject_text(*certificate);
}

TEST_CASE("a subject reads as Java prints it") {
    // The expected strings come from X500Principal.getName() in OpenJDK 17.
    CHECK(subject_of({{"C", "DE"}, {"O", "Org, Inc."}, {"OU", "a"}}) == "OU=a,O=Org\\, Inc.,C=DE");
    CHECK(subject_of({{"DC", "com"}, {"DC", "x"}, {"CN", " lead = x #"}}) ==
          "CN=\\ lead \\= x \\#,DC=x,DC=com");
    CHECK(subject_of({{"CN", "J\xc3\xb6rg"}, {"emailAddress", "a@b.c"}, {"serialNumber", "12"}}) ==
          "2.5.4.5=#13023132,1.2.840.113549.1.9.1=#16056140622e63,CN=J\xc3\xb6rg");
    CHECK(subject_of({{"C", "US"}, {"O", "x"}, {"+OU", "y"}, {"CN", "a\"bc<d>;e"}}) ==
          "CN=a\\\"bc\\<d\\>\\;e,O=x+OU=y,C=US");
    CHECK(subject_of({{"UID", "u1"}, {"street", "s"}, {"ST", "st"}, {"L", "l"}, {"title", "t"}}) ==
          "2.5.4.12=#0c0174,L=l,ST=st,STREET=s,UID=u1");
    CHECK(subject_of({}).empty());
}

TEST_CASE("a key that every user can read is refused, with what to do") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const IdentityFiles files =
        dir.write("n1", make_certificate("n1", "DNS:n1", &authority), authority);
    CHECK(Identity::load(files));
    std::filesystem::permissions(files.key, std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
    const auto refused = Identity::load(files);
    REQUIRE(!refused);
    CHECK(refused.error().find("chmod o= " + files.key) != std::string::npos);
}

void copy(const std::string& from, const std::string& to) {
    std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
}

TEST_CASE("files that have changed are used once they are whole") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const IdentityFiles files =
        dir.write("n1", make_certificate("n1", "DNS:n1", &authority), authority);
    const IdentityFiles next =
        dir.write("next", make_certificate("next", "DNS:n1", &authority), authority);
    const auto opened =
        Credentials::open({files.certificate, files.key}, [&] { return Identity::load(files); });
    REQUIRE(opened);
    Credentials& credentials = **opened;
    const IdentityPtr first = credentials.identity();
    CHECK(credentials.refresh() == false);

    copy(next.certificate, files.certificate);
    CHECK(credentials.refresh() == false);  // may still be being written
    CHECK(!credentials.refresh());          // the old key does not match the new certificate
    CHECK(credentials.refresh() == false);  // the error is reported only once
    CHECK(credentials.identity() == first);

    copy(next.key, files.key);
    CHECK(credentials.refresh() == false);
    CHECK(credentials.refresh() == true);
    CHECK(credentials.identity() != first);
    CHECK(credentials.refresh() == false);
}

TEST_CASE("a file of secrets is read as a key is") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const std::string path = dir.write("n1", authority, authority).key;
    CHECK(!load_cluster_secrets(path + ".none"));
    std::ofstream(path) << make_cluster_secret() << "\n";
    const auto loaded = load_cluster_secrets(path);
    REQUIRE_MESSAGE(loaded, loaded.error());
    CHECK((*loaded)->kind() == Identity::Kind::kSecret);
    std::filesystem::permissions(path, std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
    CHECK(!load_cluster_secrets(path));
}

}  // namespace
}  // namespace dlog::tls::testing
