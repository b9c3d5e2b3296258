/// Encrypts and decrypts the values of whole record batches.
#pragma once

#include <array>
#include <cstddef>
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
#include "digest/cipher.h"
#include "record/reader.h"
#include "sealing/keyring.h"

namespace dlog::sealing {

/// Why batches cannot be decrypted.
struct Unreadable {
    enum class Reason : std::uint8_t {
        kUnknownKey,  ///< The key's tree is not in the keyring.
        kDamaged,     ///< Something is no value that the key has encrypted, or no batch.
    };
    Reason reason = Reason::kDamaged;
    Offset offset;  ///< of the record, or of its batch
};

/// Works with one state of a topic's keyring, and remembers the keys that it has found. Belongs to
/// one core.
class Sealer {
  public:
    using Nonce = std::array<std::uint8_t, digest::Cipher::kNonceBytes>;

    /// The keyring is not empty.
    explicit Sealer(std::shared_ptr<const Keyring> keyring);

    /// Returns the batch with its values encrypted; all else stays, and deletions stay deletions.
    /// Each record has a key; `batch` was validated. `nonce` are random bytes, new ones each time.
    [[nodiscard]] record::Result<Buffer> seal(ByteView batch, Nonce nonce,
                                              record::ReaderScratch& scratch);
    /// Returns the batches, one after the other, with their values as they were written. A value
    /// whose key was destroyed is null. A last batch that is cut short is left out.
    [[nodiscard]] std::expected<std::vector<Buffer>, Unreadable> open(
        ByteView batches, record::ReaderScratch& scratch);

    [[nodiscard]] const std::shared_ptr<const Keyring>& keyring() const { return keyring_; }
    /// Returns a sealer with the same keyring for another thread.
    [[nodiscard]] std::unique_ptr<Sealer> lend();
    /// Keeps it for the next loan, with the keys that it has found, unless its keyring is outdated.
    void take_back(std::unique_ptr<Sealer> lent);

  private:
    using Opened = std::expected<std::optional<ByteView>, Unreadable::Reason>;
    /// Finds the keys that are not remembered, all at once.
    void find_keys(std::span<const record::Record> records);
    [[nodiscard]] const NamedKey& newest(ByteView record_key);
    [[nodiscard]] std::expected<DataKey, NoKey> find(KeyName name, ByteView record_key);
    [[nodiscard]] std::expected<Buffer, Unreadable> open_batch(ByteView batch,
                                                               const record::BatchHeader& header,
                                                               record::ReaderScratch& scratch);
    [[nodiscard]] Opened open_value(const record::Record& record, MutableBytes room);

    std::shared_ptr<const Keyring> keyring_;
    digest::Cipher cipher_;
    /// The newest key of each record key.
    std::unordered_map<std::string, NamedKey> keys_;
    std::unique_ptr<Sealer> spare_;
};

}  // namespace dlog::sealing
