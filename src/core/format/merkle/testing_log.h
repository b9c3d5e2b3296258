/// For tests: a verified log with fixed keys and records, which issues checkpoints and receipts
/// like a server.
#pragma once

#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/testing_files.h"
#include "merkle/consistency_proof.h"
#include "merkle/leaf.h"
#include "merkle/receipt.h"
#include "merkle/testing_tree.h"

namespace dlog::merkle::testing {

/// A file of src/core/format/merkle/testdata.
inline std::string testdata(const std::string& name) {
    std::ifstream stream(source_path("src/core/format/merkle/testdata/" + name));
    DLOG_ASSERT(stream.is_open(), name);
    return {std::istreambuf_iterator<char>(stream), {}};
}

/// Returns an empty string if the result is not an error.
template <class T>
std::string reason_of(const Result<T>& outcome) {
    return outcome ? std::string() : outcome.error().reason;
}

inline SignerKey signer(KeyKind kind, std::string_view name, std::uint8_t seed) {
    auto key = SignerKey::make(kind, name, std::vector<std::uint8_t>(32, seed));
    DLOG_ASSERT(key.has_value());
    return *std::move(key);
}

class TestingLog {
  public:
    explicit TestingLog(std::string_view origin = "example.com/orders/3") : origin_(origin) {}

    /// The record at that index. Its value is "value INDEX", and its offset is the index plus
    /// 5,000.
    [[nodiscard]] RecordFields record(std::uint64_t index) {
        value_ = "value " + std::to_string(index);
        return {.offset = Offset(static_cast<std::int64_t>(5'000 + index)),
                .timestamp = {1'766'308'605'000 + static_cast<std::int64_t>(index)},
                .key = as_bytes("ann"),
                .value = as_bytes(value_)};
    }
    void append(std::uint64_t count) {
        for (; count > 0; --count) append(record(leaves_.size()));
    }
    void append(const RecordFields& record) { leaves_.push_back(leaf_of(record)); }

    [[nodiscard]] TreeHead head(std::uint64_t size) const {
        return {size, naive_root(Hashing::kBlake3, std::span(leaves_).first(size))};
    }
    [[nodiscard]] Checkpoint checkpoint(std::uint64_t size) const {
        return {.origin = origin_,
                .tree = head(size),
                .epoch = LeaderEpoch(7),
                .time = Timestamp{1'766'308'700'000 + static_cast<std::int64_t>(size)},
                .first_leaf_offset = Offset(5'000)};
    }
    /// Signed by the log and by one witness.
    [[nodiscard]] std::string signed_checkpoint(std::uint64_t size) const {
        Note note{.text = checkpoint(size).text(), .signatures = {}};
        note.sign(key, kNoTimestamp);
        note.sign(witness, {1'766'308'800'000});
        return note.to_text();
    }
    [[nodiscard]] Receipt receipt(const RecordFields& record, std::uint64_t index) const {
        const LeafNodes nodes(Hashing::kBlake3, leaves_);
        auto proof = make_proof(Hashing::kBlake3, nodes, {index, index + 1}, leaves_.size());
        DLOG_ASSERT(proof.has_value());
        return {.keys = {key.verifier(), witness.verifier()},
                .leaf = encode_leaf(record),
                .index = index,
                .proof = *std::move(proof),
                .checkpoint = signed_checkpoint(leaves_.size())};
    }
    [[nodiscard]] Growth growth(std::uint64_t old_size) const {
        const LeafNodes nodes(Hashing::kBlake3, leaves_);
        auto proof = make_proof(Hashing::kBlake3, nodes, {0, old_size}, leaves_.size());
        DLOG_ASSERT(proof.has_value());
        return {.old_size = old_size,
                .proof = *std::move(proof),
                .checkpoint = signed_checkpoint(leaves_.size())};
    }

  private:
    std::string origin_;
    std::string value_;
    std::vector<Hash> leaves_;

  public:
    SignerKey key = signer(KeyKind::kLog, origin_, 1);
    SignerKey witness = signer(KeyKind::kWitness, "witness.example/w1", 2);
};

}  // namespace dlog::merkle::testing
