#include "streaming/materialized_view.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/vectors.h"
#include "schema/key_text.h"
#include "schema/live.h"
#include "statements/live/cut_delta.h"
#include "streaming/changefeed/changefeed.h"
#include "streaming/error_table.h"
#include "streaming/live_rows.h"
#include "streaming/live_state.h"
#include "tables/row_records.h"
#include "tables/scan_plan.h"
#include "tables/table.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

using contract::NewRecord;
using contract::TopicPtr;

/// A continuous query that produces no rows writes its progress at this interval.
constexpr std::int64_t kQuietMaxMs = 10'000;

[[noreturn]] void stop(std::string message, std::string hint) {
    raise(sqlstate::kObjectNotInPrerequisiteState, std::move(message), std::move(hint));
}

/// Matches case-sensitively, because a topic whose name differs in case may belong to another user.
TopicPtr find_exact_topic(contract::Log& log, const std::string& name) {
    TopicPtr topic = value_or_raise(log.find(name));
    if (topic == nullptr || topic->name != name)
        raise(sqlstate::kUndefinedTable, "relation " + ddl::quoted(name) + " does not exist");
    return topic;
}

std::shared_ptr<ViewMemory> memory_of(const std::string& view_id) {
    static std::mutex mutex;
    static std::map<std::string, std::weak_ptr<ViewMemory>> all;
    const std::lock_guard lock(mutex);
    std::erase_if(all, [](const auto& entry) { return entry.second.expired(); });
    std::shared_ptr<ViewMemory> memory = all[view_id].lock();
    if (memory == nullptr) all[view_id] = memory = std::make_shared<ViewMemory>();
    return memory;
}

/// Whether records of the topics `written` flow back into the plan's inputs through the live
/// queries that the user can see.
bool forms_cycle(contract::Log& log, const std::vector<std::string>& written,
                 const LivePlan& plan) {
    std::multimap<std::string, std::string> feeds;
    for (const TopicPtr& topic : value_or_raise(log.topics())) {
        if (!topic->is_live()) continue;
        const auto definition = live::read_definition(topic->live.query);
        const std::string& output =
            definition && !definition->target.empty() ? definition->target : topic->name;
        for (const schema::LiveInput& input : topic->live.inputs) {
            if (!topic->may_depend_on(input.topic)) continue;
            feeds.emplace(input.topic, output);
            feeds.emplace(input.topic, schema::errors_topic_of(topic->name));
        }
    }
    std::set<std::string> reached(written.begin(), written.end());
    for (std::vector<std::string> open = written; !open.empty();) {
        auto [at, end] = feeds.equal_range(open.back());
        for (open.pop_back(); at != end; ++at)
            if (reached.insert(at->second).second) open.push_back(at->second);
    }
    return std::ranges::any_of(plan.named,
                               [&](const auto& input) { return reached.contains(input.topic); });
}

/// Whether a value of the first SQL type can have more decimal places than the second one keeps.
bool may_exceed_scale(std::string_view value_type, std::string_view column_type) {
    using enum schema::KeyKind;
    const schema::KeyType value = schema::key_type_of(value_type);
    const schema::KeyType column = schema::key_type_of(column_type);
    if (column.kind != kDecimal || column.is_unconstrained()) return false;
    return value.kind == kReal || value.kind == kDouble ||
           (value.kind == kDecimal && value.scale > column.scale);
}

void check_target(const contract::Topic& target, const LivePlan& plan) {
    if (target.has_primary_key() || target.is_live() || !target.view.empty() || target.is_internal)
        reject("a continuous query can write only to a plain topic, and " +
                   ddl::quoted(target.name) + " is not one",
               "Use CREATE MATERIALIZED VIEW to maintain rows by key.");
    // The query's rows bypass the engine's checks, and the leader trusts SQL's commits.
    if (std::ranges::any_of(target.constraints, concerns_writes))
        reject("a continuous query cannot check the constraints of " + ddl::quoted(target.name),
               "Drop them, and use WHERE or a topic rule instead.");
    if (target.fields.empty()) return;
    // Like a Kafka producer, the query writes members, so it outlives a rename in its target.
    for (const contract::Field& field : fields_of(plan)) {
        const contract::Field* const named = target.find_field(field.name);
        const std::string column =
            "column " + ddl::quoted(field.name) + " of relation " + ddl::quoted(target.name);
        const contract::Field* const written = named ? named : target.find_member(field.name);
        if (written == nullptr) raise(sqlstate::kUndefinedColumn, column + " does not exist");
        if (may_exceed_scale(field.type, written->type))
            raise(
                sqlstate::kDatatypeMismatch,
                column + " is of type " + written->type + ", but the query gives it " + field.type,
                "A continuous query does not round: cast the expression to " + written->type + '.');
        if (named != nullptr && !named->member_clause.empty())
            reject(column + " is stored in the member " + ddl::quoted(named->member()),
                   "A continuous query names the members that it writes: use AS.");
    }
}

