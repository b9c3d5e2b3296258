/// Clients of a verified topic who keep all receipts that they get
/// (docs/guides/verification/merkle-proofs.md), and what must be true of them: however nodes fail,
/// each holds against the log as it is later.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "clients.h"
#include "history.h"
#include "merkle/frontier.h"
#include "port/task.h"

namespace dlog::simtest {

struct ReceiptsPlan {
    std::string topic;
    std::uint64_t clients = 1;
    std::uint64_t seed = 0;
};

/// Keeps what the clients were told, and checks the rules.
class ReceiptHistory {
  public:
    explicit ReceiptHistory(History& history) : history_(history) {}

    /// The records were acknowledged.
    void wrote(Offset first, std::vector<std::string> values);
    [[nodiscard]] const std::map<Offset, std::string>& values() const { return values_; }
    /// The log gave out this receipt for the record at `offset`.
    void proven(Offset offset, std::string_view receipt);
    [[nodiscard]] std::uint64_t receipts() const { return receipts_; }
    /// `leaves` follow in the log, which is read from its beginning; the tree grows by them.
    void found(merkle::Frontier& tree, std::vector<merkle::Hash> leaves);
    /// The whole log was read: it has to have all records that were signed.
    void check(const merkle::Frontier& tree);

  private:
    History& history_;
    std::map<Offset, std::string> values_;
    /// The signed root of the tree, by its size.
    std::map<std::uint64_t, merkle::Hash> roots_;
    std::uint64_t receipts_ = 0;
};

/// Makes the topic, writes, and asks for receipts until the clients stop producing.
port::Task<void> run_receipts(Clients& clients, ReceiptHistory& history, ReceiptsPlan plan);
/// Reads the topic, hashes it again, and compares it with every receipt. It counts as one of the
/// clients' missing readings.
port::Task<void> check_receipts(Clients& clients, ReceiptHistory& history, ReceiptsPlan plan);

}  // namespace dlog::simtest
