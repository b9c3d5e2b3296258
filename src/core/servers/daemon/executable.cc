#include "daemon/executable.h"

#include <fcntl.h>
#include <nss.h>
#include <unistd.h>

#include <clocale>
#include <cstdlib>
#include <memory>
#include <string_view>

namespace dlog::daemon {

namespace {

constexpr const char* kOwnFile = "/proc/self/exe";
/// The name that tools/package/tarball.py gives the loader. The launchers are in the same
/// directory.
constexpr std::string_view kLoader = "/dlog-loader";

/// The CA bundles of common distributions. The bundled OpenSSL knows only Debian's directory.
constexpr const char* kTrustedFiles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, Alpine
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Red Hat, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem"};

/// Resolved once, at start-up: the link dangles after an upgrade or a build has replaced the file.
std::string running_file() {
    static const std::unique_ptr<char, decltype(&std::free)> real(::realpath(kOwnFile, nullptr),
                                                                  &std::free);
    return real ? real.get() : "";
}

bool is_bundled() {
    return running_file().ends_with(kLoader);
}

bool is_dlog() {
    return !is_bundled() && !running_file().ends_with("/dlog-server");
}

void find_trusted_certificates() {
    for (const char* const file : kTrustedFiles) {
        if (::access(file, R_OK) != 0) continue;
        ::setenv("SSL_CERT_FILE", file, 0);
        return;
    }
}

/// The SQL shell sets the user's locale later. If the host has no glibc locale, the bundled one
/// stays in effect, so the shell still reads UTF-8.
void load_bundled_locale() {
    if (std::getenv("LOCPATH") != nullptr) return;
    const int dir = ::open((program_dir() + "/locale").c_str(), O_PATH | O_CLOEXEC);
    if (dir < 0) return;
    // LOCPATH is colon-separated, so a directory path that contains a colon would not work.
    ::setenv("LOCPATH", ("/proc/self/fd/" + std::to_string(dir)).c_str(), 1);
    std::setlocale(LC_CTYPE, "C.UTF-8");
    ::unsetenv("LOCPATH");  // A pager would inherit it.
    ::close(dir);
}

}  // namespace

std::string program_dir() {
    const std::string file = running_file();
    return file.substr(0, file.rfind('/'));
}

std::string find_program(std::string_view name) {
    const std::string dir = program_dir();
    const std::string installed = dir + "/../lib/dlog/" + std::string(name);
    return ::access(installed.c_str(), X_OK) == 0 ? installed : dir + "/" + std::string(name);
}

std::expected<std::string, std::string> find_tunnel_program() {
    std::string path = find_program("dlog-tunnel");
    if (::access(path.c_str(), X_OK) == 0) return path;
    return std::unexpected("WireGuard needs the program " + path +
                           ": install a DLog package, or use `./run --with tunnel`");
}

std::string own_program() {
    return is_dlog() ? kOwnFile : program_dir() + "/dlog";
}

std::string own_program_path() {
    return is_dlog() ? running_file() : own_program();
}

void prepare_bundled_libraries() {
    if (!is_bundled()) return;
    // These two NSS modules are built into glibc. Any other would be loaded from the host.
    ::__nss_configure_lookup("hosts", "files dns");
    // The host's OpenSSL configuration may load providers built for another OpenSSL version.
    ::setenv("OPENSSL_CONF", "/dev/null", 0);
    if (std::getenv("SSL_CERT_DIR") == nullptr) find_trusted_certificates();
    load_bundled_locale();
}

}  // namespace dlog::daemon
