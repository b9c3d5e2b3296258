/// Runs SQL over a connection to a broker. After the usual sign-in, the connection switches to
/// PostgreSQL's protocol.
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

/// Belongs to one core. Handles one statement, or one text of several, at a time: call `ask`, then
/// `next` until it returns SqlReady. Meanwhile only `cancel` and `close` may be called, and the
/// functions that answer SqlCopyWanted.
class SqlSession {
  public:
    /// Opens a new connection to any broker. kUnsupported if that broker has no SQL. The broker
    /// ends statements that take longer than `statement_timeout`, unless that is zero. If it does
    /// not, the session ends with kTimedOut a moment later.
    [[nodiscard]] static port::Task<Result<std::unique_ptr<SqlSession>>> open(
        Cluster* cluster, Instant deadline, Duration statement_timeout = {});
    SqlSession(Cluster& cluster, port::ConnectionPtr connection, port::Endpoint broker)
        : cluster_(cluster), connection_(std::move(connection)), broker_(std::move(broker)) {}
    SqlSession(const SqlSession&) = delete;
    SqlSession& operator=(const SqlSession&) = delete;

    [[nodiscard]] port::Task<Result<void>> ask(std::string text);
    /// One statement with values for $1, $2 and so on.
    [[nodiscard]] port::Task<Result<void>> ask(std::string text,
                                               std::vector<std::optional<std::string>> values);
    /// Gives a statement a name for `ask_prepared`. The answer has no rows.
    [[nodiscard]] port::Task<Result<void>> prepare(std::string name, std::string text);
    [[nodiscard]] port::Task<Result<void>> ask_prepared(
        std::string name, std::vector<std::optional<std::string>> values);
    /// Returns the next part of the answer. The views of a row are valid until the next call. An
    /// error means that the connection is lost; a statement's failure is a message.
    [[nodiscard]] port::Task<Result<SqlMessage>> next();
    /// Whether bytes have arrived that `next` has not returned yet.
    [[nodiscard]] bool has_input() const { return handled_ < filled_; }
    /// These answer SqlCopyWanted: any number of pieces, then the end or a failure.
    [[nodiscard]] port::Task<Result<void>> copy_data(std::string_view bytes);
    [[nodiscard]] port::Task<Result<void>> copy_done();
    [[nodiscard]] port::Task<Result<void>> copy_fail(std::string_view reason);
    /// Asks the broker to end the running statement, which then fails with 57014.
    [[nodiscard]] port::Task<Result<void>> cancel(Instant deadline);
    /// From now on the session ends with kTimedOut if the broker is silent for so long while an
    /// answer is awaited. Zero is for as long as it likes.
    void set_patience(Duration patience) { patience_ = patience; }
    void close() { connection_->close(); }
    [[nodiscard]] const port::Endpoint& broker() const { return broker_; }
    /// As the last SqlReady has said.
    [[nodiscard]] bool is_in_transaction() const { return is_in_transaction_; }

  private:
    void renew_deadline();
    port::Task<Result<void>> send(Buffer bytes);
    port::Task<Result<ByteView>> read_message();
    /// Returns false for a row that does not have one value for each column.
    [[nodiscard]] bool follow(const SqlMessage& message);
    [[nodiscard]] Error broken(port::NetError error) const;

    Cluster& cluster_;
    const port::ConnectionPtr connection_;
    const port::Endpoint broker_;
    std::string cancel_key_;
    /// Of the rows that come, if the broker has told it.
    std::optional<std::size_t> column_count_;
    /// When the broker has to have answered, and how long it may take from now on: zero for as long
    /// as it likes.
    Instant deadline_ = kNever;
    Duration patience_;
    bool is_open_ = false;
    bool is_in_transaction_ = false;
    std::vector<std::uint8_t> input_;
    std::size_t handled_ = 0;  ///< bytes of `input_`
    std::size_t filled_ = 0;
};

}  // namespace dlog::client