/// The view's topic or its state table, as of one end offset. Records are written as they arrive,
/// except the newest, which is held back to carry the progress. The two stores share one `writer`.
class TopicStore final : public LiveStore {
  public:
    TopicStore(LiveSession& session, const LivePlan& plan, TopicPtr view,
               const contract::OffsetRange& range, std::unique_ptr<contract::Writer>& writer)
        : session_(session), plan_(plan), view_(std::move(view)), range_(range), writer_(writer) {}

    std::vector<RowImage> find(const std::vector<std::string>& keys) override {
        return is_empty() ? std::vector<RowImage>() : session_.look_up(view_, {&keys, 1});
    }

    void keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) override {
        if (is_empty()) return;
        // The AT clause allows reading the view even if an error has stopped it.
        const Collected all = session_.run(
            select_of("SELECT v._key, v._offset FROM public." + ddl::quoted(view_->name) +
                      " AS v AT (VERSION => " + std::to_string(range_.end) + ')'));
        for (duckdb::DataChunk& chunk : all->Chunks()) {
            chunk.Flatten();
            const Texts keys(chunk.data[0], chunk.size());
            std::vector<RowImage> gone;
            for (duckdb::idx_t row = 0; row < chunk.size(); ++row)
                if (!std::ranges::binary_search(
                        offsets, duckdb::FlatVector::GetData<std::int64_t>(chunk.data[1])[row]) &&
                    among(keys.at(row).value_or("")))
                    gone.push_back({.key = std::string(keys.at(row).value_or("")), .value = {}});
            remove(std::move(gone));
        }
    }

    void put(std::vector<NewRecord> rows) override {
        if (plan_.definition.options.skips_errors) check_record_sizes(rows);
        if (!plan_.is_continuous()) return write_own(std::move(rows));
        begin_in_own_topic();
        write_to(plan_.definition.target, std::move(rows));
    }

    void remove(std::vector<RowImage> rows) override {
        std::vector<NewRecord> deletions;
        for (RowImage& row : rows) deletions.push_back({.topic = view_, .key = std::move(row.key)});
        write_own(std::move(deletions));
    }

    void set_aside(std::vector<NewRecord> rows) override {
        write_to(schema::late_topic_of(view_->name), std::move(rows));
    }

    void write_errors(std::vector<NewRecord> records) {
        if (records.empty()) return;
        begin_in_own_topic();
        write(std::move(records));
    }

    [[nodiscard]] bool has_records() const { return writer_ != nullptr; }

    /// Writes the last record. Returns false if the topic gets none, and so not the progress.
    bool finish(const std::string& progress, bool must_store = false) {
        if (plan_.is_continuous())
            write_own({NewRecord{.topic = view_, .key = "progress", .value = progress}});
        // The progress must be stored, so that late records stay late after a restart. If no row
        // was written to carry it, write a tombstone for an unused key.
        const bool needs_own = (has_records() || must_store) && !plan_.state;
        if (needs_own && !last_) write_own({NewRecord{.topic = view_, .key = unused_key()}});
        const bool has_own = last_.has_value();
        // Every commit is conditional on the end offset, and carries the progress.
        DLOG_ASSERT(!needs_own || has_own, view_->name);
        if (has_own) {
            if (!has_begun_) last_ = first_record(*std::move(last_));
            last_->headers.emplace_back(schema::kProgressHeader, progress);
            write({*std::exchange(last_, std::nullopt)});
        }
        return has_own;
    }

    /// Returns the topic's end offset after the commit, if the log reported it.
    [[nodiscard]] std::optional<std::int64_t> new_end() const {
        for (const contract::Appended& place : writer_->appended()) {
            if (place.topic_id != view_->id) continue;
            const std::int64_t end = place.first + std::ssize(place.timestamps_ms);
            if (place.marker.value_or(end) == end) return place.marker ? end + 1 : end;
        }
        return std::nullopt;
    }

  private:
    bool is_empty() const { return range_.first == range_.end; }

    /// The key of a window has a time. Otherwise, `keys_in` doubles a leading backslash, and a
    /// declared key is valid UTF-8.
    std::string unused_key() const {
        if (plan_.window) return "progress";
        return plan_.key_columns.empty() ? "\\progress" : "\xFFprogress";
    }

    /// Writes to the query's own topic first, so that after a crash the next node finds the open
    /// transaction there.
    void begin_in_own_topic() {
        if (plan_.is_continuous() && !has_records())
            write({first_record({.topic = view_, .key = "progress", .value = ""})});
    }

    void write(std::vector<NewRecord> records) {
        if (writer_ == nullptr) writer_ = session_.log().write();
        value_or_raise(writer_->add(std::move(records)));
    }

    NewRecord first_record(NewRecord record) {
        has_begun_ = true;
        record.partition = 0;
        record.headers.emplace_back(schema::kExpectEndHeader, std::to_string(range_.end));
        return record;
    }

    void write_to(const std::string& name, std::vector<NewRecord> records) {
        if (records.empty()) return;
        const TopicPtr topic = find_exact_topic(session_.log(), name);
        if (plan_.is_continuous()) check_target(*topic, plan_);
        RawRecordCheck check(topic);
        for (NewRecord& record : records) {
            if (record.key) check.check_key(*record.key);
            if (record.value) check.check_value(*record.value);
            record.topic = topic;
        }
        write(std::move(records));
    }

    void write_own(std::vector<NewRecord> records) {
        if (records.empty()) return;
        for (NewRecord& record : records) {
            record.topic = view_;
            record.partition = 0;
        }
        if (last_) records.insert(records.begin(), *std::move(last_));
        // The tombstones of session windows expire, so a row carries the progress if possible.
        if (plan_.has_sessions() && records.front().value && !records.back().value)
            std::swap(records.front(), records.back());
        last_ = std::move(records.back());
        records.pop_back();
        if (!has_begun_ && !records.empty())
            records.front() = first_record(std::move(records.front()));
        write(std::move(records));
    }

    LiveSession& session_;
    const LivePlan& plan_;
    const TopicPtr view_;
    const contract::OffsetRange range_;
    std::unique_ptr<contract::Writer>& writer_;
    bool has_begun_ = false;  ///< Whether the first, conditional record was written.
    std::optional<NewRecord> last_;
};

