#include "session/sequences.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <utility>

#include <duckdb/catalog/duck_catalog.hpp>
#include <duckdb/main/attached_database.hpp>
#include <duckdb/main/client_data.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "contract/staged_log.h"
#include "ddl/errors.h"
#include "ddl/sequences.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "duck/types/json_document.h"
#include "duck/vectors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "schema/sequence_record.h"
#include "session/conflict_retries.h"
#include "session/session.h"
#include "tables/catalog.h"
#include "tables/scan_plan.h"
#include "tables/transaction.h"
#include "tables/undo_log.h"

namespace dlog::duck {
namespace {

using contract::TopicPtr;
using ddl::SequenceValue;
using duckdb::ClientContext;
using duckdb::LogicalType;
using schema::Sequence;

/// Each reservation takes 1/16 as many values as were allocated since the sequence was last idle,
/// up to 4,096. A rarely used sequence therefore has no gaps, and a busy one writes few records.
constexpr std::int64_t kRangeShare = 16;
constexpr std::int64_t kRangeMax = 4096;
constexpr std::int64_t kPauseMs = 1000;
/// The maximum number of sequences tracked per engine (ranges) and per session (temporary,
/// currval).
constexpr std::size_t kSequencesMax = 10'000;

std::string sequence_json(SequenceValue value) {
    return schema::sequence_row_json(value.last, value.is_called);
}

SequenceValue parse_sequence_value(std::string_view json, const contract::Topic& topic) {
    using namespace duckdb_yyjson;  // NOLINT(google-build-using-namespace)
    JsonReader reader;
    yyjson_read_err error;
    const JsonDocument document = reader.read(json, error, YYJSON_READ_NUMBER_AS_RAW);
    yyjson_val* const row = document ? yyjson_doc_get_root(document.get()) : nullptr;
    yyjson_val* const last = yyjson_obj_get(row, "last_value");
    // SQL writes large integers as JSON strings.
    const char* const digits = yyjson_is_raw(last) ? yyjson_get_raw(last) : yyjson_get_str(last);
    SequenceValue value{.is_called = yyjson_get_bool(yyjson_obj_get(row, "is_called"))};
    if (digits == nullptr ||
        std::from_chars(digits, digits + yyjson_get_len(last), value.last).ec != std::errc())
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "the last record of sequence \"" + topic.name + "\" has no last_value",
              "Set it with ALTER SEQUENCE ... RESTART WITH.");
    return value;
}

/// The engine's cached state of a sequence's topic, and the reserved values it has not allocated
/// yet.
struct Reservation {
    /// It is held across requests to the node, so a wait for it must be interruptible.
    std::timed_mutex mutex;
    std::int64_t end = 0;  ///< the stable end of the records read so far
    std::int64_t offset = contract::kNoRecord;
    std::string record;  ///< the value at `offset`

    Sequence sequence;  ///< the definition for which `values` were reserved
    ddl::SequenceRange values;
    std::int64_t handed = 0;  ///< values allocated since last idle
    std::int64_t used_ms = 0;

    /// Reads the newest record, so a statement sees every `setval` that completed before it began.
    void catch_up(contract::Log& log, const TopicPtr& topic) {
        const contract::OffsetRange range = value_or_raise(log.ranges({&topic, 1})).at(0).at(0);
        // `end` is a stable end, so the records after an open transaction are read again.
        if (range.end == end) return;
        if (range.end < end) {
            end = 0;
            offset = contract::kNoRecord;
        }
        const std::int64_t known = std::max(end, range.first);
        std::int64_t reservations = 0;
        // Search backwards: the last records may be transaction markers or have other keys.
        for (std::int64_t first = range.end, count = 16; offset < first && first > known;
             count *= 4) {
            first = std::max(known, range.end - count);
            reservations = read(*log.read({topic, 0, range.part(first, range.end), true}));
        }
        if (reservations != range.end - end) values = {};
        end = range.stable_end();
    }

    /// Returns the number of reservations among the records.
    std::int64_t read(contract::Cursor& cursor) {
        std::int64_t reservations = 0;
        while (const contract::RecordsPtr records = value_or_raise(cursor.next())) {
            for (const contract::Record& each : records->all()) {
                if (each.key != schema::kSequenceKey) continue;
                offset = each.offset;
                record = each.value;
                reservations += std::ranges::count(each.headers, schema::kSequenceReservedHeader,
                                                   &contract::Header::name);
            }
        }
        return reservations;
    }

