#include "atrest/key_store.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"

namespace dlog::atrest {

using objects::Fault;
using objects::Result;
using port::Task;

namespace {

constexpr std::size_t kKeyFileBytesMax = 1 << 20;
constexpr std::size_t kDataKeysMax = 10'000;
constexpr int kListingsMax = 5;

std::unexpected<objects::Error> denied(std::string text, std::string hint) {
    return unexpected(objects::Error{Fault::kDenied, std::move(text), std::move(hint)});
}

}  // namespace

KeyStore::KeyStore(const port::Ports& ports, std::shared_ptr<objects::Store> store,
                   MasterKeys masters, std::string data_prefix)
    : ports_(ports),
      store_(std::move(store)),
      masters_(std::move(masters)),
      data_prefix_(std::move(data_prefix)) {}

Task<KeyStore::Keys> KeyStore::load(Mode mode) {
    const std::uint64_t failures = failure_count_;
    while (loading_.held() > 0) {
        co_await loading_.left().wait();
        co_await port::yield(ports_.spawn);
    }
    const port::Gate::Hold hold = loading_.enter();
    // Otherwise each queued call would wait for an unavailable KMS or store in turn.
    if (failures != failure_count_) co_return unexpected(last_failure_);
    const Keys keys = co_await load_in_turn(mode);
    if (keys) co_return keys;
    ++failure_count_;
    last_failure_ = keys.error();
    co_return keys;
}

Task<KeyStore::Keys> KeyStore::load_in_turn(Mode mode) {
    Result<void> read = co_await read_files();
    // A concurrent rotation removes files between the listing and the reads.
    for (int i = 1; i < kListingsMax && !read && read.error().fault == Fault::kNotFound; ++i)
        read = co_await read_files();
    if (!read && read.error().fault == Fault::kNotFound) read.error().fault = Fault::kUnavailable;
    DLOG_CO_TRY(read);
    if (keys_ != nullptr || masters_.empty()) co_return keys_;
    DLOG_CO_TRY_ASSIGN(const auto data, co_await store_->list(data_prefix_));
    if (data.empty()) {
        if (mode == Mode::kCreate) DLOG_CO_TRY(co_await add_key());
        co_return keys_;
    }
    // List the key files again: a concurrent writer may have created them.
    DLOG_CO_TRY(co_await read_files());
    if (keys_ != nullptr) co_return keys_;
    co_return denied(
        store_->location() + " has data, but no key file in " + std::string(kKeysPrefix),
        "existing data cannot be encrypted in place: use an empty location, or omit "
        "--encryption-key");
}

Task<Result<void>> KeyStore::read_files() {
    auto listing = co_await store_->list(std::string(kKeysPrefix));
    // The credentials of an unencrypted store need not cover this prefix.
    if (!listing && listing.error().fault == Fault::kDenied && masters_.empty()) co_return {};
    DLOG_CO_TRY_ASSIGN(const auto entries, std::move(listing));
    if (entries.empty()) co_return {};
    if (masters_.empty())
        co_return denied(store_->location() + " is encrypted",
                         "specify its master key with --encryption-key");
    std::vector<std::pair<std::string, envelope::KeyFile>> files;
    for (const objects::Entry& entry : entries) {
        if (std::ranges::count(loaded_, entry.name) > 0) continue;
        DLOG_CO_TRY_ASSIGN(const Buffer text, co_await store_->get(entry.name, kKeyFileBytesMax));
        // An interrupted upload can leave a partial file, and a corrupt file has a twin.
        if (auto file = envelope::KeyFile::parse(as_text(text.view())))
            files.emplace_back(entry.name, *std::move(file));
    }
    std::ranges::sort(files, std::greater(), [](const auto& one) { return one.second.ids.size(); });
    for (auto& [name, file] : files) {
        DLOG_CO_TRY(co_await open_file(std::move(file)));
        loaded_.push_back(name);
    }
    if (keys_ != nullptr) co_return {};
    co_return denied(
        "all key files in " + store_->location() + '/' + std::string(kKeysPrefix) + " are corrupt",
        "restore them from a copy, or remove them if the location has no data yet");
}

Task<Result<void>> KeyStore::open_file(envelope::KeyFile file) {
    const auto is_known = [&](std::uint32_t id) { return keys_ && keys_->find(id) != nullptr; };
    if (std::ranges::all_of(file.ids, is_known)) co_return {};
    std::string reasons;
    for (const auto& master : masters_) {
        const auto secret = co_await master->unwrap(file.wrapped);
        auto keys = secret ? file.open(*secret) : std::nullopt;
        if (!keys) {
            reasons += "; " + master->name() + ": " + (secret ? "wrong key" : secret.error());
            continue;
        }
        if (keys_ != nullptr) {
            for (const envelope::DataKey& key : keys_->all()) keys->add(key);
        }
        keys_ = std::make_shared<const envelope::DataKeys>(*std::move(keys));
        co_return {};
    }
    co_return denied(
        "cannot unwrap the data keys of " + store_->location() + reasons,
        "they were wrapped by " + printable(file.master) +
            ": that key must be configured and available, in its version of that time");
}

Task<Result<void>> KeyStore::add_key() {
    envelope::DataKeys keys = keys_ == nullptr ? envelope::DataKeys() : *keys_;
    if (keys.all().size() >= kDataKeysMax)
        co_return denied(store_->location() + " has reached the limit of 10,000 data keys", "");
    envelope::DataKey key{.created_at = ports_.clock.wall_now(),
                          .secret = random_bytes<sizeof(envelope::Secret)>(ports_.entropy)};
    // The new key must be the last one even if the clock was set back.
    if (keys_ != nullptr)
        key.created_at.ms = std::max(key.created_at.ms, keys.all().back().created_at.ms + 1);
    while (key.id == 0 || keys.find(key.id) != nullptr)
        key.id = static_cast<std::uint32_t>(ports_.entropy.next());
    keys.add(key);

    MasterKey& master = *masters_.front();
    const auto failure = [&](const std::string& reason) {
        return denied("cannot use the master key " + master.name() + ": " + reason,
                      "it must be available, and allow both encryption and decryption");
    };
    const auto secret = random_bytes<sizeof(envelope::Secret)>(ports_.entropy);
    const auto wrapped = co_await master.wrap(secret);
    if (!wrapped) co_return failure(wrapped.error());
    // Without this check, a missing privilege in the KMS would show only at the next start.
    const auto unwrapped = co_await master.unwrap(*wrapped);
    if (!unwrapped) co_return failure(unwrapped.error());
    if (*unwrapped != secret) co_return failure("it does not unwrap what it has wrapped");
    envelope::KeyFile file{.master = master.name(), .wrapped = *wrapped};
    file.seal(keys, secret);
    for (const char* const copy : {".a", ".b"}) {
        DLOG_CO_TRY(co_await store_->put(std::string(kKeysPrefix) + hex(key.id, 8) + copy,
                                         Buffer::copy_of(as_bytes(file.text())),
                                         {.is_secret = true}));
    }
    keys_ = std::make_shared<const envelope::DataKeys>(std::move(keys));
    co_return {};
}

Task<KeyStore::Keys> KeyStore::rotate() {
    DLOG_CO_TRY(co_await load(Mode::kRead));
    if (keys_ == nullptr) co_return denied(store_->location() + " is not encrypted", "");
    DLOG_CO_TRY(co_await add_key());
    for (const std::string& name : std::exchange(loaded_, {}))
        DLOG_CO_TRY(co_await store_->remove(name));
    co_return keys_;
}

}  // namespace dlog::atrest
