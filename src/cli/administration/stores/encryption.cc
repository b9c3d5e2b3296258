#include "cli/administration/stores/encryption.h"

#include <filesystem>

#include "base/hex.h"
#include "base/json.h"
#include "base/result.h"
#include "base/time_text.h"
#include "cli/administration/stores/destination.h"
#include "cli/command.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/options.h"
#include "cli/table.h"
#include "daemon/cloud_launcher.h"
#include "daemon/encryption.h"
#include "objects/location.h"
#include "objects/open.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

bool is_rotation(const Invocation& invocation) {
    return invocation.command->name == "encryption rotate";
}

using KeysResult = stored::Result<envelope::DataKeysPtr>;

port::Task<KeysResult> load_or_rotate(port::Ports ports, const Invocation* invocation,
                                      RotationCheck check, objects::CloudProcess* clouds) {
    if (check != nullptr) {
        const auto opened = co_await open_destination(
            ports, invocation->arguments.front(), master_keys_of(*invocation), {.clouds = clouds});
        stored::Observer silent;
        if (opened) DLOG_CO_TRY(co_await check({ports, **opened, silent}));
    }
    DLOG_CO_TRY_ASSIGN(
        objects::StorePtr store,
        co_await objects::open_store(ports, invocation->arguments.front(),
                                     objects::process_environment(), {.clouds = clouds}));
    DLOG_CO_TRY_ASSIGN(const auto keys,
                       daemon::open_key_store(ports, std::move(store), master_keys_of(*invocation),
                                              std::string(atrest::kKeysPrefix)));
    if (is_rotation(*invocation)) co_return co_await keys->rotate();
    co_return co_await keys->load(atrest::KeyStore::Mode::kRead);
}

port::Task<void> run_on_keys(port::Ports ports, const Invocation* invocation, RotationCheck check,
                             KeysResult* keys) {
    objects::CloudProcess clouds(ports, daemon::cloud_launcher(ports));
    *keys = co_await load_or_rotate(ports, invocation, check, &clouds);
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

int encryption_keys(const Invocation& invocation) {
    return run_encryption(invocation, nullptr);
}

Argument key_location_argument() {
    return {.name = "LOCATION",
            .documentation = "a node's data directory, a backup destination, or the URL of a tier"};
}

Command encryption_status_command() {
    return {
        .name = "encryption status",
        .run = encryption_keys,
        .takes_encryption_key = true,
        .summary = "List the data keys of a data directory or an object store",
        .description = "Exits with 1 unless the location is encrypted and the master key opens it.",
        .arguments = {key_location_argument()},
        .options = {json_option()},
        .examples = {{"dlog encryption status /var/lib/dlog --encryption-key aws-kms:alias/dlog",
                      "Check that a node could restart with this key"}},
    };
}

Command encryption_rotate_command() {
    return {
        .name = "encryption rotate",
        .run = encryption_keys,
        .takes_encryption_key = true,
        .summary = "Add a data key, and wrap all data keys with the current master key",
        .description =
            "No data is rewritten, and nodes can keep running. The first master key must be in "
            "their\nencryption.key. If the command is interrupted, run it again.",
        .arguments = {key_location_argument()},
        .options = {json_option()},
        .examples = {{"dlog encryption rotate /var/lib/dlog --encryption-key aws-kms:alias/dlog",
                      "Rotate the keys of one node"},
                     {"dlog encryption rotate backups --encryption-key file:new.key,file:old.key",
                      "Move backups to another master key"}},
    };
}

}  // namespace

int run_encryption(const Invocation& invocation, RotationCheck check) {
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
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return run_on_keys(ports, &invocation, check, &keys);
    });
    reactor.stop();
    if (!keys) return tell_error(keys.error());
    if (*keys == nullptr) return tell(kFailed, invocation.arguments.front() + " is not encrypted");
    return write_out(data_keys_text((*keys)->all(), invocation.is_on("json"))) ? kOk : kFailed;
}

std::vector<Command> encryption_commands() {
    return {encryption_status_command(), encryption_rotate_command()};
}

}  // namespace dlog::cli