    /// A sequence has no record if its node stopped in the middle of CREATE SEQUENCE.
    [[nodiscard]] SequenceValue value(const contract::Topic& topic, const Sequence& defined) const {
        return offset == contract::kNoRecord ? SequenceValue{.last = defined.start}
                                             : parse_sequence_value(record, topic);
    }

    /// Returns false on a write conflict.
    bool write(contract::Log& log, const TopicPtr& topic, SequenceValue next, bool is_reservation) {
        contract::NewRecord made{.topic = topic,
                                 .key = std::string(schema::kSequenceKey),
                                 .value = sequence_json(next),
                                 .expected = offset};
        if (is_reservation) made.headers.emplace_back(schema::kSequenceReservedHeader, "");
        const auto writer = log.write();
        auto written = writer->add({std::move(made)});
        if (written) written = writer->commit();
        if (!written && written.error().sqlstate == sqlstate::kSerializationFailure) return false;
        value_or_raise(std::move(written));
        values = {};
        if (writer->appended().empty()) return true;
        offset = writer->appended()[0].first;
        end = offset + 1;
        record = sequence_json(next);
        return true;
    }
};

std::unique_lock<std::timed_mutex> lock_reservation(Reservation& reservation,
                                                    ClientContext& context) {
    std::unique_lock lock(reservation.mutex, std::try_to_lock);
    while (!lock.owns_lock() && !lock.try_lock_for(std::chrono::milliseconds(20))) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    }
    return lock;
}

struct Reservations : duckdb::ScalarFunctionInfo {
    std::shared_ptr<Reservation> of(const contract::Topic& topic) {
        const std::lock_guard lock(mutex);
        if (by_id.size() >= kSequencesMax) by_id.clear();
        auto& found = by_id[topic.id];
        if (!found) found = std::make_shared<Reservation>();
        return found;
    }

    std::mutex mutex;
    std::map<std::string, std::shared_ptr<Reservation>> by_id;
};

struct SessionSequences : duckdb::ClientContextState {
    static SessionSequences& of(ClientContext& context) {
        return *context.registered_state->GetOrCreate<SessionSequences>("dlog_sequences");
    }

    /// Several threads of a statement may call the functions.
    std::mutex mutex;
    /// For currval, by the topic's id or the temporary sequence's name.
    std::map<std::string, std::int64_t> current;
    /// For lastval: the key of the sequence that nextval has advanced last. Empty if there is none.
    std::string last_key;
    /// The name that this sequence had then. Empty in a restored session.
    std::string last_name;
};

/// Returns the transaction's own change if it has created or restarted the sequence, else null.
const RowChange* own_change(ClientContext& context, const TopicPtr& topic) {
    const RowChange* const change =
        LogTransaction::of(context).changes(topic).find(std::string(schema::kSequenceKey));
    return change != nullptr && change->value ? change : nullptr;
}

/// A sequence opened by a function call. Holds the session's mutex for its lifetime.
class OpenSequence {
  public:
    OpenSequence(duckdb::ExpressionState& state, std::string_view text)
        : context_(state.GetContext()),
          session_(SessionSequences::of(context_)),
          lock_(session_.mutex),
          shared_(state.expr.Cast<duckdb::BoundFunctionExpression>()
                      .function.function_info->Cast<Reservations>()) {
        // An unqualified name is already bound. A qualified one may have been computed.
        const auto parts = names::parse_name(text);
        name_ = parts.size() == 1 ? parts[0] : SessionScope(context_).full_name(std::string(text));
        if (const auto own = temporary_.find(name_); own != temporary_.end()) {
            sequence_ = own->second.first;
            return;
        }
        topic_ = LogTransaction::of(context_).find(name_);
        if (!topic_)
            raise_missing(log(), name_,
                          {.sqlstate = sqlstate::kUndefinedTable,
                           .message = "relation " + ddl::quoted(name_) + " does not exist"},
                          {});
        if (!topic_->sequence)
            raise(sqlstate::kWrongObjectType, ddl::quoted(name_) + " is not a sequence");
        sequence_ = *topic_->sequence;
    }

    void next(std::span<std::int64_t> numbers) {
        if (topic_ && own_change(context_, topic_) == nullptr) {
            lock_owner();
            hand_out(numbers);
        } else {
            SequenceValue value = this->value();
            for (std::int64_t& number : numbers) {
                number = value_or_raise(ddl::next_range(name_, sequence_, value, 1)).next;
                value = {.last = number, .is_called = true};
            }
            set_own(value);
        }
        remember(numbers.back());
        session_.last_key = key();
        session_.last_name = name_;
    }

