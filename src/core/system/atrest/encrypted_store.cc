#include "atrest/encrypted_store.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "crypto/envelope/chunks.h"
#include "port/entropy.h"
#include "port/turn.h"

namespace dlog::atrest {

using envelope::kChunkBytes;
using envelope::kChunkOverhead;
using envelope::kStoredChunkBytes;
using objects::Result;
using port::Task;

namespace {

/// How often a writer checks for a rotation, or for keys that it was not configured to use.
constexpr Duration kKeyRefreshInterval = seconds(60);

class EncryptedWriter final : public objects::Writer {
  public:
    EncryptedWriter(const port::Ports& ports, objects::WriterPtr inner, envelope::DataKeysPtr keys,
                    std::string_view name)
        : ports_(ports),
          inner_(std::move(inner)),
          keys_(std::move(keys)),
          cipher_(keys_->all().back(), name) {}

    Task<Result<void>> write(std::vector<Buffer> parts) override {
        std::vector<Buffer> chunks;
        for (const Buffer& part : parts) {
            for (ByteView rest = part.view(); !rest.empty();) {
                const ByteView piece =
                    rest.first(std::min(rest.size(), kChunkBytes - pending_.size()));
                rest = rest.subspan(piece.size());
                if (piece.size() < kChunkBytes) {
                    pending_.insert(pending_.end(), piece.begin(), piece.end());
                    if (pending_.size() < kChunkBytes) continue;
                }
                chunks.push_back(seal(pending_.empty() ? piece : ByteView(pending_)));
                pending_.clear();
                co_await port::yield_if_due(ports_);
            }
        }
        co_return co_await inner_->write(std::move(chunks));
    }

    Task<Result<void>> commit() override {
        std::vector<Buffer> last{seal(pending_)};
        DLOG_CO_TRY(co_await inner_->write(std::move(last)));
        co_return co_await inner_->commit();
    }

    Task<void> abort() override { return inner_->abort(); }

  private:
    Buffer seal(ByteView plain) {
        Buffer stored = Buffer::allocate(plain.size() + kChunkOverhead);
        cipher_.seal(keys_->new_header(ports_.entropy), next_index_++, plain,
                     stored.mutable_view());
        return stored;
    }

    const port::Ports ports_;
    const objects::WriterPtr inner_;
    const envelope::DataKeysPtr keys_;
    envelope::ChunkCipher cipher_;
    std::vector<std::uint8_t> pending_;
    std::uint64_t next_index_ = 0;
};

class EncryptedStore final : public objects::Store {
  public:
    EncryptedStore(const port::Ports& ports, std::shared_ptr<Store> inner,
                   std::shared_ptr<KeyStore> source, bool (*is_plaintext)(std::string_view))
        : ports_(ports),
          inner_(std::move(inner)),
          source_(std::move(source)),
          is_plaintext_(is_plaintext) {}

    [[nodiscard]] const std::string& location() const override { return inner_->location(); }

    Task<Result<std::vector<objects::Entry>>> list(std::string prefix) override {
        DLOG_CO_TRY_ASSIGN(auto entries, co_await inner_->list(std::move(prefix)));
        if (!is_checked_) DLOG_CO_TRY(co_await load(KeyStore::Mode::kRead));
        std::erase_if(entries, [](const auto& one) { return one.name.starts_with(kKeysPrefix); });
        for (objects::Entry& entry : entries) {
            if (covers(entry.name))
                entry.size_bytes = envelope::plain_object_size(entry.size_bytes);
        }
        co_return entries;
    }

    Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                              std::size_t length) override {
        if (!is_checked_) DLOG_CO_TRY(co_await load(KeyStore::Mode::kRead));
        if (!covers(name) || length == 0) co_return co_await inner_->read(name, position, length);
        const std::uint64_t index = position / kChunkBytes;
        const std::size_t skipped = position % kChunkBytes;
        const std::size_t wanted = ((skipped + length - 1) / kChunkBytes + 1) * kStoredChunkBytes;
        DLOG_CO_TRY_ASSIGN(const Buffer stored,
                           co_await inner_->read(name, index * kStoredChunkBytes, wanted));
        if (stored.empty() && index > 0) co_return stored;
        if (stored.size() < wanted && stored.size() % kStoredChunkBytes < kChunkOverhead)
            co_return damaged(name, "is truncated");
        DLOG_CO_TRY_ASSIGN(const Buffer plain, co_await decrypt(name, index, stored));
        const std::size_t first = std::min(skipped, plain.size());
        co_return plain.slice(first, std::min(length, plain.size() - first));
    }

