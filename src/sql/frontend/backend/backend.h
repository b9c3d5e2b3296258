/// The server side of a PostgreSQL session: reads client messages, executes them in the engine and
/// writes responses (PostgreSQL documentation, chapter 55.2).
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
#include "contract/engine.h"
#include "contract/log.h"
#include "contract/transaction_command.h"
#include "wire/frames.h"
#include "wire/messages.h"
#include "wire/output.h"

namespace dlog::backend {

/// Used by one thread at a time, on which the engine may block. Does no socket I/O: rows that do
/// not fit in the output stay in the engine until the client has consumed the earlier output.
class Backend {
  public:
    using Done = contract::Result<void>;

    /// `log` tells which schemas exist, for the fields of errors. It must outlive this object.
    explicit Backend(contract::Log* log = nullptr) : log_(log) {}
    Backend(const Backend&) = delete;
    Backend& operator=(const Backend&) = delete;

    /// Applies the client's startup parameters and writes the startup response.
    [[nodiscard]] wire::Next greet(contract::Session& session, const wire::PostgresClient& client,
                                   wire::Output& output);

    /// See `Conversation::save`. The last response must have ended with ReadyForQuery.
    [[nodiscard]] Buffer save(contract::Session& session);
    /// Follows `greet`. Returns false unless `state` is a result of `save`.
    [[nodiscard]] bool restore(contract::Session& session, ByteView state);

    /// The approximate output limit of one `advance` call.
    static constexpr std::size_t kOutputBytesMax = 256 << 10;
    /// Limits on the number of prepared statements and portals, and on their size with parameters.
    static constexpr std::size_t kStatementsMax = 10'000;
    static constexpr std::size_t kHeldBytesMax = std::size_t{64} << 20;

    /// Consumes messages from the front of `input` and writes responses to `output`. Requests more
    /// input when the next message is incomplete.
    [[nodiscard]] wire::Next advance(contract::Session& session, ByteView& input,
                                     wire::Output& output);
    /// If the last `advance` ran out of rows of a streaming result, returns how long to wait before
    /// the next call.
    [[nodiscard]] std::optional<contract::Pause> take_pause() { return std::exchange(pause_, {}); }
    /// Prevents `advance` from starting further work. Thread-safe.
    void stop() { is_stopped_ = true; }
    /// Records whether an interrupt is a timeout, so the client gets the right error. Thread-safe.
    void set_timed_out(bool has_timed_out) { has_timed_out_ = has_timed_out; }
    [[nodiscard]] std::vector<std::string> take_denials() { return std::exchange(denials_, {}); }
    /// Releases all engine resources. Must be the last call.
    void close(contract::Session& session);

    /// The time after which the node is to interrupt the next `advance`; zero means never. For a
    /// statement that is sending rows, it is the rest of its `statement_timeout`.
    [[nodiscard]] Duration next_time_limit();
    /// The setting that limits the wait for the client's next statement; zero means none.
    [[nodiscard]] Duration idle_timeout(bool is_in_transaction) {
        return client_.idle_timeout(is_in_transaction);
    }

  private:
    /// The rest of `statement_timeout`, if it applies to a statement that is streaming rows.
    [[nodiscard]] std::optional<Duration> streaming_time_left();
    /// Whether the node must restart its `statement_timeout` timer before another statement begins.
    [[nodiscard]] bool needs_new_time_limit(const wire::Output& output);
    /// Applies changed settings to the engine and to response formatting.
    [[nodiscard]] Done follow_settings();

    /// A prepared statement and its metadata.
    struct Prepared {
        std::string text;
        /// Null for an empty query and for COPY FROM STDIN.
        std::shared_ptr<contract::Statement> statement;
        bool is_local = false;  ///< It runs without the engine.
        std::vector<std::int32_t> parameters;
        std::optional<CopyCommand> copy;
        /// Set if this statement is a FETCH or MOVE. `statement` is then the cursor's query.
        std::optional<Fetch> fetch;
        bool has_binary_rows = false;  ///< It fetches from a BINARY cursor.
        std::string command;           ///< the PREPARE that created it; empty for a Parse message
        std::int64_t made_us = 0;      ///< creation time, since the Unix epoch
        std::vector<std::int32_t> declared_types;
        /// Set in a restored session until `find_statement` has prepared the statement again.
        std::optional<std::string> saved_description;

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
        std::shared_ptr<ResultRows> rows;  ///< The result rows; null until the portal is executed.
        std::uint64_t left = UINT64_MAX;
        std::uint64_t sent = 0;
        bool is_done = false;
        CursorOptions cursor;
        bool has_outlived = false;  ///< The cursor has outlived the transaction that declared it.
        /// For FETCH: the cursor to read from, and the scan direction.
        std::shared_ptr<Portal> source;
        bool is_backward = false;
    };
    using PortalPtr = std::shared_ptr<Portal>;
    struct Savepoint {
        std::string name;
        bool is_read_only = false;
        std::shared_ptr<const wire::Settings::Changes> settings = nullptr;
        std::vector<std::string> portals = {};  ///< sorted names of the portals that were open
        std::size_t bytes = 0;                  ///< size of this and all enclosing savepoints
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
    /// Fails if the portal name is in use or a session limit would be exceeded.
    [[nodiscard]] Done check_new_portal(std::string_view name, std::size_t value_bytes) const;
    /// Fails with 25P02 if the transaction is aborted.
    [[nodiscard]] Done expect_no_failure() const;