    void set(SequenceValue value) {
        if (value.last < sequence_.least || value.last > sequence_.most)
            raise(sqlstate::kNumericValueOutOfRange, "setval: value " + std::to_string(value.last) +
                                                         " is out of bounds for sequence " +
                                                         ddl::quoted(name_) + " (" +
                                                         std::to_string(sequence_.least) + ".." +
                                                         std::to_string(sequence_.most) + ')');
        if (topic_ && own_change(context_, topic_) == nullptr) {
            const auto reservation = shared_.of(*topic_);
            const auto lock = lock_reservation(*reservation, context_);
            repeat_until_written(context_, [&] {
                reservation->catch_up(log(), topic_);
                return reservation->write(log(), topic_, value, false);
            });
        } else {
            set_own(value);
        }
        if (value.is_called) remember(value.last);
    }

    [[nodiscard]] SequenceValue value() const {
        return topic_ ? sequence_value(context_, topic_) : temporary_.at(name_).second;
    }

    [[nodiscard]] std::int64_t current() const {
        const auto found = session_.current.find(key());
        if (found != session_.current.end()) return found->second;
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "currval of sequence " + ddl::quoted(name_) + " is not yet defined in this session");
    }

  private:
    /// Returns the session's log, whose writes take effect immediately instead of at COMMIT.
    [[nodiscard]] contract::Log& log() const { return *SessionState::of(context_)->log; }

    [[nodiscard]] const std::string& key() const { return topic_ ? topic_->id : name_; }

    void remember(std::int64_t value) {
        if (session_.current.size() >= kSequencesMax) session_.current.clear();
        session_.current[key()] = value;
    }

    void set_own(SequenceValue value) {
        if (topic_) return set_sequence_value(context_, topic_, value);
        temporary_.at(name_).second = value;
    }

    /// A write locks its table at the end of the statement. That is too late for a value that
    /// TRUNCATE ... RESTART IDENTITY would revoke, so the lock is taken before the first one.
    void lock_owner() {
        LogTransaction& transaction = LogTransaction::of(context_);
        for (const TopicPtr& table : transaction.staged().kept_topics()) {
            if (table->name != sequence_.owner_table) continue;
            // Such an INSERT takes no lock, and its COMMIT notices a truncation.
            if (!table->is_keyed() && table->partition_count > 1) return;
            // The write itself reports a missing privilege, leader or table.
            const auto locked = transaction.locks().try_lock_table(
                transaction, table, {contract::LockMode::kIntentionExclusive});
            for (const char* const state : {sqlstate::kLockNotAvailable,
                                            sqlstate::kDeadlockDetected, sqlstate::kQueryCanceled})
                if (!locked && locked.error().sqlstate == state) raise(locked.error());
        }
    }

    void hand_out(std::span<std::int64_t> numbers) {
        const auto shared = shared_.of(*topic_);
        Reservation& own = *shared;
        const auto lock = lock_reservation(own, context_);
        own.catch_up(log(), topic_);
        if (std::exchange(own.sequence, sequence_) != sequence_) own.values = {};
        if (now_ms() - std::exchange(own.used_ms, now_ms()) > kPauseMs) own.handed = 0;
        for (std::size_t i = 0; i < numbers.size(); ++i) {
            if (own.values.count == 0) reserve(own, static_cast<std::int64_t>(numbers.size() - i));
            numbers[i] = own.values.next;
            if (--own.values.count > 0) own.values.next += sequence_.increment;
            ++own.handed;
        }
    }

    void reserve(Reservation& own, std::int64_t needed) {
        const std::int64_t wanted =
            std::max({needed, sequence_.cache, std::min(own.handed / kRangeShare, kRangeMax)});
        repeat_until_written(context_, [&] {
            own.catch_up(log(), topic_);
            const ddl::SequenceRange range = value_or_raise(
                ddl::next_range(name_, sequence_, own.value(*topic_, sequence_), wanted));
            if (!own.write(log(), topic_, {.last = range.last, .is_called = true}, true))
                return false;
            own.values = range;
            return true;
        });
    }

    ClientContext& context_;
    SessionSequences& session_;
    const std::lock_guard<std::mutex> lock_;
    Reservations& shared_;
    TemporarySequences& temporary_ = SessionState::of(context_)->temporary_sequences;
    std::string name_;
    TopicPtr topic_;  ///< null for a temporary sequence
    Sequence sequence_;
};

