/// The server's side of a session: takes the client's messages, has the engine do what they say,
/// and answers (PostgreSQL's documentation, chapter 55.2).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backend/copy_writer.h"
#include "backend/cursor_command.h"
#include "backend/node_statements.h"
#include "backend/result_rows.h"
#include "backend/session_client.h"
#include "base/sql_lexer.h"
#include "contract/engine.h"
#include "contract/transaction_command.h"
#include "wire/frames.h"
#include "wire/messages.h"
#include "wire/output.h"

namespace dlog::backend {

/// For one thread at a time, one where the engine may wait. Knows no connection: what does not fit
/// into the output waits in the engine until the client has taken what came before.
class Backend {
  public:
    using Done = contract::Result<void>;

    Backend() = default;
    Backend(const Backend&) = delete;
    Backend& operator=(const Backend&) = delete;

    /// Has the session do what the client's first message asks for, and greets the client.
    [[nodiscard]] wire::Next greet(contract::Session& session, const wire::PostgresClient& client,
                                   wire::Output& output);

    /// About so much is said at once.
    static constexpr std::size_t kOutputBytesMost = 256 << 10;
    /// The most prepared statements, and portals, with their parameters.
    static constexpr std::size_t kStatementsMax = 10'000;
    static constexpr std::size_t kHeldBytesMax = std::size_t{64} << 20;

    /// Takes messages off the front of `input`, and puts the answers into `output`. Asks for more
    /// input when the next message is not there as a whole.
    [[nodiscard]] wire::Next advance(contract::Session& session, ByteView& input,
                                     wire::Output& output);
    /// The wait before the next `advance`, if the last one has ended for lack of rows.
    [[nodiscard]] std::optional<contract::Pause> take_pause() { return std::exchange(pause_, {}); }
    /// Any thread: `advance` begins nothing more.
    void stop() { is_stopped_ = true; }
    /// Any thread: whether the statement is interrupted because it has taken too long, so that its
    /// client is told.
    void set_timed_out(bool has_timed_out) { has_timed_out_ = has_timed_out; }
    /// Lets go of all that is the engine's; last.
    void close(contract::Session& session);

    /// The time after which the node is to interrupt the next `advance`; zero means never. For a
    /// statement that is sending rows, it is the rest of its `statement_timeout`.
    [[nodiscard]] Duration next_time_limit();

  private:
    /// The rest of `statement_timeout`, if it applies to a statement that is streaming rows.
    [[nodiscard]] std::optional<Duration> streaming_time_left();
    /// Whether the node has to restart its timer before another statement begins.
    [[nodiscard]] bool needs_new_time_limit(const wire::Output& output);
    /// Lets the engine and the answers follow the settings, if these have changed.
    [[nodiscard]] Done follow_settings();

    /// A statement with what is known of it before it runs.
    struct Prepared {
        std::string text;
        /// Null when there is nothing to run, or the client is to send rows.
        std::shared_ptr<contract::Statement> statement;
        bool is_local = false;  ///< The engine does not know of it.
        std::vector<std::int32_t> parameters;
        std::optional<CopyCommand> copy;
        /// With it, `statement` is the cursor's query.
        std::optional<Fetch> fetch;
        bool has_binary_rows = false;  ///< It fetches from a BINARY cursor.
        bool is_from_sql = false;      ///< PREPARE has made it.
        std::int64_t made_us = 0;      ///< since 1970-01-01

        /// Returns the columns of its DataRow messages.
        [[nodiscard]] std::span<const contract::Column> columns() const {
            if (statement == nullptr || copy || (fetch && fetch->is_move)) return {};
            return statement->columns();
        }
    };
    using PreparedPtr = std::shared_ptr<const Prepared>;
    struct Portal {
        PreparedPtr prepared;
        std::vector<std::optional<std::string>> values;
        std::vector<bool> formats;
        std::shared_ptr<ResultRows> rows;  ///< Null until it runs.
        std::uint64_t left = UINT64_MAX;
        std::uint64_t sent = 0;
        bool is_done = false;
        CursorOptions cursor;
        bool has_outlived = false;  ///< the transaction in which it was declared
        /// For FETCH: the cursor whose rows it reads, and their direction.
        std::shared_ptr<Portal> source;
        bool is_backward = false;
    };
    using PortalPtr = std::shared_ptr<Portal>;
    struct Savepoint {
        std::string name;
        std::shared_ptr<const wire::Settings::Changes> settings = nullptr;
        std::vector<std::string> portals = {};  ///< the names of those that were open, in order
        std::size_t bytes = 0;                  ///< of this one and of those around it
    };

    /// The state that one call of `advance` works with.
    struct Turn {
        contract::Session& session;
        wire::Output& output;
    };
    void step(Turn& turn, const wire::Message& message);
    [[nodiscard]] Done handle(Turn& turn, const wire::Message& message);
    [[nodiscard]] Done handle_parse(Turn& turn, ByteView body);
    [[nodiscard]] Done handle_bind(Turn& turn, ByteView body);
    [[nodiscard]] Done handle_describe(Turn& turn, ByteView body);
    [[nodiscard]] Done handle_execute(Turn& turn, ByteView body);
    [[nodiscard]] Done handle_close(Turn& turn, ByteView body);
    [[nodiscard]] Done handle_query(ByteView body);
    [[nodiscard]] Done handle_copy(Turn& turn, const wire::Message& message);
    void sync(Turn& turn);
    void fail(Turn& turn, contract::Error error);
    void end_because(Turn& turn, contract::Error error);

    // Begins the next statement of a simple query.
    [[nodiscard]] Done begin_next_statement(Turn& turn);