/// Returns the progress stored in the topic's last record: an empty string if it has none, and
/// nullopt without a record. Skips transaction markers and aborted records at the end.
std::optional<std::string> read_progress(contract::Log& log, const TopicPtr& view,
                                         const contract::OffsetRange& range, bool has_deletions) {
    for (std::int64_t end = range.end, depth = 2; end > range.first; end -= depth, depth *= 16) {
        const auto cursor = log.read({.topic = view,
                                      .range = range.part(std::max(range.first, end - depth), end),
                                      .needs_headers = true});
        contract::RecordsPtr newest;
        while (auto records = value_or_raise(cursor->next())) newest = std::move(records);
        if (newest == nullptr) continue;
        const contract::Record& last = newest->all().back();
        // If a later refresh wrote only tombstones, compaction may have removed them along with the
        // newer progress.
        const std::int64_t markers = last.producer == contract::kNoTransaction ? 0 : 1;
        const bool may_be_outdated = has_deletions && last.offset + markers + 1 < range.end &&
                                     view->deletions_ms &&
                                     now_ms() - last.timestamp_ms >= *view->deletions_ms;
        const auto header =
            std::ranges::find(last.headers, schema::kProgressHeader, &contract::Header::name);
        if (may_be_outdated || header == last.headers.end()) return std::string();
        return std::string(header->value.value_or(""));
    }
    return std::nullopt;
}

Refreshed refresh_changefeed(LiveSession& session, const LivePlan& plan, std::string id,
                             const PinnedLog::Ranges& cuts, live::Progress progress,
                             LiveStore& store) {
    const ChangefeedTarget target{
        .feed_id = std::move(id),
        .partition_count = find_exact_topic(session.log(), plan.definition.target)->partition_count,
        .put = [&](std::vector<NewRecord> events) { store.put(std::move(events)); }};
    const ChangefeedStep step = advance_changefeed(
        session, plan.inputs[0], cuts, plan.definition.options.skips_snapshot, target, progress);
    contract::Pause::Watched watched{.topic = plan.inputs[0]->name, .ends = {}};
    for (const contract::OffsetRange& cut : cuts) {
        watched.ends.push_back(cut.end);
        watched.firsts.push_back(cut.first);
    }
    // Progress without events is stored too, or compaction could pass the stored one.
    return {.progress = std::move(progress),
            .has_worked = step.has_advanced,
            .must_store = step.has_advanced,
            .is_behind = step.is_behind,
            .watched = {std::move(watched)}};
}

