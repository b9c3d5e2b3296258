#include "streaming/subscription.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <unordered_map>
#include <utility>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "duck/vectors.h"
#include "schema/sql_parts.h"
#include "streaming/live_refresh.h"
#include "types/json_fields.h"
#include "types/values.h"

namespace dlog::duck {
namespace {

/// Memory limits for the rows of one subscription, and of all subscriptions in this process.
constexpr std::int64_t kSubscriptionBytesMax = std::int64_t{64} << 20;
constexpr std::int64_t kAllSubscriptionsBytesMax = std::int64_t{192} << 20;
/// The approximate overhead of a map entry, excluding its strings.
constexpr std::int64_t kRowBytes = 128;
/// The number of records per refresh of an append-only subscription. Reduced if they are large.
constexpr std::int64_t kAddedMax = 16'384;

struct Change {
    std::string key;
    std::string value;
    bool is_deletion = false;
};

/// Holds the rows already sent that may still be replaced, and the changes not yet sent.
class MemoryStore final : public LiveStore {
  public:
    MemoryStore() = default;
    MemoryStore(const MemoryStore&) = delete;
    MemoryStore& operator=(const MemoryStore&) = delete;
    ~MemoryStore() override { all_bytes() -= bytes_; }

    /// Starts a refresh. Rows that are put from now on are tagged with its number.
    void begin(std::int64_t refresh, bool keeps_rows, bool tells) {
        refresh_ = refresh;
        keeps_rows_ = keeps_rows;
        tells_ = tells;
    }

    std::vector<RowImage> find(const std::vector<std::string>& keys) override {
        std::vector<RowImage> found;
        for (const std::string& key : keys)
            if (const auto row = rows_.find(key); row != rows_.end())
                found.push_back(
                    {.key = key, .value = row->second.value, .offset = row->second.number});
        return found;
    }

    void keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) override {
        std::vector<RowImage> gone;
        for (const auto& [key, row] : rows_)
            if (row.refresh != refresh_ && !std::ranges::binary_search(offsets, row.number) &&
                among(key))
                gone.push_back({.key = key, .value = row.value});
        remove(std::move(gone));
    }

    void put(std::vector<contract::NewRecord> records) override {
        for (contract::NewRecord& record : records) {
            if (keeps_rows_) {
                const auto [row, is_new] = rows_.try_emplace(*record.key);
                count(size_of(*record.key, *record.value) -
                      (is_new ? 0 : size_of(row->first, row->second.value)));
                row->second = {
                    .value = *record.value, .number = ++last_number_, .refresh = refresh_};
            }
            tell({.key = *std::move(record.key), .value = *std::move(record.value)});
        }
    }

    void remove(std::vector<RowImage> rows) override {
        for (RowImage& row : rows) {
            rows_.erase(row.key);
            count(-size_of(row.key, row.value));
            tell({.key = std::move(row.key), .value = std::move(row.value), .is_deletion = true});
        }
    }

    /// A subscription drops late records.
    void set_aside(std::vector<contract::NewRecord> /*rows*/) override {}

    /// Evicts the rows that were last changed in or before `refresh`.
    void forget_until(std::int64_t refresh) {
        std::erase_if(rows_, [&](const auto& entry) {
            if (entry.second.refresh <= refresh) count(-size_of(entry.first, entry.second.value));
            return entry.second.refresh <= refresh;
        });
    }

    [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
    Change take_change() {
        Change change = std::move(changes_.front());
        changes_.pop_front();
        count(-size_of(change.key, change.value));
        return change;
    }

  private:
    struct Row {
        std::string value;
        std::int64_t number = 0;
        std::int64_t refresh = 0;
    };

    static std::atomic<std::int64_t>& all_bytes() {
        static std::atomic<std::int64_t> bytes = 0;
        return bytes;
    }
    static std::int64_t size_of(const std::string& key, const std::string& value) {
        return kRowBytes + std::ssize(key) + std::ssize(value);
    }

    void tell(Change change) {
        if (!tells_) return;
        changes_.push_back(std::move(change));
        count(size_of(changes_.back().key, changes_.back().value));
    }

    void count(std::int64_t more) {
        bytes_ += more;
        const std::int64_t all = all_bytes() += more;
        if (more > 0 && (bytes_ > kSubscriptionBytesMax || all > kAllSubscriptionsBytesMax))
            raise(sqlstate::kProgramLimitExceeded,
                  "the rows of the subscription exceed its memory limit",
                  "EMIT CHANGES WITHIN INTERVAL '1' HOUR evicts old windows. A materialized view "
                  "has no size limit, and Kafka clients can consume it.");
    }

    std::unordered_map<std::string, Row> rows_;
    std::deque<Change> changes_;
    std::int64_t bytes_ = 0;
    std::int64_t last_number_ = 0;
    std::int64_t refresh_ = 0;
    bool keeps_rows_ = true;
    bool tells_ = true;
};

struct SubscribeCommand {
    live::Definition definition;
    bool has_snapshot = true;
};

duckdb::vector<duckdb::LogicalType> types_of(const LivePlan& plan) {
    auto types = plan.types;
    types.insert(types.end(), 2, duckdb::LogicalType::VARCHAR);
    return types;
}

class SubscriptionRows final : public contract::Rows {
  public:
    SubscriptionRows(DuckSession& outer, const SubscribeCommand& asked,
                     const duckdb::vector<duckdb::LogicalType>& types, DeepLists deep_lists)
        : session_(outer, outer.state().log),
          plan_(plan_live(session_, asked.definition)),
          types_(types),
          view_(types, deep_lists),
          reader_(session_.context()) {
        check_columns();
        refresh_once(asked.has_snapshot);
    }

