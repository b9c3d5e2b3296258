/// Runs SQL over a broker connection, which switches to the PostgreSQL protocol after the usual
/// Kafka authentication.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/sql_messages.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::client {

/// Belongs to one core. Runs one query at a time, which may have several statements: call `ask`,
/// then `next` until it returns SqlReady. Meanwhile only `cancel`, `close` and the `copy_`
/// functions may be called.
class SqlSession {
  public:
    /// Opens a new connection to `broker`, or else to any. Fails with kUnsupported if that broker
    /// has no SQL. The broker cancels statements after `statement_timeout`, unless that is zero. If
    /// it fails to, the session closes with kTimedOut shortly afterwards. An empty `database`
    /// is the default one. Fails with kRefused if the database does not exist.
    [[nodiscard]] static port::Task<Result<std::unique_ptr<SqlSession>>> open(
        Cluster* cluster, Instant deadline, Duration statement_timeout = {},
        std::optional<port::Endpoint> broker = {}, std::string database = {});
    SqlSession(Cluster& cluster, port::ConnectionPtr connection, port::Endpoint broker)
        : cluster_(cluster), connection_(std::move(connection)), broker_(std::move(broker)) {}
    SqlSession(const SqlSession&) = delete;
    SqlSession& operator=(const SqlSession&) = delete;

    [[nodiscard]] port::Task<Result<void>> ask(std::string text);
    /// One statement with values for $1, $2 and so on.
    [[nodiscard]] port::Task<Result<void>> ask(std::string text,
                                               std::vector<std::optional<std::string>> values);
    /// Creates a named prepared statement for `execute_prepared`. The response has no rows.
    [[nodiscard]] port::Task<Result<void>> prepare(std::string name, std::string text);
    [[nodiscard]] port::Task<Result<void>> execute_prepared(
        std::string name, std::vector<std::optional<std::string>> values);
    /// Returns the next message of the response. A row's views are valid until the next call. An
    /// error means that the connection is lost; a failed statement is an SqlFailure message.
    [[nodiscard]] port::Task<Result<SqlMessage>> next();
    /// Whether bytes have arrived that `next` has not returned yet.
    [[nodiscard]] bool has_input() const { return handled_ < filled_; }
    /// The replies to SqlCopyWanted: any number of data chunks, then done or fail.
    [[nodiscard]] port::Task<Result<void>> copy_data(std::string_view bytes);
    [[nodiscard]] port::Task<Result<void>> copy_done();
    [[nodiscard]] port::Task<Result<void>> copy_fail(std::string_view reason);
    /// Cancels the running statement, which then fails with SQLSTATE 57014.
    [[nodiscard]] port::Task<Result<void>> cancel(Instant deadline);
    /// Sets the read timeout: the session closes with kTimedOut if the broker sends nothing for
    /// this long during a response. Zero means no limit.
    void set_read_timeout(Duration patience) { patience_ = patience; }
    void close() { connection_->close(); }
    [[nodiscard]] const port::Endpoint& broker() const { return broker_; }
    /// Returns the transaction status from the last SqlReady.
    [[nodiscard]] bool is_in_transaction() const { return is_in_transaction_; }

  private:
    void renew_deadline();
    port::Task<Result<void>> send(Buffer bytes);
    port::Task<Result<ByteView>> read_message();
    /// Updates the session's state from `message`. Returns false for a row with the wrong number of
    /// values.
    [[nodiscard]] bool follow(const SqlMessage& message);
    [[nodiscard]] Error broken(port::NetError error) const;

    Cluster& cluster_;
    const port::ConnectionPtr connection_;
    const port::Endpoint broker_;
    std::string cancel_key_;
    /// The column count of the current result, if the broker has described it.
    std::optional<std::size_t> column_count_;
    /// The deadline of the current read, and the timeout for later ones (zero: no limit).
    Instant deadline_ = kNever;
    Duration patience_;
    bool is_open_ = false;
    bool is_in_transaction_ = false;
    std::vector<std::uint8_t> input_;
    std::size_t handled_ = 0;  ///< bytes of `input_`
    std::size_t filled_ = 0;
};

}  // namespace dlog::client
