#include "operators/written_rows.h"

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <numeric>
#include <unordered_map>
#include <utility>

#include <duckdb/common/types/column/column_data_collection.hpp>

#include "base/assert.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "tables/keyed_rows.h"
#include "operators/keyed_scan.h"
#include "tables/plan_copies.h"
#include "tables/transaction.h"
#include "translate/type_modifiers.h"
#include "rowstore/store_table.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::idx_t;
using schema::Constraint;
using schema::ConstraintKind;

/// A session that writes to more tables reads their settings anew.
constexpr std::size_t kKnownMost = 256;

struct Offer {
    std::vector<std::string> names;
    RowsPtr rows;
    contract::TopicPtr topic;
};

struct Writes : duckdb::ClientContextState {
    static Writes& of(ClientContext& context) {
        return *context.registered_state->GetOrCreate<Writes>("dlog_writes");
    }

    std::mutex mutex;
    /// By the text of the setting.
    std::map<std::string, Constraints> known;
    Checking checking = Checking::kNobody;
    std::deque<WrittenRows> written;
    Offer offer;
};

bool has_key(const Constraint& constraint) {
    return constraint.is_unique || constraint.kind == ConstraintKind::kForeignKey ||
           constraint.kind == ConstraintKind::kReferencedBy;
}

bool concerns_writes(const Constraint& constraint) {
    return has_key(constraint) || constraint.kind == ConstraintKind::kCheck || constraint.is_always;
}

struct OfferData : duckdb::TableFunctionData {
    RowsPtr rows;
    contract::TopicPtr topic;
};

