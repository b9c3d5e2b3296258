/// Transactions (KIP-98) write records and commit consumer offsets atomically. A consumer with
/// Isolation::kReadCommitted sees either all of a transaction or none of it.
///
///     auto producer = client.transactional_producer("billing");
///     producer->begin();
///     producer->send({.topic = "orders", .key = "42", .value = "paid"});
///     producer->send({.topic = "receipts", .key = "42", .value = "12.50"});
///     producer->commit();
#pragma once

#include "dlog/consumer.h"
#include "dlog/producer.h"
#include "dlog/result.h"

namespace dlog {

/// A producer that accepts records only between `begin` and `commit` or `abort`. Thread-safe: the
/// calls below block and are serialized. After an error, repeat the call if `is_retriable`, call
/// `abort` and start again if `needs_abort`, and close the producer if `is_fatal`. The destructor
/// aborts a transaction that is still open.
class TransactionalProducer final : public Producer {
  public:
    /// Opens a transaction without contacting a broker. Fails with kBadRequest if one is
    /// unfinished.
    [[nodiscard]] Result<void> begin();
    /// Adds the consumer's positions in its assigned partitions to the transaction (KIP-447). Fails
    /// with kBadRequest unless the consumer has a group and its `commits_by_itself` is false.
    [[nodiscard]] Result<void> send_offsets(Consumer& consumer);
    /// Flushes all records, then commits them atomically. After an error with `is_retriable`, the
    /// transaction may or may not be committed: call `commit` again.
    [[nodiscard]] Result<void> commit();
    /// Discards the transaction's records and offsets. Call `Consumer::rewind` to read the input
    /// again. Fails with kBadRequest if no transaction is open or a commit is unresolved.
    Result<void> abort();

  private:
    friend class Client;
    explicit TransactionalProducer(sdk::ProducerCore* core) : Producer(core) {}
};

}  // namespace dlog
