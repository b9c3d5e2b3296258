#include "streaming/subscriptions/subscription.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_fields.h"
#include "duck/types/values.h"
#include "duck/vectors.h"
#include "streaming/live_refresh.h"
#include "streaming/subscriptions/memory_store.h"
#include "streaming/subscriptions/resumption.h"

namespace dlog::duck {
namespace {

/// The number of records per refresh of an append-only subscription. Reduced if they are large.
constexpr std::int64_t kAddedMax = 16'384;
/// A subscription without changes repeats its progress row after this time. The SDKs count on one
/// within 5 seconds, which leaves room for `kPauseIdleMs`.
constexpr std::int64_t kHeartbeatMs = 2000;

duckdb::vector<duckdb::LogicalType> types_of(const LivePlan& plan) {
    auto types = plan.types;
    types.insert(types.end(), 2, duckdb::LogicalType::VARCHAR);
    return types;
}

class SubscriptionRows final : public contract::Rows {
  public:
    SubscriptionRows(DuckSession& outer, const parser::Subscribe& asked,
                     const std::vector<std::string>& names,
                     const duckdb::vector<duckdb::LogicalType>& types, DeepLists deep_lists)
        : session_(outer, outer.state().log),
          plan_(plan_live(session_, asked.definition)),
          names_(names),
          types_(types),
          view_(types, deep_lists),
          reader_(session_.context()),
          has_progress_(asked.has_progress),
          store_(has_progress_ ? [this](std::string_view key) { return window_end_in(key); }
                               : MemoryStore::WindowEnd()) {
        check_columns();
        if (asked.resume) {
            token_ = read_token(plan_, *asked.resume);
            must_rebuild_ = true;
        }
        refresh_once(asked.has_snapshot || asked.resume);
        is_progress_due_ = has_progress_;
    }