struct OfferState : duckdb::GlobalTableFunctionState {
    duckdb::ColumnDataScanState scan;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_offer(ClientContext& context,
                                                    duckdb::TableFunctionBindInput& /*input*/,
                                                    duckdb::vector<duckdb::LogicalType>& types,
                                                    duckdb::vector<std::string>& names) {
    const Offer& offer = Writes::of(context).offer;
    if (!offer.rows)
        raise({.sqlstate = "42883",
               .message = std::string("function ") + kOfferedRows + " does not exist"});
    types = offer.rows->Types();
    names.assign(offer.names.begin(), offer.names.end());
    auto data = duckdb::make_uniq<OfferData>();
    data->rows = offer.rows;
    data->topic = offer.topic;
    return data;
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_offer(
    ClientContext& /*context*/, duckdb::TableFunctionInitInput& input) {
    auto state = duckdb::make_uniq<OfferState>();
    input.bind_data->Cast<OfferData>().rows->InitializeScan(
        state->scan, duckdb::ColumnDataScanProperties::DISALLOW_ZERO_COPY);
    return state;
}

void scan_offer(ClientContext& /*context*/, duckdb::TableFunctionInput& input, DataChunk& out) {
    input.bind_data->Cast<OfferData>().rows->Scan(input.global_state->Cast<OfferState>().scan, out);
}

}  // namespace

Constraints constraints_of(ClientContext& context, const contract::Topic& topic) {
    if (topic.constraints.empty()) return nullptr;
    Writes& writes = Writes::of(context);
    const std::lock_guard lock(writes.mutex);
    if (const auto known = writes.known.find(topic.constraints); known != writes.known.end())
        return known->second;
    auto parsed = schema::parse_constraints(topic.constraints);
    // A later version has written it: its rules must not be passed over.
    if (!parsed) refuse("the setting constraints of \"" + topic.name + "\": " + parsed.error());
    if (writes.known.size() >= kKnownMost) writes.known.clear();
    Constraints& made = writes.known[topic.constraints];
    if (std::ranges::any_of(*parsed, concerns_writes))
        made = std::make_shared<const std::vector<Constraint>>(*std::move(parsed));
    return made;
}

RowCollector::RowCollector(ClientContext& context, LogTable& table)
    : context_(context), table_(table) {
    Constraints constraints = constraints_of(context, *table.topic());
    if (!constraints || checking_of(context) == Checking::kWaived) return;
    if (checking_of(context) == Checking::kNobody)
        refuse("this statement cannot check the constraints of \"" + table.name + '"',
               "Write INSERT, UPDATE, DELETE or MERGE as a statement by itself. If you did, the "
               "table has just got its constraints: run it again.");
    const auto names = table.GetColumns().GetColumnNames();
    written_ = {.topic = table.topic(),
                .constraints = std::move(constraints),
                .names = {names.begin(), names.end()}};
}

void RowCollector::add_before(const std::vector<std::optional<std::string>>& keys) {
    if (!is_wanted() || std::ranges::none_of(*written_.constraints, has_key)) return;
    DLOG_ASSERT(keys.size() <= STANDARD_VECTOR_SIZE, keys.size());
    auto& table = table_.Cast<KeyedTable>();
    const auto types = table.GetTypes();
    DataChunk rows;
    rows.Initialize(context_, types);
    rows.SetCardinality(keys.size());
    for (duckdb::Vector& column : rows.data)
        duckdb::FlatVector::Validity(column).SetAllInvalid(keys.size());
    const auto put = [&](DataChunk& from, idx_t row, idx_t place) {
        for (idx_t i = 0; i < types.size(); ++i) rows.SetValue(i, place, from.GetValue(i, row));
    };
    const Changes& changes =
        LogTransaction::of(context_, table.ParentCatalog()).changes(table.topic());
    // A join may name a row twice.
    std::unordered_multimap<std::string_view, idx_t> places;
    std::vector<std::string_view> wanted;
    std::optional<KeyedRows> own;
    for (idx_t place = 0; place < keys.size(); ++place) {
        if (!keys[place]) continue;
        const std::string& key = *keys[place];
        const RowChange* const change = changes.find(key);
        if (change == nullptr) {
            if (!places.contains(key)) wanted.push_back(key);
            places.emplace(key, place);
        } else if (change->value) {
            if (!own) own.emplace(context_, table, 1);
            own->clear();
            own->add({.key = change->key, .value = *change->value});
            put(own->chunk(), 0, place);
        }
    }
    // The key of the record follows the table's own columns.
    std::vector<idx_t> columns(types.size() + 1);
    std::iota(columns.begin(), columns.end(), 0);
    const auto take = [&](DataChunk& found, idx_t row) {
        const auto [first, last] = places.equal_range(bytes_at(found.data[types.size()], row));
        for (auto each = first; each != last; ++each) put(found, row, each->second);
    };
    if (!wanted.empty())
        open_lookup(context_, table, std::move(columns)).search_keys(std::move(wanted), take);
    if (!written_.before)
        written_.before = std::make_shared<duckdb::ColumnDataCollection>(context_, types);
    written_.before->Append(rows);
}

void RowCollector::add_after(DataChunk& rows) {
    if (!is_wanted()) return;
    if (!written_.after)
        written_.after = std::make_shared<duckdb::ColumnDataCollection>(context_, rows.GetTypes());
    written_.after->Append(rows);
}

void RowCollector::finish() {
    if (!written_.before && !written_.after) return;
    Writes& writes = Writes::of(context_);
    const std::lock_guard lock(writes.mutex);
    writes.written.push_back(std::exchange(written_, {}));
}

CheckingScope::CheckingScope(ClientContext& context, Checking checking)
    : context_(context), before_(std::exchange(Writes::of(context).checking, checking)) {}

CheckingScope::~CheckingScope() {
    Writes& writes = Writes::of(context_);
    writes.checking = before_;
    writes.written.clear();
    writes.offer = {};
}

Checking checking_of(ClientContext& context) {
    return Writes::of(context).checking;
}

bool is_referenced(ClientContext& context, const contract::Topic& topic) {
    const Constraints all = constraints_of(context, topic);
    return all && checking_of(context) < Checking::kClaimed &&
           std::ranges::count(*all, ConstraintKind::kReferencedBy, &Constraint::kind) > 0;
}

std::optional<WrittenRows> take_written(ClientContext& context) {
    auto& written = Writes::of(context).written;
    if (written.empty()) return std::nullopt;
    WrittenRows oldest = std::move(written.front());
    written.pop_front();
    return oldest;
}

void offer_rows(ClientContext& context, std::vector<std::string> names, RowsPtr rows,
                contract::TopicPtr topic) {
    DLOG_ASSERT(names.size() == rows->ColumnCount(), names.size(), rows->ColumnCount());
    Writes::of(context).offer = {std::move(names), std::move(rows), std::move(topic)};
}

const contract::Topic* offered_topic(const duckdb::LogicalGet& scan) {
    if (scan.function.bind != bind_offer) return nullptr;
    return scan.bind_data->Cast<OfferData>().topic.get();
}

void add_offered_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, {"dlog_offered", {}, scan_offer, bind_offer, start_offer});
}

void fit_columns(ClientContext& context, const LogTable& table, DataChunk& rows, bool is_update) {
    for (std::size_t i = 0; i < table.sources().size(); ++i) {
        if (table.sources()[i] < Source::kField) continue;
        const contract::Field& field = table.topic()->fields[field_index(table.sources()[i])];
        if (!ddl::has_modifier(field.type)) continue;
        const auto is_compared = [&](const Constraint& constraint) {
            return has_key(constraint) && std::ranges::count(constraint.columns, field.name) > 0;
        };
        if (is_update && ddl::precision_of(field.type)) {
            const Constraints all = constraints_of(context, *table.topic());
            if (field.is_key || (all && std::ranges::any_of(*all, is_compared))) continue;
        }
        duckdb::Vector fitted(rows.data[i].GetType(), rows.size());
        copy_fitted(rows.data[i], fitted, rows.size(), field.type);
        rows.data[i].Reference(fitted);
    }
}

}  // namespace dlog::duck
