/// Refreshes the second stage of a view (`live_stages.h`). The first stage writes its rows through
/// a `StateStore`, which notes the changed ones. The view's rows then follow in one of three ways:
///
/// - Row by row, if the second stage only filters and projects. It reads the changed rows.
/// - For EMIT FINAL, from the windows that have just closed. They leave the state.
/// - Otherwise from the whole state, which is much smaller than the inputs.
///
/// The caller commits the state and the view atomically.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ddl/database.h"
#include "session/streamsession/live_session.h"
#include "statements/live/progress.h"
#include "streaming/live_plan.h"
#include "streaming/live_rows.h"

namespace dlog::duck {

/// The key of the record that holds the progress in a state table. `keys_in` never returns it.
inline constexpr const char* kStateProgressKey = "\\progress";

/// Returns the columns of the table that stores the plan's state.
std::vector<contract::Field> state_fields_of(const LivePlan& plan);
/// Creates that table, if the plan has a state.
[[nodiscard]] ddl::Done create_view_state(ddl::Database& database, const LivePlan& plan);
/// Returns the columns of the first stage as a SELECT without rows.
QueryTree empty_state(const LivePlan& first);

/// The constructor's arguments must outlive it. `progress` is the one that the first stage updates.
class StateStore final : public LiveStore {
  public:
    StateStore(LiveSession& session, const LivePlan& plan, LiveStore& table, LiveStore& view,
               const live::Progress& progress);

    std::vector<RowImage> find(const std::vector<std::string>& keys) override;
    void keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) override;
    void put(std::vector<contract::NewRecord> rows) override;
    void remove(std::vector<RowImage> rows) override;
    void set_aside(std::vector<contract::NewRecord> rows) override;

    /// Updates the view after the first stage. Returns false if nothing could have changed it.
    bool write_view();

  private:
    void note(const std::vector<RowImage>& rows, bool exists, duckdb::DataChunk& decoded);
    /// Selects from the state table as it was before this refresh.
    [[nodiscard]] SelectTree stored(const std::string& columns) const;
    /// Both functions select the first stage's columns.
    [[nodiscard]] SelectTree changed_rows() const;
    [[nodiscard]] SelectTree all_rows() const;
    [[nodiscard]] Collected second_stage(QueryTree state) const;
    /// Removes the stored rows whose keys, in the first column, are selected by `is_gone`.
    void remove_stored(SelectTree keys,
                       const std::function<bool(duckdb::DataChunk&, duckdb::idx_t)>& is_gone,
                       LiveStore& from);
    void write_closed();

    LiveSession& session_;
    const LivePlan& plan_;
    const LivePlan& first_;
    LiveStore& table_;
    LiveStore& view_;
    const live::Progress& progress_;
    const std::int64_t was_closed_;
    const bool has_new_shape_;
    /// Whether the first stage has computed all of its rows anew.
    bool is_rebuilt_ = false;
    /// The first stage's columns, the key, and whether the row still exists.
    Collected changes_;
};

}  // namespace dlog::duck