    // In implicit_transactions.cc.
    /// Returns whether another Execute may follow in `input` before the next Sync.
    [[nodiscard]] static bool may_execute_more(ByteView input);
    [[nodiscard]] Done begin_implicitly(Turn& turn, const Prepared& prepared);
    [[nodiscard]] Done commit_implicitly(Turn& turn);
    /// Runs an internal statement without sending any response to the client.
    [[nodiscard]] Done run_quietly(Turn& turn, std::string_view text);
    void end_transaction(bool is_committed);

    // In transaction_statements.cc.
    /// Returns null unless `text` is a transaction control statement.
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> transaction_statement(
        std::string_view text);
    /// Returns whether the client opened the current transaction explicitly.
    [[nodiscard]] bool is_in_block() const;
    [[nodiscard]] Done begin(const contract::TransactionModes& modes);
    [[nodiscard]] Done set_modes(const contract::TransactionModes& modes);
    /// Handle `transaction_isolation` and similar settings. No value means the session default.
    [[nodiscard]] static bool is_mode(std::string_view setting);
    [[nodiscard]] Done set_mode(std::string_view setting, const std::optional<std::string>& value);
    /// Runs COMMIT or ROLLBACK, and returns the resulting command tag.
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

    // In setting_statements.cc. These return null for statements that the engine handles.
    [[nodiscard]] std::shared_ptr<contract::Statement> set_statement(std::string_view text);
    [[nodiscard]] std::shared_ptr<contract::Statement> show_statement(std::string_view text);
    [[nodiscard]] std::shared_ptr<contract::Statement> discard_statement(std::string_view text);
    [[nodiscard]] Done reset_settings();
    [[nodiscard]] Done drop_temporary();

    // In suspension.cc.
    [[nodiscard]] contract::Result<PreparedPtr> find_statement(Turn& turn, std::string_view name);

    // In statements.cc: classifying and preparing statement text.
    /// The parameters have the type OIDs `types`, or those that the PREPARE `command` declares.
    [[nodiscard]] contract::Result<PreparedPtr> prepare(Turn& turn, std::string_view text,
                                                        std::span<const std::int32_t> types,
                                                        std::string_view command = {});
    [[nodiscard]] Done prepare_copy(Turn& turn, Prepared& prepared,
                                    std::span<const std::string> types);
    [[nodiscard]] contract::Result<bool> prepare_locally(Turn& turn, Prepared& prepared);
    [[nodiscard]] std::shared_ptr<contract::Statement> forget_statement(std::string_view text);
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> prepare_statement(
        Turn& turn, std::string_view text);
    [[nodiscard]] contract::Result<std::shared_ptr<contract::Statement>> execute_statement(
        Turn& turn, std::string_view text);
    /// Fails if the statement name is in use or a session limit would be exceeded.
    [[nodiscard]] Done check_new_statement(std::string_view name, std::size_t text_bytes) const;

    contract::Log* const log_;
    SessionClient client_{[this](bool wants_cursors) { return list_held(wants_cursors); }};
    NodeStatements node_{client_};
    /// The value of `default_transaction_read_only` last passed to the engine.
    bool is_read_only_by_default_ = false;
    bool may_have_temporary_ = false;
    /// Never cleared, because a prepared SET can run again.
    bool may_have_as_of_ = false;
    /// A statement may have changed something that only the engine knows, so `save` is impossible.
    bool has_engine_settings_ = false;
    /// The session of the current `advance` call.
    contract::Session* session_ = nullptr;
    std::map<std::string, PreparedPtr, std::less<>> statements_;
    std::map<std::string, PortalPtr, std::less<>> portals_;
    /// The result that the engine is streaming. The stream ends when the next statement starts.
    std::weak_ptr<ResultRows> live_;

    /// The portal that is currently sending rows. It may send at most `left_` more rows.
    PortalPtr running_;
    std::uint64_t left_ = 0;
    std::optional<contract::Pause> pause_;
    std::unique_ptr<CopyWriter> copy_in_;
    wire::Output copy_scratch_;

    /// The text of the current simple query.
    std::string query_;
    std::deque<std::string_view> query_statements_;
    bool is_in_query_ = false;
    /// More statements may follow the current one before ReadyForQuery.
    bool has_more_statements_ = false;
    /// The open transaction is implicit: the client did not send BEGIN.
    bool is_implicit_ = false;
    std::vector<Savepoint> savepoints_;

    Instant statement_began_;
    Instant advance_began_;
    /// The last result of `next_time_limit`.
    Duration time_limit_;

    /// After an error, all messages up to the next Sync are skipped.
    bool is_skipping_ = false;
    bool has_ended_ = false;
    std::atomic<bool> is_stopped_ = false;
    std::vector<std::string> denials_;
    std::atomic<bool> has_timed_out_ = false;
};

}  // namespace dlog::backend