    [[nodiscard]] Done start(Turn& turn, PortalPtr portal, std::uint32_t row_count_max);
    [[nodiscard]] Done open_rows(Turn& turn, Portal& portal);
    [[nodiscard]] Done run_query(Portal& portal);
    [[nodiscard]] Done send_rows(Turn& turn);
    [[nodiscard]] Done send_row(wire::Output& output, const Portal& portal);
    void complete(Turn& turn, Portal& portal);
    void detach_rows();
    [[nodiscard]] std::size_t held_bytes() const;
    [[nodiscard]] std::vector<contract::HeldStatement> list_held(bool wants_cursors) const;
    /// Whether a portal may be kept by this name.
    [[nodiscard]] Done check_new_portal(std::string_view name, std::size_t value_bytes) const;
    /// Fails with 25P02 if only ROLLBACK helps.
    [[nodiscard]] Done expect_no_failure() const;

    // In implicit_transactions.cc.
    /// Whether the messages behind an Execute may have another one before their Sync.
    [[nodiscard]] static bool may_execute_more(ByteView input);
    [[nodiscard]] Done begin_implicitly(Turn& turn, const Prepared& prepared);
    [[nodiscard]] Done commit_implicitly(Turn& turn);
    /// Runs a statement that the client has not sent, and of which it is told nothing.
    [[nodiscard]] Done run_quietly(Turn& turn, std::string_view text);
    void end_transaction(bool is_committed);

    // In transaction_statements.cc.
    /// Returns null for a statement that neither begins, ends nor steers a transaction.
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> transaction_statement(
        std::string_view text);
    /// Whether the client has begun the open transaction.
    [[nodiscard]] bool is_in_block() const;
    [[nodiscard]] Done begin(const contract::TransactionModes& modes);
    [[nodiscard]] Done set_modes(const contract::TransactionModes& modes);
    /// For `transaction_isolation` and its like. Without a value it gets the session's default.
    [[nodiscard]] static bool is_mode(std::string_view setting);
    [[nodiscard]] Done set_mode(std::string_view setting, const std::optional<std::string>& value);
    /// COMMIT or ROLLBACK. Returns which of them it was.
    [[nodiscard]] contract::Result<std::string_view> finish(
        const contract::TransactionCommand& command);
    [[nodiscard]] Done use_savepoint(const contract::TransactionCommand& command);
    [[nodiscard]] contract::Result<Savepoint> new_savepoint(const std::string& name);

    // In cursors.cc.
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> declare_statement(
        Turn& turn, std::string_view text);
    [[nodiscard]] Done open_cursor(const std::string& name, PortalPtr cursor);
    [[nodiscard]] contract::Result<PortalPtr> find_cursor(const std::string& name) const;
    [[nodiscard]] Done prepare_fetch(Prepared& prepared) const;
    [[nodiscard]] Done open_fetch(Portal& portal);

    // In setting_statements.cc. They return null for a statement of the engine's.
    [[nodiscard]] std::shared_ptr<contract::Statement> set_statement(std::string_view text);
    [[nodiscard]] std::shared_ptr<contract::Statement> show_statement(std::string_view text);
    [[nodiscard]] std::shared_ptr<contract::Statement> discard_statement(std::string_view text);
    [[nodiscard]] Done drop_temporary();

    // In statements.cc: what a text is to the session.
    [[nodiscard]] contract::Result<PreparedPtr> prepare(Turn& turn, std::string_view text,
                                                      std::span<const std::int32_t> types);
    [[nodiscard]] Done prepare_copy(Turn& turn, Prepared& prepared,
                                    std::span<const std::int32_t> types);
    [[nodiscard]] contract::Result<bool> prepare_locally(Turn& turn, Prepared& prepared);
    [[nodiscard]] std::shared_ptr<contract::Statement> forget_statement(std::string_view text);
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> prepare_statement(
        Turn& turn, std::string_view text);
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> execute_statement(
        Turn& turn, std::string_view text);
    /// Whether a statement may be kept by this name.
    [[nodiscard]] Done check_new_statement(std::string_view name, std::size_t text_bytes) const;

    SessionClient client_{[this](bool wants_cursors) { return list_held(wants_cursors); }};
    NodeStatements node_{client_};
    /// `default_transaction_read_only`, as the engine was told it.
    bool is_read_only_by_default_ = false;
    bool may_have_temporary_ = false;
    /// The session in the running call of `advance`.
    contract::Session* session_ = nullptr;
    std::map<std::string, PreparedPtr, std::less<>> statements_;
    std::map<std::string, PortalPtr, std::less<>> portals_;
    /// The rows that the engine reads for; they do not outlive the next statement.
    std::weak_ptr<ResultRows> live_;

    /// Sends its rows, at most `left_`.
    PortalPtr running_;
    std::uint64_t left_ = 0;
    std::optional<contract::Pause> pause_;
    std::unique_ptr<CopyWriter> copy_in_;
    wire::Output copy_scratch_;

    /// The text of the simple query that is being answered.
    std::string query_;
    std::deque<std::string_view> query_statements_;
    bool is_in_query_ = false;
    /// Other statements may follow the present one before the client is told that all are done.
    bool has_more_statements_ = false;
    /// The open transaction is none that the client has begun.
    bool is_implicit_ = false;
    std::vector<Savepoint> savepoints_;

    Instant statement_began_;
    Instant advance_began_;
    /// The last result of `next_time_limit`.
    Duration time_limit_;

    /// After an error all messages up to the next Sync are left out.
    bool is_skipping_ = false;
    bool has_ended_ = false;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<bool> has_timed_out_ = false;
};

}  // namespace dlog::backend