/// A view keeps its column types if the types of its inputs change, as long as the values fit.
bool fits_declared_type(const duckdb::LogicalType& computed, const duckdb::LogicalType& declared) {
    using duckdb::LogicalTypeId;
    if (computed.id() == LogicalTypeId::DECIMAL && declared.id() == LogicalTypeId::DECIMAL)
        return duckdb::DecimalType::GetScale(computed) == duckdb::DecimalType::GetScale(declared) &&
               duckdb::DecimalType::GetWidth(computed) <= duckdb::DecimalType::GetWidth(declared);
    return computed == declared || (computed.IsFloating() && declared.IsFloating()) ||
           (computed.IsNumeric() && declared.IsNumeric() &&
            duckdb::LogicalType::ForceMaxLogicalType(computed, declared) == declared);
}

/// Whether the column's text is part of the key of stored windows, which are never rebuilt.
bool is_window_key(const LivePlan& plan, const std::string& column) {
    if (!plan.keeps_windows() || plan.definition.is_final) return false;
    const duckdb::SelectNode& select = plan.select();
    const auto& output = select.select_list.at(
        static_cast<std::size_t>(std::ranges::find(plan.names, column) - plan.names.begin()));
    return std::ranges::any_of(select.groups.group_expressions,
                               [&](const auto& group) { return is_same_value(*group, *output); });
}

}  // namespace

std::vector<contract::Field> fields_of(const LivePlan& plan) {
    if (plan.definition.options.is_changefeed) return change_event_fields();
    std::vector<contract::Field> fields;
    const RowEncoder encoder(plan);
    for (const std::size_t place : encoder.places())
        if (place < plan.names.size())
            fields.push_back({.name = plan.names[place],
                              .type = plan.stored_types[place],
                              .is_key = std::ranges::count(plan.key_columns, place) > 0});
    return fields;
}

void check_keepable(contract::Log& log, const std::string& name, const LivePlan& plan) {
    for (const TopicPtr& input : plan.inputs)
        if (!input->secrecy.empty())
            reject("the values of " + ddl::quoted(input->name) +
                       " are encrypted, and a stored copy of them could not be erased",
                   "CREATE VIEW and SUBSCRIBE store no rows.");
    const TopicPtr target =
        plan.is_continuous() ? value_or_raise(log.find(plan.definition.target)) : nullptr;
    if (target != nullptr) check_target(*target, plan);
    if (forms_cycle(log, {target != nullptr ? target->name : name, schema::errors_topic_of(name)},
                    plan))
        raise(sqlstate::kInvalidObjectDefinition, ddl::quoted(name) + " would read its own rows");
}

void reject_outdated_refresh(const contract::Topic& view) {
    raise(sqlstate::kSerializationFailure,
          "another session has refreshed " + ddl::quoted(view.name) + " concurrently");
}

MaterializedView::MaterializedView(DuckSession& outer, TopicPtr view)
    : session_(outer, outer.state().log), view_(std::move(view)), memory_(memory_of(view_->id)) {
    if (!view_->live.is_own)
        raise(sqlstate::kInsufficientPrivilege, "must be owner of " + ddl::quoted(view_->name));
}

void MaterializedView::follow_topics() {
    const TopicPtr view = find_exact_topic(session_.log(), view_->name);
    if (view->id != view_->id) stop(ddl::quoted(view_->name) + " was dropped", "");
    const bool is_same = view->fields == view_->fields && view->view == view_->view &&
                         view->live.query == view_->live.query &&
                         view->live.inputs == view_->live.inputs &&
                         view->dependencies == view_->dependencies;
    view_ = view;
    const std::string state_table = schema::state_topic_of(view_->name);
    if (plan_ && is_same && !session_.pinned().is_outdated() &&
        (!state_ || state_ == value_or_raise(session_.log().find(state_table))))
        return;
    plan_.reset();
    pace_ = {};
    try {
        LivePlan plan =
            plan_live(session_, value_or_raise(live::read_definition(view_->live.query)),
                      schema::has_input(view_->live.inputs, state_table) ? state_table : "",
                      ddl::recorded_dependencies(*view_));
        state_ = plan.state ? find_exact_topic(session_.log(), state_table) : nullptr;
        check_plan(plan);
        plan_ = std::move(plan);
    } catch (const std::exception&) {
        // An input may have been renamed between the lookups of the view and of that input.
        if (find_exact_topic(session_.log(), view_->name)->version == view_->version) throw;
        follow_topics();
    }
}

