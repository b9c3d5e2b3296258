#include "daemon/encryption.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "atrest/encrypted_store.h"
#include "atrest/kms/master_keys.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/result.h"
#include "daemon/executable.h"
#include "daemon/lists.h"
#include "objects/directory.h"
#include "port/spawn.h"

namespace dlog::daemon {

namespace {

constexpr Duration kRotationPollInterval = seconds(2);
constexpr Duration kRotationRetryInterval = seconds(30);

/// See `tiers::table_prefix`.
bool is_iceberg_object(std::string_view name) {
    return name.substr(name.find('/') + 1).starts_with("iceberg/");
}

}  // namespace

std::string master_keys_for(const Config& config, std::string_view use) {
    const bool is_excluded =
        std::ranges::count(parts_of(config.text("encryption.exclude")), use) > 0;
    return is_excluded ? "" : config.text("encryption.key");
}

ConfigResult<void> check_encryption(const Config& config) {
    const std::vector<std::string> keys = parts_of(config.text("encryption.key"));
    // The usual cause is an unset shell variable.
    if (keys.empty() && config.source("encryption.key") != ConfigSource::kDefault)
        return unexpected(ConfigError{"encryption.key is empty: omit it to store plaintext"});
    const auto resolved = [](const std::string& path) {
        std::error_code ignored;
        return std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
    };
    for (const std::string& key : keys) {
        if (key.starts_with("file:") &&
            resolved(key.substr(5))
                .string()
                .starts_with((resolved(config.text("data.dir")) / "").string()))
            return unexpected(ConfigError{"encryption.key must be outside the data directory"});
    }
    for (const std::string& use : parts_of(config.text("encryption.exclude"))) {
        if (use == "tier" || use == "backup" || use == "iceberg") continue;
        return unexpected(ConfigError{"encryption.exclude has \"" + use +
                                      "\": expected tier, backup or iceberg"});
    }
    return {};
}

objects::Result<std::shared_ptr<atrest::KeyStore>> open_key_store(
    const port::Ports& ports, std::shared_ptr<objects::Store> store, std::string_view master_keys,
    std::string data_prefix) {
    auto masters = kms::parse_master_keys(ports, master_keys, find_program("dlog-pkcs11"));
    if (!masters)
        return unexpected(
            objects::Error{objects::Fault::kInvalid, "invalid encryption key", masters.error()});
    return std::make_shared<atrest::KeyStore>(ports, std::move(store), *std::move(masters),
                                              std::move(data_prefix));
}

objects::Result<std::shared_ptr<atrest::KeyStore>> open_directory_keys(
    const port::Ports& ports, std::string data_dir, std::string_view master_keys) {
    return open_key_store(ports, objects::open_dir(ports, std::move(data_dir)), master_keys,
                          "meta");
}

objects::StorePtr with_encryption(const port::Ports& ports, std::shared_ptr<objects::Store> store,
                                  std::shared_ptr<atrest::KeyStore> keys) {
    return atrest::encrypt_store(ports, std::move(store), std::move(keys), is_iceberg_object);
}

port::Task<objects::Result<std::vector<port::Ports>>> DirectoryEncryption::open(
    std::vector<port::Ports> cores, const Config* config) {
    const std::string& dir = config->text("data.dir");
    const std::string& masters = config->text("encryption.key");
    keys_dir_ = dir + '/' + std::string(atrest::kKeysPrefix);
    if (masters.empty() && !co_await cores[0].disk.stat_path(keys_dir_)) co_return cores;
    DLOG_CO_TRY_ASSIGN(store_, open_directory_keys(cores[0], dir, masters));
    DLOG_CO_TRY_ASSIGN(keys_, co_await store_->load(atrest::KeyStore::Mode::kCreate));
    if (keys_ == nullptr) co_return cores;
    if (!co_await sync_keys())
        co_return unexpected(objects::Error{.text = "cannot sync " + keys_dir_, .hint = {}});
    startup_keys_ = keys_;
    std::vector<port::Ports> encrypting;
    for (const port::Ports& ports : cores) {
        disks_.push_back(std::make_unique<atrest::EncryptedDisk>(ports, dir, keys_));
        encrypting.push_back(disks_.back()->ports());
    }
    co_return encrypting;
}

/// A rotation may have been killed before it made the names of its files durable.
port::Task<port::DiskResult<void>> DirectoryEncryption::sync_keys() {
    return store_->ports().disk.sync({}, {keys_dir_});
}

void DirectoryEncryption::follow_rotations() {
    if (keys_ != nullptr) store_->ports().spawn.spawn(poll(work_.enter()));
}

port::Task<void> DirectoryEncryption::poll(port::Gate::Hold /*hold*/) {
    const port::Ports& home = store_->ports();
    while (co_await stopping_.pause_for(
        home.clock, has_failed_ ? kRotationRetryInterval : kRotationPollInterval)) {
        const auto keys = co_await store_->load(atrest::KeyStore::Mode::kRead);
        has_failed_ = !keys;
        if (!keys) {
            home.log.error("cannot load the data keys, so this node may fail to restart",
                           {{"reason", keys.error().text}, {"hint", keys.error().hint}});
        }
        if (!keys || *keys == keys_ || !co_await sync_keys()) continue;
        for (const auto& disk : disks_) {
            port::Spawn& there = disk->ports().spawn;
            co_await port::hop(home.spawn, there.core());
            disk->set_keys(*keys);
            co_await port::hop(there, home.spawn.core());
        }
        keys_ = *keys;
        home.log.info("using a new data key", {{"key", hex(keys_->all().back().id, 8)}});
    }
}

port::Task<void> DirectoryEncryption::stop() {
    stopping_.raise();
    while (work_.held() > 0) co_await work_.left().wait();
}

std::string DirectoryEncryption::engine_keys(const std::string& privileges) const {
    if (keys_ == nullptr) return {};
    return startup_keys_->derive("engine " + privileges).encode();
}

std::string DirectoryEncryption::metrics_text() const {
    if (keys_ == nullptr) return {};
    const auto gauge = [](const std::string& name, const char* help, std::int64_t value) {
        return "# HELP " + name + ' ' + help + "\n# TYPE " + name + " gauge\n" + name + ' ' +
               std::to_string(value) + '\n';
    };
    return gauge("dlog_encryption_keys", "Data keys of the data directory.",
                 std::ssize(keys_->all())) +
           gauge("dlog_encryption_key_created_seconds", "Unix time of the newest data key.",
                 keys_->all().back().created_at.ms / 1000) +
           gauge("dlog_encryption_key_errors", "1 while the keys of a rotation cannot be loaded.",
                 has_failed_);
}

}  // namespace dlog::daemon
