#include "cli/encryption_key.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "atrest/encrypted_disk.h"
#include "base/joined.h"
#include "base/result.h"
#include "daemon/encryption.h"
#include "files/datafile/file.h"
#include "node/data_directory.h"
#include "port/stored_twice.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

port::Task<void> load_directory_keys(port::Ports ports, std::string dir, std::string masters,
                                     atrest::KeyStore::Keys* keys) {
    const auto store = daemon::open_directory_keys(ports, std::move(dir), masters);
    if (store) *keys = co_await (*store)->load(atrest::KeyStore::Mode::kRead);
    if (!store) *keys = unexpected(store.error());
}

std::expected<void, std::string> check_directory_format(const std::string& dir,
                                                        const envelope::DataKeysPtr& keys) {
    std::expected<void, std::string> checked;
    reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
    atrest::EncryptedDisk encrypted(reactor.ports(CoreId(0)), dir, keys);
    const auto check = [](port::Disk* disk, std::string path, auto* result) -> port::Task<void> {
        *result = co_await node::check_data_format(disk, std::move(path));
    };
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return check(keys == nullptr ? &ports.disk : &encrypted.ports().disk, dir, &checked);
    });
    reactor.stop();
    return checked;
}

}  // namespace

std::string master_keys_of(const Invocation& invocation) {
    const char* const common = std::getenv("DLOG_ENCRYPTION_KEY");
    const bool is_given = invocation.is_given("encryption-key");
    if (!is_given && common == nullptr) return {};
    const std::string keys = is_given ? joined(invocation.all("encryption-key"), ",") : common;
    // An unset shell variable must give an invalid key, and not turn encryption off.
    return keys.empty() ? " " : keys;
}

std::expected<envelope::DataKeysPtr, std::string> unlock_directory(const Invocation& invocation,
                                                                   const std::string& path) {
    namespace fs = std::filesystem;
    std::error_code ignored;  // The command reports an unreadable path itself.
    fs::path dir = fs::weakly_canonical(fs::absolute(path, ignored), ignored);
    const auto has = [&](std::string_view name) { return fs::exists(dir / name, ignored); };
    const auto has_meta = [&] { return std::ranges::any_of(port::copies_of("meta"), has); };
    while (!has_meta() && !has(atrest::kKeysPrefix) && dir != dir.parent_path())
        dir = dir.parent_path();
    atrest::KeyStore::Keys keys;
    if (has(atrest::kKeysPrefix)) {
        if (!has_meta()) {
            return unexpected(dir.string() +
                              " is an encrypted backup or tier, which this command cannot read\n  "
                              "use `dlog backup verify` or `dlog tier verify`, or restore it");
        }
        reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
        reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
            return load_directory_keys(ports, dir, master_keys_of(invocation), &keys);
        });
        reactor.stop();
    }
    if (!keys) return unexpected(keys.error().text + "\n  " + keys.error().hint);
    if (has_meta()) DLOG_TRY(check_directory_format(dir, *keys));
    datafile::set_keys(*keys);
    return *keys;
}

std::expected<void, std::string> check_same_owner(const std::string& path) {
    struct stat info = {};
    if (::stat(path.c_str(), &info) != 0 || info.st_uid == ::geteuid()) return {};
    return unexpected("the directory belongs to another user\n  run this with sudo -u '#" +
                      std::to_string(info.st_uid) + "'");
}

}  // namespace dlog::cli