void MaterializedView::check_plan(const LivePlan& plan) {
    constexpr const char* kAnew = "Drop it and create it again.";
    check_keepable(session_.log(), view_->name, plan);
    const auto allowed = view_->live.inputs;
    for (const schema::LiveInput& input : plan.named)
        if (std::ranges::count(allowed, input) == 0)
            stop("its input " + ddl::quoted(input.topic) +
                     " is not the table or view that it was created with",
                 kAnew);
    if (plan.is_continuous() == view_->is_materialized() || view_->partition_count != 1 ||
        !view_->view.empty())
        stop("the settings of its topic do not match its query", kAnew);
    if (plan.is_continuous()) return;
    const auto is_same = [&](const contract::Field& one, const contract::Field& other) {
        const duckdb::LogicalType computed = type_of(session_.context(), one);
        const duckdb::LogicalType declared = type_of(session_.context(), other);
        if (computed != declared && declared.IsFloating() && is_window_key(plan, one.name))
            return false;
        return one.name == other.name && one.is_key == other.is_key &&
               fits_declared_type(computed, declared);
    };
    bool are_same = false;
    session_.context().RunFunctionInTransaction(
        [&] { are_same = std::ranges::equal(fields_of(plan), view_->fields, is_same); });
    if (!are_same) stop("its query's columns have changed since it was created", kAnew);
    if (!state_) return;
    const auto has_same_type = [&](const contract::Field& one, const contract::Field& other) {
        return one.name == other.member() && one.name == other.name && one.is_key == other.is_key &&
               type_of(session_.context(), one) == type_of(session_.context(), other);
    };
    session_.context().RunFunctionInTransaction([&] {
        are_same = std::ranges::equal(state_fields_of(plan), state_->fields, has_same_type);
    });
    if (!are_same || state_->partition_count != 1)
        stop("its state table " + ddl::quoted(state_->name) + " does not match its query", kAnew);
}

/// The ranges are stable, so that this refresh conflicts with any uncommitted refresh.
std::vector<contract::OffsetRange> MaterializedView::own_ranges() {
    std::vector<TopicPtr> topics = {view_};
    if (state_) topics.push_back(state_);
    std::vector<contract::OffsetRange> ranges;
    for (const auto& partitions : value_or_raise(session_.log().ranges(topics)))
        ranges.push_back(partitions.at(0).stable());
    return ranges;
}

void MaterializedView::follow_view(const std::vector<contract::OffsetRange>& ranges) {
    const TopicPtr& topic = state_ ? state_ : view_;
    const contract::OffsetRange& range = ranges.back();
    if (memory_->end == range.end && memory_->topic_id == topic->id) return;
    // A windowed view over append-only inputs can safely repeat a refresh that only deleted rows,
    // whereas a rebuild would lose those that have closed or expired.
    const bool can_repeat =
        plan_->keeps_windows() && std::ranges::none_of(plan_->inputs, &contract::Topic::is_keyed);
    const bool has_deletions =
        !plan_->is_continuous() && !plan_->definition.is_final && !can_repeat;
    const auto text = read_progress(session_.log(), topic, range, has_deletions && !state_);
    if (text.value_or("").empty() || text != memory_->written) {
        const bool has_run =
            text || (state_ && read_progress(session_.log(), view_, ranges[0], false));
        live::Progress stored =
            live::parse_progress(text.value_or(""))
                .value_or(live::Progress{.shape = has_run ? live::kLostShape : 0});
        stored.keep_activity_of(memory_->progress);
        memory_->progress = std::move(stored);
    }
    memory_->end = range.end;
    memory_->topic_id = topic->id;
}

bool MaterializedView::is_ahead_of(const InputCuts& cuts) const {
    for (std::size_t input = 0; input < cuts.size(); ++input) {
        const auto found = memory_->progress.inputs.find(plan_->inputs[input]->first_id());
        if (found == memory_->progress.inputs.end()) continue;
        for (std::size_t i = 0; i < std::min(cuts[input].size(), found->second.size()); ++i)
            if (cuts[input][i].first < found->second[i].first ||
                !cuts[input][i].includes(found->second[i]))
                return true;
    }
    return false;
}