void next_values(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    const Texts names(input.data[0], input.size());
    const std::span numbers(duckdb::FlatVector::GetData<std::int64_t>(result), input.size());
    // Nearly always all rows name the same sequence.
    for (std::size_t first = 0, end = 0; first < numbers.size(); first = end) {
        const auto name = names.at(first);
        for (end = first + 1; name && end < numbers.size() && names.at(end) == name;) ++end;
        if (name)
            OpenSequence(state, *name).next(numbers.subspan(first, end - first));
        else
            duckdb::FlatVector::SetNull(result, first, true);
    }
}

void set_values(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const duckdb::Value name = input.GetValue(0, row);
        const duckdb::Value last = input.GetValue(1, row);
        const auto is_called =
            input.ColumnCount() > 2 ? input.GetValue(2, row) : duckdb::Value::BOOLEAN(true);
        const bool is_null = name.IsNull() || last.IsNull() || is_called.IsNull();
        result.SetValue(row, is_null ? duckdb::Value(LogicalType::BIGINT) : last);
        if (is_null) continue;
        OpenSequence(state, duckdb::StringValue::Get(name))
            .set({.last = last.GetValue<std::int64_t>(), .is_called = is_called.GetValue<bool>()});
    }
}

void current_values(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                    duckdb::Vector& result) {
    const Texts names(input.data[0], input.size());
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const auto name = names.at(row);
        result.SetValue(row, name ? duckdb::Value::BIGINT(OpenSequence(state, *name).current())
                                  : duckdb::Value(LogicalType::BIGINT));
    }
}

/// Returns NULL for a sequence that has not produced a value yet.
void stored_values(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                   duckdb::Vector& result) {
    const Texts names(input.data[0], input.size());
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const auto name = names.at(row);
        const auto value = name ? std::optional(OpenSequence(state, *name).value()) : std::nullopt;
        result.SetValue(row, value && value->is_called ? duckdb::Value::BIGINT(value->last)
                                                       : duckdb::Value(LogicalType::BIGINT));
    }
}

/// Lists the topics only if the sequence has lost its name.
bool has_last_sequence(ClientContext& context, const SessionSequences& session) {
    if (SessionState::of(context)->temporary_sequences.contains(session.last_key)) return true;
    LogTransaction& transaction = LogTransaction::of(context);
    if (!session.last_name.empty() && transaction.find(session.last_name)) return true;
    return std::ranges::contains(value_or_raise(transaction.log().topics()), session.last_key,
                                 &contract::Topic::id);
}

void last_value(duckdb::DataChunk& /*input*/, duckdb::ExpressionState& state,
                duckdb::Vector& result) {
    SessionSequences& session = SessionSequences::of(state.GetContext());
    const std::lock_guard lock(session.mutex);
    const auto last = session.current.find(session.last_key);
    if (last == session.current.end() || !has_last_sequence(state.GetContext(), session))
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "lastval is not yet defined in this session");
    result.Reference(duckdb::Value::BIGINT(last->second));
}

/// Binds a name that a statement computes (statements/names/binding.h).
void full_names(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    const Texts texts(input.data[0], input.size());
    SessionScope scope(state.GetContext());
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const auto text = texts.at(row);
        result.SetValue(row, text ? duckdb::Value(ddl::quoted(scope.full_name(std::string(*text))))
                                  : duckdb::Value(LogicalType::VARCHAR));
    }
}

/// Marks the statement as writing, so that a read-only transaction rejects it.
void note_write(ClientContext& context, duckdb::FunctionModifiedDatabasesInput& input) {
    input.properties.RegisterDBModify(duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase),
                                      context, duckdb::DatabaseModificationType::SEQUENCE);
}

}  // namespace

// An entry with the empty key follows the one that lastval returns.
std::optional<std::vector<contract::SavedValue>> DuckSession::save() {
    using enum duckdb::CatalogType;
    bool has_temporary = !state().temporary_sequences.empty();
    duckdb::Catalog& catalog = duckdb::ClientData::Get(context()).temporary_objects->GetCatalog();
    catalog.Cast<duckdb::DuckCatalog>().ScanSchemas([&](duckdb::SchemaCatalogEntry& schema) {
        for (const auto type :
             {TABLE_ENTRY, MACRO_ENTRY, TABLE_MACRO_ENTRY, SEQUENCE_ENTRY, TYPE_ENTRY})
            schema.Scan(type,
                        [&](duckdb::CatalogEntry& entry) { has_temporary |= !entry.internal; });
    });
    if (has_temporary) return std::nullopt;
    const SessionSequences& sequences = SessionSequences::of(context());
    std::vector<contract::SavedValue> saved;
    for (const auto& [key, value] : sequences.current) {
        saved.push_back({key, value});
        if (key == sequences.last_key) saved.push_back({"", 0});
    }
    return saved;
}

