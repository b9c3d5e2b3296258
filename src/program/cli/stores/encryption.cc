/// `dlog encryption`: lists and rotates the data keys of a data directory, a tier or backups.
#include "server/encryption.h"

#include <filesystem>

#include "backup/destination.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/result.h"
#include "base/time_text.h"
#include "cli/backup/backup.h"
#include "cli/backup/destination.h"
#include "cli/command.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/table.h"
#include "objects/location.h"
#include "objects/open.h"
#include "reactor/reactor.h"
#include "server/cloud_launcher.h"

namespace dlog::cli {

namespace {

bool is_rotation(const Invocation& invocation) {
    return invocation.command->name == "encryption rotate";
}

/// Fails only if the location's newest backup has another format. Damage must not stop a rotation.
port::Task<backup::Result<void>> check_backup_format(backup::Destination at) {
    const auto all = co_await backup::list_backups(at);
    if (!all || all->empty()) co_return {};
    const auto newest = co_await backup::read_manifest(at, all->back());
    if (!newest && newest.error().is_other_format) co_return std::unexpected(newest.error());
    co_return {};
}

using KeysResult = backup::Result<envelope::DataKeysPtr>;

port::Task<KeysResult> load_or_rotate(port::Ports ports, const Invocation* invocation,
                                      objects::CloudProcess* clouds) {
    if (is_rotation(*invocation)) {
        const auto backups = co_await open_destination(
            ports, invocation->arguments.front(), master_keys_of(*invocation), {.clouds = clouds});
        backup::Observer silent;
        if (backups) DLOG_CO_TRY(co_await check_backup_format({ports, **backups, silent}));
    }
    DLOG_CO_TRY_ASSIGN(
        objects::StorePtr store,
        co_await objects::open_store(ports, invocation->arguments.front(),
                                     objects::process_environment(), {.clouds = clouds}));
    DLOG_CO_TRY_ASSIGN(const auto keys,
                       server::open_key_store(ports, std::move(store), master_keys_of(*invocation),
                                              std::string(atrest::kKeysPrefix)));
    if (is_rotation(*invocation)) co_return co_await keys->rotate();
    co_return co_await keys->load(atrest::KeyStore::Mode::kRead);
}

port::Task<void> run_on_keys(port::Ports ports, const Invocation* invocation, KeysResult* keys) {
    objects::CloudProcess clouds(ports, server::cloud_launcher(ports));
    *keys = co_await load_or_rotate(ports, invocation, &clouds);
    co_await clouds.stop();
}

std::string data_keys_text(const std::vector<envelope::DataKey>& keys, bool is_json) {
    const auto key_json = [&](const envelope::DataKey& key) {
        return json_object({{"id", json_string(hex(key.id, 8))},
                            {"created_at", json_string(utc_text(key.created_at))},
                            {"active", json_bool(&key == &keys.back())}});
    };
    if (is_json) return json_array(keys, key_json) + '\n';
    std::vector<std::vector<std::string>> rows{{"data key", "created", "state"}};
    for (const envelope::DataKey& key : keys) {
        rows.push_back({hex(key.id, 8), utc_text(key.created_at),
                        &key == &keys.back() ? "active" : "decrypts only"});
    }
    return table_text(std::move(rows));
}

}  // namespace

int encryption_keys(const Invocation& invocation) {
    const auto location = objects::parse_location(invocation.arguments.front());
    if (is_rotation(invocation) && location && location->scheme.empty()) {
        auto safe = check_same_owner(location->text + '/' + std::string(atrest::kKeysPrefix));
        if (safe) safe = check_no_links(invocation);
        if (!safe) return tell(kFailed, safe.error());
        if (std::error_code ignored; std::filesystem::exists(location->text + "/meta", ignored)) {
            if (const auto known = unlock_directory(invocation, location->text); !known)
                return tell(kFailed, known.error());
        }
    }
    KeysResult keys;
    reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
    reactor.run_and_wait(
        CoreId(0), [&](port::Ports& ports) { return run_on_keys(ports, &invocation, &keys); });
    reactor.stop();
    if (!keys) return tell_error(keys.error());
    if (*keys == nullptr) return tell(kFailed, invocation.arguments.front() + " is not encrypted");
    return write_out(data_keys_text((*keys)->all(), invocation.is_on("json"))) ? kOk : kFailed;
}

}  // namespace dlog::cli
