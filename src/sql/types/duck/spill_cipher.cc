#include "duck/spill_cipher.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <duckdb/common/encryption_state.hpp>

#include "crypto/digest/cipher.h"

namespace dlog::duck {
namespace {

constexpr std::ptrdiff_t kTagBytes = digest::Cipher::kTagBytes;

/// Encrypts or decrypts one message. DuckDB passes the whole message for in-place processing, and
/// then fetches or supplies the authentication tag.
class SpillCipher final : public duckdb::EncryptionState {
  public:
    using EncryptionState::EncryptionState;

    void InitializeEncryption(duckdb::EncryptionNonce& nonce, duckdb::const_data_ptr_t key,
                              duckdb::const_data_ptr_t head, duckdb::idx_t head_size) override {
        begin(nonce, key, head, head_size);
        is_encrypting_ = true;
    }
    void InitializeDecryption(duckdb::EncryptionNonce& nonce, duckdb::const_data_ptr_t key,
                              duckdb::const_data_ptr_t head, duckdb::idx_t head_size) override {
        begin(nonce, key, head, head_size);
        is_encrypting_ = false;
    }

    std::size_t Process(duckdb::const_data_ptr_t in, duckdb::idx_t in_size, duckdb::data_ptr_t out,
                        duckdb::idx_t out_size) override {
        if (!sealed_.empty() || out_size < in_size)
            throw duckdb::InternalException("a spilled block must be encrypted in one call");
        sealed_.resize(in_size + kTagBytes);
        if (is_encrypting_) {
            cipher_.seal(terms(), ByteView(in, in_size), sealed_);
            std::copy_n(sealed_.begin(), in_size, out);
        } else {
            std::copy_n(in, in_size, sealed_.begin());
            opened_ = MutableBytes(out, in_size);
        }
        return in_size;
    }

    std::size_t Finalize(duckdb::data_ptr_t /*out*/, duckdb::idx_t /*out_size*/,
                         duckdb::data_ptr_t tag, duckdb::idx_t tag_size) override {
        if (sealed_.empty() || tag_size != kTagBytes)
            throw duckdb::InternalException(
                "a spilled block has an invalid authentication tag size");
        const auto own_tag = sealed_.end() - kTagBytes;
        if (is_encrypting_) {
            std::copy(own_tag, sealed_.end(), tag);
            return 0;
        }
        std::copy_n(tag, tag_size, own_tag);
        if (!cipher_.open(terms(), sealed_, opened_))
            throw duckdb::IOException("a spill file is corrupt");
        return 0;
    }

    void GenerateRandomData(duckdb::data_ptr_t data, duckdb::idx_t size) override {
        if (::getentropy(data, size) != 0)
            throw duckdb::IOException("cannot get random bytes from the system");
    }

  private:
    void begin(duckdb::EncryptionNonce& nonce, duckdb::const_data_ptr_t key,
               duckdb::const_data_ptr_t head, duckdb::idx_t head_size) {
        if (metadata->GetCipher() != duckdb::EncryptionTypes::GCM ||
            metadata->GetKeyLen() != digest::Cipher::kKeyBytes)
            throw duckdb::NotImplementedException("only AES-256-GCM is supported");
        key_.assign(key, key + digest::Cipher::kKeyBytes);
        nonce_.assign(nonce.data(), nonce.data() + nonce.size());
        head_.assign(head, head + head_size);
        sealed_.clear();
    }
    [[nodiscard]] digest::Cipher::Terms terms() const {
        return {.key = key_, .nonce = nonce_, .head = head_};
    }

    digest::Cipher cipher_;
    std::vector<std::uint8_t> key_;
    std::vector<std::uint8_t> nonce_;
    std::vector<std::uint8_t> head_;
    bool is_encrypting_ = false;
    /// The encrypted message with its tag.
    std::vector<std::uint8_t> sealed_;
    /// Receives the plaintext once the tag is available.
    MutableBytes opened_;
};

class SpillCiphers final : public duckdb::EncryptionUtil {
  public:
    duckdb::shared_ptr<duckdb::EncryptionState> CreateEncryptionState(
        duckdb::unique_ptr<duckdb::EncryptionStateMetadata> metadata) const override {
        return duckdb::make_shared_ptr<SpillCipher>(std::move(metadata));
    }
};

}  // namespace

void encrypt_spill_files(duckdb::DatabaseInstance& database) {
    auto& config = duckdb::DBConfig::GetConfig(database);
    config.encryption_util = duckdb::make_shared_ptr<SpillCiphers>();
    config.SetOptionByName("temp_file_encryption", duckdb::Value::BOOLEAN(true));
}

}  // namespace dlog::duck
