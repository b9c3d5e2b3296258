#include "server/executable.h"

#include <fcntl.h>
#include <nss.h>
#include <unistd.h>

#include <clocale>
#include <cstdlib>
#include <memory>
#include <string_view>

namespace dlog::server {

namespace {

constexpr const char* kOwnFile = "/proc/self/exe";
/// The name that tools/package/tarball.py gives the loader. The launchers lie beside it.
constexpr std::string_view kLoader = "/dlog-loader";

/// Where distributions keep the certificates that they trust. OpenSSL knows only Debian's folder.
constexpr const char* kTrustedFiles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, Alpine
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Red Hat, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem"};

std::string running_file() {
    const std::unique_ptr<char, decltype(&std::free)> real(::realpath(kOwnFile, nullptr),
                                                           &std::free);
    return real ? real.get() : "";
}

bool is_bundled() {
    return running_file().ends_with(kLoader);
}

void find_trusted_certificates() {
    for (const char* const file : kTrustedFiles) {
        if (::access(file, R_OK) != 0) continue;
        ::setenv("SSL_CERT_FILE", file, 0);
        return;
    }
}

/// The SQL shell asks for the user's locale later. If the machine has none in glibc's format, this
/// one stays, and the shell still reads UTF-8.
void load_bundled_locale() {
    if (std::getenv("LOCPATH") != nullptr) return;
    const int folder = ::open((program_folder() + "/locale").c_str(), O_PATH | O_CLOEXEC);
    if (folder < 0) return;
    // LOCPATH is a list, so the folder's own path would break at a colon.
    ::setenv("LOCPATH", ("/proc/self/fd/" + std::to_string(folder)).c_str(), 1);
    std::setlocale(LC_CTYPE, "C.UTF-8");
    ::unsetenv("LOCPATH");  // A pager would inherit it.
    ::close(folder);
}

}  // namespace

std::string program_folder() {
    const std::string file = running_file();
    return file.substr(0, file.rfind('/'));
}

std::string own_program() {
    return is_bundled() ? program_folder() + "/dlog" : kOwnFile;
}

std::string own_program_path() {
    return is_bundled() ? own_program() : running_file();
}

void prepare_bundled_libraries() {
    if (!is_bundled()) return;
    // The C library has these two built in. Other modules of nsswitch.conf belong to the machine's.
    ::__nss_configure_lookup("hosts", "files dns");
    // The machine's file may load providers that were built for another OpenSSL.
    ::setenv("OPENSSL_CONF", "/dev/null", 0);
    if (std::getenv("SSL_CERT_DIR") == nullptr) find_trusted_certificates();
    load_bundled_locale();
}

}  // namespace dlog::server