void DuckSession::restore(std::span<const contract::SavedValue> saved) {
    SessionSequences& sequences = SessionSequences::of(context());
    const std::lock_guard lock(sequences.mutex);
    sequences.current.clear();
    sequences.last_key.clear();
    sequences.last_name.clear();
    for (std::size_t i = 0; i < saved.size(); ++i) {
        const auto& [key, value] = saved[i];
        if (!key.empty()) sequences.current[key] = value;
        if (key.empty() && i > 0) sequences.last_key = saved[i - 1].key;
    }
}

void add_sequence_functions(duckdb::DatabaseInstance& database) {
    const auto shared = duckdb::make_shared_ptr<Reservations>();
    duckdb::Connection connection(database);
    ClientContext& context = *connection.context;
    const auto add = [&](const char* name, const duckdb::scalar_function_t& run, bool is_writing,
                         std::initializer_list<duckdb::vector<LogicalType>> forms,
                         const LogicalType& result = LogicalType::BIGINT) {
        duckdb::ScalarFunctionSet set(name);
        for (const auto& arguments : forms) {
            duckdb::ScalarFunction function(arguments, result, run);
            function.SetVolatile();
            function.SetFallible();
            if (is_writing) function.SetModifiedDatabasesCallback(note_write);
            function.function_info = shared;
            set.AddFunction(std::move(function));
        }
        duckdb::CreateScalarFunctionInfo info(std::move(set));
        info.internal = true;
        duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
    };
    const LogicalType name = LogicalType::VARCHAR;
    const LogicalType number = LogicalType::BIGINT;
    context.RunFunctionInTransaction([&] {
        add("nextval", next_values, true, {{name}});
        add("currval", current_values, false, {{name}});
        add("setval", set_values, true, {{name, number}, {name, number, LogicalType::BOOLEAN}});
        add("pg_sequence_last_value", stored_values, false, {{name}});
        add("lastval", last_value, false, {{}});
        add("dlog_full_name", full_names, false, {{name}}, name);
    });
}

SequenceValue sequence_value(ClientContext& context, const TopicPtr& sequence) {
    if (const RowChange* const own = own_change(context, sequence))
        return parse_sequence_value(*own->value, *sequence);
    Reservation seen;
    seen.catch_up(*SessionState::of(context)->log, sequence);
    return seen.value(*sequence, sequence->sequence.value_or(Sequence()));
}

void set_sequence_value(ClientContext& context, const TopicPtr& sequence, SequenceValue value) {
    LogTransaction& transaction = LogTransaction::of(context);
    Reservation seen;
    // The transaction's own nextval calls may have written records after its snapshot.
    if (own_change(context, sequence) == nullptr && !transaction.is_staged(*sequence))
        seen.catch_up(*SessionState::of(context)->log, sequence);
    transaction.changes(sequence).add({{.key = std::string(schema::kSequenceKey),
                                        .expected = seen.offset,
                                        .value = sequence_json(value)}});
}

const Sequence* temporary_sequence(ClientContext& context, const std::string& name) {
    const auto& temporary = SessionState::of(context)->temporary_sequences;
    const auto found = temporary.find(name);
    return found == temporary.end() ? nullptr : &found->second.first;
}

void set_temporary_sequence(ClientContext& context, const std::string& name,
                            std::optional<Sequence> sequence) {
    auto& temporary = SessionState::of(context)->temporary_sequences;
    const auto old = temporary.find(name);
    if (sequence && old == temporary.end() && temporary.size() >= kSequencesMax)
        raise(sqlstate::kProgramLimitExceeded, "this session has too many temporary sequences");
    undo_on_rollback(context,
                     [&temporary, name,
                      before = old == temporary.end() ? std::nullopt : std::optional(old->second)] {
                         temporary.erase(name);
                         if (before) temporary[name] = *before;
                     });
    temporary.erase(name);
    SessionSequences::of(context).current.erase(name);
    if (sequence) temporary[name] = {*sequence, {.last = sequence->start}};
}

}  // namespace dlog::duck
