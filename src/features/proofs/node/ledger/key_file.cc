#include "proofs/node/ledger/key_file.h"

#include <utility>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "port/disk.h"
#include "port/disk_failure.h"
#include "port/entropy.h"

namespace dlog::ledger {

using port::Task;

namespace {

constexpr std::size_t kFileBytesMax = 4096;

Result<merkle::SignerKey> draw(port::Entropy& entropy, std::string_view name) {
    auto key = merkle::SignerKey::make(merkle::KeyKind::kWitness, name,
                                       random_bytes<digest::SigningKey::kSeedBytes>(entropy));
    if (!key) return unexpected(key.error().reason);
    return *std::move(key);
}

Task<port::DiskResult<void>> write_secret(port::Disk& disk, std::string path, std::string text) {
    const std::string temporary = path + ".tmp";
    const auto removed = co_await disk.remove(temporary);
    if (!removed && removed.error() != port::DiskError::kNotFound) co_return removed;
    // Create the temporary file with restricted permissions first, because `replace_file` reuses
    // it.
    DLOG_CO_TRY(co_await disk.open(temporary, port::OpenMode::kCreateSecret));
    co_return co_await port::replace_file(disk, path, Buffer::copy_of(as_bytes(text)));
}

}  // namespace

Task<Result<merkle::SignerKey>> load_or_create_key(const port::Ports* ports, std::string path,
                                                   std::string name) {
    const auto failed = [&](std::string_view what, port::DiskError error) {
        return unexpected(port::disk_failure("cannot " + std::string(what), path, error));
    };
    const auto file = co_await port::read_file(ports->disk, path, kFileBytesMax);
    if (file) {
        const std::string_view text = as_text(file->view());
        auto key = merkle::SignerKey::parse(text.substr(0, text.find('\n')));
        if (!key) co_return unexpected("the file " + path + " is corrupt: " + key.error().reason);
        co_return *std::move(key);
    }
    if (file.error() != port::DiskError::kNotFound) co_return failed("read", file.error());
    DLOG_CO_TRY_ASSIGN(merkle::SignerKey key, draw(ports->entropy, name));
    const auto written = co_await write_secret(ports->disk, path, key.text() + "\n");
    if (!written) co_return failed("write", written.error());
    co_return key;
}

}  // namespace dlog::ledger