bool MaterializedView::refresh(std::optional<InputCuts> cuts) {
    const std::unique_lock turn(memory_->turn, std::try_to_lock);
    if (!turn.owns_lock()) reject_outdated_refresh(*view_);
    try {
        return refresh_once(cuts, std::exchange(checks_rows_, false));
    } catch (const std::exception& thrown) {
        if (!plan_->definition.options.skips_errors || !is_data_error(sqlstate_of(thrown))) throw;
    }
    // A row may not be storable. Finding it encodes all rows twice, so the first attempt does not.
    // The abort of that attempt can make this one conflict, and then the next one must check too.
    checks_rows_ = true;
    const bool is_current = refresh_once(std::move(cuts), true);
    checks_rows_ = false;
    return is_current;
}

bool MaterializedView::refresh_once(std::optional<InputCuts> cuts, bool checks_rows) {
    const std::int64_t began_ms = steady_ms();
    const std::vector<contract::OffsetRange> ranges = own_ranges();
    follow_view(ranges);
    // A view that is also ahead of a new snapshot has an input that has lost records.
    if (cuts && is_ahead_of(*cuts) && !is_ahead_of(current_cuts(session_, *plan_)))
        reject_outdated_refresh(*view_);
    if (!cuts) cuts = current_cuts(session_, *plan_);
    std::unique_ptr<contract::Writer> writer;
    session_.pinned().pin(view_, {ranges[0]});
    TopicStore store(session_, *plan_, view_, ranges[0], writer);
    std::optional<TopicStore> state;
    if (state_) {
        session_.pinned().pin(state_, {ranges[1]});
        state.emplace(session_, *plan_, state_, ranges[1], writer);
    }
    (void)session_.take_failed_records();
    if (plan_->definition.options.skips_errors)
        session_.skip_failed_records(
            skippable_inputs(*plan_),
            checks_rows ? storable_rows_check(session_, plan_->first_stage()) : ResultCheck());
    // If the schema is registered later, these queries may be unable to return to the record.
    if (plan_->is_continuous() || plan_->first_stage().has_windows)
        session_.require_known_schemas();
    Refreshed refreshed =
        plan_->definition.options.is_changefeed
            ? refresh_changefeed(session_, *plan_, view_->id, cuts->front(), memory_->progress,
                                 store)
            : duck::refresh(session_, *plan_, *std::move(cuts), memory_->progress, store,
                            {.only_appends = plan_->is_continuous(),
                             .is_stored = true,
                             .state = state ? &*state : nullptr});
    const FailedRecords failed = session_.take_failed_records();
    ErrorChanges errors =
        error_changes(session_, *view_, *plan_, failed, memory_->progress, refreshed.progress);
    store.write_errors(std::move(errors.records));
    // A view that has lost its progress counts again, although its table lists the records.
    refreshed.progress.errors =
        memory_->progress.shape <= 0
            ? std::ssize(failed)
            : std::max<std::int64_t>(refreshed.progress.errors + errors.growth, 0);
    result_ = ranges[0];
    if (store.has_records() || refreshed.must_store ||
        (refreshed.has_worked && began_ms - memory_->written_at_ms >= kQuietMaxMs)) {
        std::string text = live::progress_text(refreshed.progress);
        if (state)
            state->put({NewRecord{.topic = state_, .key = kStateProgressKey, .value = "{}"}});
        const bool is_in_state = state && state->finish(text);
        const bool is_in_view = store.finish(text, refreshed.must_store);
        if (writer != nullptr) value_or_raise(writer->commit());
        if (is_in_view) result_ = text;
        if (is_in_view || is_in_state) {
            memory_->written = std::move(text);
            memory_->written_at_ms = began_ms;
            memory_->end = (state ? *state : store).new_end();
        }
    }
    pace_.after(*plan_, refreshed, steady_ms() - began_ms);
    progress_ = memory_->progress = std::move(refreshed.progress);
    has_refreshed_ = true;
    return !refreshed.is_behind;
}

contract::OffsetRange MaterializedView::result_cut() {
    DLOG_ASSERT(has_refreshed_, view_->name);
    if (const auto* const unchanged = std::get_if<contract::OffsetRange>(&result_))
        return *unchanged;
    contract::OffsetRange range = own_ranges().front();
    if (read_progress(session_.log(), view_, range, false) != std::get<std::string>(result_))
        reject_outdated_refresh(*view_);
    return range;
}

}  // namespace dlog::duck