    contract::Result<const contract::Chunk*> next() override {
        try {
            session_.check_interrupt();
            if (std::exchange(has_paused_, false)) {
                if (steady_ms() >= rest_until_ms_) refresh_once(true);
                is_progress_due_ = has_progress_ && (store_.has_changes() ||
                                                     steady_ms() >= progress_at_ms_ + kHeartbeatMs);
            }
            if (store_.has_changes() || is_progress_due_)
                return &view_.show(session_.context(), take_changes());
            begin_pause();
            return &no_rows_;
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    std::uint64_t affected() const override { return 0; }
    const contract::Pause* pause() const override { return &pause_; }

  private:
    void check_columns() const {
        if (plan_.names != names_ || types_of(plan_) != types_)
            raise(sqlstate::kObjectNotInPrerequisiteState,
                  "the columns of the subscription's query have changed");
    }

    std::int64_t window_end_in(std::string_view key) const {
        if (!plan_.definition.closes_windows()) return INT64_MAX;
        const std::int64_t start = window_start_in(key, plan_);
        return std::min(start, -live::kNoTime) + plan_.window->size_us;
    }

    /// Divides the long pause after a slow refresh, so that the progress rows continue.
    void begin_pause() {
        has_paused_ = true;
        pause_ = pace_.pause();
        if (!has_progress_ || pause_.least_ms <= kHeartbeatMs) return;
        if (std::exchange(has_refreshed_, false)) rest_until_ms_ = steady_ms() + pause_.least_ms;
        pause_.least_ms = std::clamp<std::int64_t>(rest_until_ms_ - steady_ms(), 0, kHeartbeatMs);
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
            plan_ = plan_live(session_, live::Definition(plan_.definition));
            pace_ = {};
            if (token_) check_definition(plan_, *token_);
            check_columns();
        }
        if (must_rebuild_) rebuild_rows();
        if (pace_.is_idle(session_)) return;
        const bool only_adds = plan_.only_adds();
        store_.begin(++refresh_count_, keeps_rows(plan_), tells);
        const RefreshOptions options{.only_appends = only_adds,
                                     .records_max = added_max_,
                                     .skips_records = only_adds && !tells};
        // Other results follow their inputs, so a loss of records leaves no gap in them.
        const bool can_have_gap = token_ && (!keeps_rows(plan_) || plan_.keeps_windows());
        if (only_adds || can_have_gap) session_.pinned().require_complete_reads();
        InputCuts cuts;
        bool is_checking = false;
        try {
            cuts = current_cuts(session_, plan_);
            is_checking = true;
            if (can_have_gap) check_logs(session_, plan_, *token_, cuts);
            is_checking = false;
            Refreshed refreshed = refresh(session_, plan_, cuts, progress_, store_, options);
            pace_.after(plan_, refreshed, steady_ms() - began_ms);
            progress_ = std::move(refreshed.progress);
        } catch (const std::exception& thrown) {
            if (is_checking || !recover(thrown, tells)) throw;
            return;
        }
        has_refreshed_ = true;
        if (std::exchange(must_resend_, false)) store_.resend_unchanged();
        if (!plan_.definition.within.empty() && !plan_.definition.is_final) forget_closed_windows();
        token_ = make_token(plan_, cuts, progress_, store_, token_.value_or(live::ResumeToken()));
    }

    /// Returns false if the error of a refresh ends the subscription.
    bool recover(const std::exception& thrown, bool tells) {
        const std::string state = sqlstate_of(thrown);
        // A table's history expired during the read. The next refresh reads a later state.
        if (!plan_.only_adds())
            return refresh_count_ > 1 && (plan_.is_timed ? state == sqlstate::kSerializationFailure
                                                         : has_lost_race(thrown));
        while (store_.has_changes()) (void)store_.take_change();
        // Records were deleted during the read. The next refresh fails if they were unread.
        if (state == sqlstate::kSnapshotTooOld) return token_.has_value();
        if (added_max_ == 1 || state != sqlstate::kProgramLimitExceeded) return false;
        added_max_ /= 4;
        refresh_once(tells);
        return true;
    }

    void rebuild_rows() {
        store_.begin(++refresh_count_, keeps_rows(plan_), false);
        Rebuilt rebuilt = rebuild(session_, plan_, *token_, store_);
        progress_ = std::move(rebuilt.progress);
        must_resend_ = rebuilt.must_resend;
        must_rebuild_ = false;
    }

    std::string text_of_token() const {
        std::string text = live::token_text(*token_);
        if (text.size() > live::kTokenBytesMax)
            raise(sqlstate::kProgramLimitExceeded,
                  "the inputs have too many partitions and open transactions for a resume token",
                  "Subscribe to a materialized view of the query.");
        return text;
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
        const auto add = [&](std::string_view value, std::string_view kind, std::string_view key) {
            reader_.read(value, columns, row, nullptr);
            set_text(rows->data[columns.size()], row, kind);
            set_text(rows->data[columns.size() + 1], row++, key);
        };
        while (row < STANDARD_VECTOR_SIZE && store_.has_changes()) {
            const PendingChange change = store_.take_change();
            add(change.value, change.is_deletion ? "delete" : "upsert", change.key);
        }
        if (row < STANDARD_VECTOR_SIZE && std::exchange(is_progress_due_, false)) {
            add("{}", "progress", text_of_token());
            progress_at_ms_ = steady_ms();
        }
        rows->SetCardinality(row);
        return rows;
    }

    LiveSession session_;
    LivePlan plan_;
    const std::vector<std::string> names_;
    const duckdb::vector<duckdb::LogicalType> types_;
    ChunkView view_;
    JsonFields reader_;
    const bool has_progress_;
    MemoryStore store_;
    live::Progress progress_;
    std::int64_t refresh_count_ = 0;
    std::int64_t added_max_ = kAddedMax;
    /// A refresh number and a time. Rows last changed up to that refresh can be evicted once all
    /// windows up to that time have closed.
    std::optional<std::pair<std::int64_t, std::int64_t>> forgettable_;
    Pace pace_;
    contract::Pause pause_;
    bool has_paused_ = false;
    bool has_refreshed_ = false;
    std::int64_t rest_until_ms_ = 0;
    /// The token for the changes so far. It has no checksum without `has_progress_`.
    std::optional<live::ResumeToken> token_;
    bool must_rebuild_ = false;
    bool must_resend_ = false;
    bool is_progress_due_ = false;
    std::int64_t progress_at_ms_ = 0;
    const contract::Chunk no_rows_;
};

class Subscription final : public contract::Statement {
  public:
    Subscription(DuckSession& session, parser::Subscribe asked)
        : session_(session),
          asked_(std::move(asked)),
          deep_lists_(session.state().client != nullptr ? DeepLists::kArrays : DeepLists::kJson) {
        LiveSession describing(session, session.state().log);
        LivePlan plan = plan_live(describing, asked_.definition);
        names_ = plan.names;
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
            return std::make_unique<SubscriptionRows>(session_, asked_, names_, types_,
                                                      deep_lists_);
        });
    }

  private:
    DuckSession& session_;
    const parser::Subscribe asked_;
    const DeepLists deep_lists_;
    std::vector<std::string> names_;
    duckdb::vector<duckdb::LogicalType> types_;
    std::vector<contract::Column> columns_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_subscription(DuckSession& session,
                                                          const parser::Subscribe& command) {
    try {
        return std::make_unique<Subscription>(session, command);
    } catch (const std::exception& thrown) {
        // Drop the error position, which refers to SQL that the client has not seen.
        raise(error_from(duckdb::ErrorData(thrown), {}));
    }
}

}  // namespace dlog::duck
