/// Encrypts and decrypts the values of whole record batches.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "crypto/digest/cipher.h"
#include "integrity/sealing/keyring.h"
#include "record/reader.h"

namespace dlog::sealing {

/// Why batches cannot be decrypted.
struct Unreadable {
    enum class Reason : std::uint8_t {
        kUnknownKey,  ///< The key's tree is not in the keyring.
        kCorrupt,     ///< A value fails authentication, or a batch is invalid.
    };
    Reason reason = Reason::kCorrupt;
    Offset offset;  ///< The offset of the record, or of its batch.
};

/// Works with one version of a topic's keyring, and caches the keys that it derives. Belongs to one
/// core.
class Sealer {
  public:
    using Nonce = std::array<std::uint8_t, digest::Cipher::kNonceBytes>;

    /// The keyring must not be empty.
    explicit Sealer(std::shared_ptr<const Keyring> keyring);

    /// Returns the batch with its values encrypted. Everything else is unchanged, and tombstones
    /// stay tombstones. `batch` must be validated, and each record must have a key. `nonce` must be
    /// fresh random bytes for each call.
    [[nodiscard]] record::Result<Buffer> seal(ByteView batch, Nonce nonce,
                                              record::ReaderScratch& scratch);
    /// Returns the batches with their values decrypted. A value whose key was destroyed becomes
    /// null. A truncated last batch is dropped.
    [[nodiscard]] std::expected<std::vector<Buffer>, Unreadable> open(
        ByteView batches, record::ReaderScratch& scratch);

    [[nodiscard]] const std::shared_ptr<const Keyring>& keyring() const { return keyring_; }
    /// Returns a sealer with the same keyring for another thread.
    [[nodiscard]] std::unique_ptr<Sealer> lend();
    /// Keeps the sealer and its key cache for the next `lend`, unless its keyring is outdated.
    void take_back(std::unique_ptr<Sealer> lent);

  private:
    using Opened = std::expected<std::optional<ByteView>, Unreadable::Reason>;
    /// Derives all uncached keys in one batch.
    void find_keys(std::span<const record::Record> records);
    [[nodiscard]] const NamedKey& newest(ByteView record_key);
    [[nodiscard]] std::expected<DataKey, NoKey> find(KeyName name, ByteView record_key);
    [[nodiscard]] std::expected<Buffer, Unreadable> open_batch(ByteView batch,
                                                               const record::BatchHeader& header,
                                                               record::ReaderScratch& scratch);
    [[nodiscard]] Opened open_value(const record::Record& record, MutableBytes room);

    std::shared_ptr<const Keyring> keyring_;
    digest::Cipher cipher_;
    /// Caches the newest data key of each record key.
    std::unordered_map<std::string, NamedKey> keys_;
    std::unique_ptr<Sealer> spare_;
};

}  // namespace dlog::sealing