    contract::Result<const contract::Chunk*> next() override {
        try {
            session_.check_interrupt();
            if (!store_.has_changes() && std::exchange(has_paused_, false)) refresh_once(true);
            if (store_.has_changes()) return &view_.show(session_.context(), take_changes());
            has_paused_ = true;
            return &no_rows_;
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    std::uint64_t affected() const override { return 0; }
    const contract::Pause* pause() const override { return &pace_.pause(); }

  private:
    void check_columns() const {
        if (types_of(plan_) != types_)
            raise(sqlstate::kObjectNotInPrerequisiteState,
                  "the columns of the subscription's query have changed");
    }

    /// Plans again if DDL commits between the check of the definitions and the cuts.
    void refresh_once(bool tells) {
        constexpr int kPlansMax = 10;
        for (int plans = 1;; ++plans) {
            try {
                return try_refresh(tells);
            } catch (const std::exception& thrown) {
                const contract::Error error = error_from(duckdb::ErrorData(thrown), {});
                if (plans == kPlansMax || !contract::is_outdated_definition(error)) throw;
                session_.log().forget_topics();
            }
        }
    }

    void try_refresh(bool tells) {
        const std::int64_t began_ms = steady_ms();
        if (session_.pinned().is_outdated()) {
            const bool only_added = plan_.only_adds();
            plan_ = plan_live(session_, live::Definition(plan_.definition));
            pace_ = {};
            check_columns();
            if (plan_.only_adds() != only_added)
                raise(sqlstate::kObjectNotInPrerequisiteState,
                      "the PRIMARY KEY of an input of the subscription has changed");
        }
        if (pace_.is_idle(session_)) return;
        const bool only_adds = plan_.only_adds();
        store_.begin(++refresh_count_, !only_adds && !plan_.definition.is_final, tells);
        const RefreshOptions options{.only_appends = only_adds,
                                     .records_max = added_max_,
                                     .skips_records = only_adds && !tells};
        try {
            Refreshed refreshed =
                refresh(session_, plan_, current_cuts(session_, plan_), progress_, store_, options);
            pace_.after(plan_, refreshed, steady_ms() - began_ms);
            progress_ = std::move(refreshed.progress);
        } catch (const std::exception& thrown) {
            // A table's history expired during the read. The next refresh reads a later state.
            const bool is_late = plan_.is_timed
                                     ? sqlstate_of(thrown) == sqlstate::kSerializationFailure
                                     : has_lost_race(thrown);
            if (is_late && !only_adds && refresh_count_ > 1) return;
            if (!only_adds || added_max_ == 1 ||
                sqlstate_of(thrown) != sqlstate::kProgramLimitExceeded)
                throw;
            while (store_.has_changes()) (void)store_.take_change();
            added_max_ /= 4;
            return refresh_once(tells);
        }
        if (!plan_.definition.within.empty() && !plan_.definition.is_final) forget_closed_windows();
    }

    /// Evicts closed windows. A window that a refresh changed ends at most one window size after
    /// the newest record.
    void forget_closed_windows() {
        std::int64_t newest = live::kNoTime;
        for (const auto& [name, partitions] : progress_.times)
            for (const live::TimeIndex& partition : partitions)
                newest = std::max(newest, partition.last().newest);
        if (forgettable_ && forgettable_->second <= progress_.closed)
            store_.forget_until(std::exchange(forgettable_, std::nullopt)->first);
        if (!forgettable_) forgettable_.emplace(refresh_count_, newest + plan_.window->size_us);
    }

    duckdb::unique_ptr<duckdb::DataChunk> take_changes() {
        auto rows = duckdb::make_uniq<duckdb::DataChunk>();
        rows->Initialize(duckdb::Allocator::DefaultAllocator(), types_);
        std::vector<JsonFields::Target> columns;
        for (std::size_t i = 0; i < plan_.names.size(); ++i)
            columns.push_back({plan_.names[i], types_[i], &rows->data[i]});
        duckdb::idx_t row = 0;
        for (; row < STANDARD_VECTOR_SIZE && store_.has_changes(); ++row) {
            const Change change = store_.take_change();
            reader_.read(change.value, columns, row, nullptr);
            set_text(rows->data[columns.size()], row, change.is_deletion ? "delete" : "upsert");
            set_text(rows->data[columns.size() + 1], row, change.key);
        }
        rows->SetCardinality(row);
        return rows;
    }

    LiveSession session_;
    LivePlan plan_;
    const duckdb::vector<duckdb::LogicalType> types_;
    ChunkView view_;
    JsonFields reader_;
    MemoryStore store_;
    live::Progress progress_;
    std::int64_t refresh_count_ = 0;
    std::int64_t added_max_ = kAddedMax;
    /// A refresh number and a time. Rows last changed up to that refresh can be evicted once all
    /// windows up to that time have closed.
    std::optional<std::pair<std::int64_t, std::int64_t>> forgettable_;
    Pace pace_;
    bool has_paused_ = false;
    const contract::Chunk no_rows_;
};

class Subscription final : public contract::Statement {
  public:
    Subscription(DuckSession& session, SubscribeCommand asked)
        : session_(session),
          asked_(std::move(asked)),
          deep_lists_(session.state().client != nullptr ? DeepLists::kArrays : DeepLists::kJson) {
        LiveSession describing(session, session.state().log);
        LivePlan plan = plan_live(describing, asked_.definition);
        types_ = types_of(plan);
        plan.names.insert(plan.names.end(), {"_change", "_row"});
        for (std::size_t i = 0; i < types_.size(); ++i)
            columns_.push_back(column_of(plan.names[i], types_[i], deep_lists_));
    }

    /// The SELECT tag allows the statement in a cursor.
    std::string_view tag() const override { return "SELECT"; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return columns_; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        return guarded(session_, [&] {
            return std::make_unique<SubscriptionRows>(session_, asked_, types_, deep_lists_);
        });
    }

  private:
    DuckSession& session_;
    const SubscribeCommand asked_;
    const DeepLists deep_lists_;
    duckdb::vector<duckdb::LogicalType> types_;
    std::vector<contract::Column> columns_;
};

void read_options(SqlReader& reader, SubscribeCommand& asked) {
    SqlReader ahead = reader;
    const auto text = ahead.take({"with"}) ? schema::take_bracketed(ahead) : std::nullopt;
    if (!text) return;
    live::NamedValues given = value_or_raise(live::parse_named_values(*text));
    live::Options& options = asked.definition.options;
    options = value_or_raise(live::take_options(given, options));
    if (options.skips_errors)
        reject("a subscription cannot skip records, because it has no table to list them in",
               "Use TRY or TRY_CAST in the query, or subscribe to a materialized view.");
    const auto snapshot = given.extract("snapshot");
    const std::string value = snapshot ? lower_ascii(snapshot.mapped()) : "true";
    if (!given.empty() || !options.key.empty() || (value != "true" && value != "false"))
        raise(sqlstate::kSyntaxError,
              "the options of SUBSCRIBE are snapshot = false and idle_timeout");
    if (snapshot) asked.has_snapshot = value == "true";
    reader = ahead;
}

SubscribeCommand read_subscription(SqlReader reader) {
    SubscribeCommand asked{.definition = {.query = ""}};
    reader.take({"to"});
    read_options(reader, asked);
    // `stream_sql` and the HTTP endpoint prepend SUBSCRIBE, so the keyword may appear twice.
    if (reader.take({"subscribe"})) read_options(reader, asked);
    std::string query(ddl::rest_of(reader));
    // As in Materialize, the options may follow a name or a parenthesized query.
    SqlReader ahead = reader;
    const auto bracketed = schema::take_bracketed(ahead);
    const auto table =
        bracketed || ahead.peek().is("select") ? std::nullopt : schema::take_relation(ahead);
    if (bracketed || table) read_options(ahead, asked);
    if ((bracketed || table) && ddl::rest_of(ahead).empty())
        query = table ? "SELECT * FROM " + ddl::quoted(*table) : std::string(*bracketed);
    const live::Options options = asked.definition.options;
    asked.definition = value_or_raise(live::read_definition(query));
    asked.definition.options = options;
    if (!asked.definition.target.empty())
        reject("SUBSCRIBE cannot have INTO", "CREATE CONTINUOUS QUERY writes to a topic.");
    return asked;
}

}  // namespace

std::string hint_for_streams(std::string_view text) {
    for (SqlReader reader(text); !reader.is_at_end(); reader.skip()) {
        if (reader.take({"create", "stream"}))
            return "CREATE TABLE without a PRIMARY KEY creates a stream, and CREATE CONTINUOUS "
                   "QUERY fills one from other streams.";
        if (reader.take({"window", "tumbling"}) || reader.take({"window", "hopping"}) ||
            reader.take({"descriptor"}))
            return "Put the window in GROUP BY: TUMBLE(time, INTERVAL '1' MINUTE), HOP(time, "
                   "slide, size) or SESSION(time, gap).";
        if (reader.take({"emit", "changes"}) || reader.take({"emit", "final"}))
            return "Put SUBSCRIBE before the query to follow its changes.";
    }
    return {};
}

std::unique_ptr<contract::Statement> prepare_subscription(DuckSession& session,
                                                          const std::string& text) {
    SqlReader reader(text);
    if (!reader.take({"subscribe"})) return nullptr;
    session.expect_no_failure();
    try {
        return std::make_unique<Subscription>(session, read_subscription(reader));
    } catch (const std::exception& thrown) {
        // Drop the error position, which refers to SQL that the client has not seen.
        raise(error_from(duckdb::ErrorData(thrown), {}));
    }
}

}  // namespace dlog::duck