    Task<Result<objects::WriterPtr>> create(std::string name,
                                            objects::WriteOptions options) override {
        if (const Instant now = ports_.clock.now(); now >= refresh_at_) {
            const Result<void> loaded = co_await load(KeyStore::Mode::kCreate);
            // Known keys stay valid, so an unavailable KMS does not stop uploads.
            if (keys_ == nullptr) DLOG_CO_TRY(loaded);
            refresh_at_ = now + kKeyRefreshInterval;
        }
        DLOG_CO_TRY_ASSIGN(objects::WriterPtr writer, co_await inner_->create(name, options));
        if (!covers(name)) co_return writer;
        co_return std::make_unique<EncryptedWriter>(ports_, std::move(writer), keys_, name);
    }

    Task<Result<void>> remove(std::string name) override { return inner_->remove(std::move(name)); }
    Task<Result<void>> remove_unfinished(std::string prefix) override {
        return inner_->remove_unfinished(std::move(prefix));
    }
    void cancel() override { inner_->cancel(); }

  private:
    [[nodiscard]] bool covers(std::string_view name) const {
        return source_->has_master_key() && (is_plaintext_ == nullptr || !is_plaintext_(name));
    }

    [[nodiscard]] std::unexpected<objects::Error> damaged(
        const std::string& name, const char* damage,
        objects::Fault fault = objects::Fault::kInvalid) const {
        return unexpected(
            objects::Error{.fault = fault,
                           .text = "the encrypted object " + location() + '/' + name + ' ' + damage,
                           .hint = {}});
    }

    Task<Result<void>> load(KeyStore::Mode mode) {
        port::Spawn& home = source_->ports().spawn;
        co_await port::hop(ports_.spawn, home.core());
        KeyStore::Keys keys = co_await source_->load(mode);
        co_await port::hop(home, ports_.spawn.core());
        DLOG_CO_TRY(keys);
        // Concurrent loads can finish in any order.
        if (keys_ == nullptr || (*keys != nullptr && (*keys)->all().size() > keys_->all().size()))
            keys_ = *keys;
        is_checked_ = true;
        co_return {};
    }

    Task<Result<Buffer>> decrypt(std::string name, std::uint64_t index, Buffer stored) {
        const std::uint32_t id = envelope::Header::at(stored.data()).key_id();
        const auto has_key = [&] { return keys_ != nullptr && keys_->find(id) != nullptr; };
        if (!has_key()) DLOG_CO_TRY(co_await load(KeyStore::Mode::kRead));
        // With kInvalid, the caller could fall back to an older version of the object.
        if (!has_key())
            co_return damaged(name, "is corrupt, or its key file is missing",
                              objects::Fault::kDenied);
        envelope::ChunkCipher cipher(*keys_->find(id), name);
        Buffer plain = Buffer::allocate(envelope::plain_object_size(stored.size()));
        MutableBytes into = plain.mutable_view();
        for (ByteView rest = stored.view(); !rest.empty(); ++index) {
            const std::size_t size = std::min(rest.size(), kStoredChunkBytes);
            if (!cipher.open(index, rest.first(size), into.first(size - kChunkOverhead)))
                co_return damaged(name, "is corrupt or was modified");
            rest = rest.subspan(size);
            into = into.subspan(size - kChunkOverhead);
            co_await port::yield_if_due(ports_);
        }
        co_return plain;
    }

    const port::Ports ports_;
    const std::shared_ptr<Store> inner_;
    const std::shared_ptr<KeyStore> source_;
    bool (*const is_plaintext_)(std::string_view);
    envelope::DataKeysPtr keys_;
    bool is_checked_ = false;
    Instant refresh_at_;
};

}  // namespace

objects::StorePtr encrypt_store(const port::Ports& ports, std::shared_ptr<objects::Store> store,
                                std::shared_ptr<KeyStore> keys,
                                bool (*is_plaintext)(std::string_view)) {
    return std::make_unique<EncryptedStore>(ports, std::move(store), std::move(keys), is_plaintext);
}

}  // namespace dlog::atrest
