#include "tables/written_rows.h"

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <numeric>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "tables/plan_copies.h"
#include "tables/table_expressions.h"
#include "translate/type_modifiers.h"
#include "translate/usertypes/domains.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using schema::Constraint;
using schema::ConstraintKind;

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
    Checking checking = Checking::kNobody;
    std::deque<WrittenRows> written;
    Offer offer;
};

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
        raise(sqlstate::kUndefinedFunction,
              std::string("function ") + kOfferedRows + " does not exist");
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

bool has_key(const Constraint& constraint) {
    return constraint.is_unique || constraint.kind == ConstraintKind::kForeignKey ||
           constraint.kind == ConstraintKind::kReferencedBy;
}

bool concerns_writes(const Constraint& constraint) {
    return has_key(constraint) || constraint.kind == ConstraintKind::kCheck || constraint.is_always;
}

Constraints constraints_of(const contract::TopicPtr& topic) {
    if (std::ranges::none_of(topic->constraints, concerns_writes)) return nullptr;
    return {topic, &topic->constraints};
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
    return std::ranges::count(topic.constraints, ConstraintKind::kReferencedBy, &Constraint::kind) >
               0 &&
           checking_of(context) < Checking::kClaimed;
}

void add_written(ClientContext& context, WrittenRows rows) {
    Writes& writes = Writes::of(context);
    const std::lock_guard lock(writes.mutex);
    writes.written.push_back(std::move(rows));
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

void generate_columns(ClientContext& context, const LogTable& table, DataChunk& rows) {
    const contract::Topic& topic = *table.topic();
    if (std::ranges::none_of(topic.fields, &contract::Field::is_generated)) return;
    std::vector<duckdb::Vector*> fields(topic.fields.size());
    std::vector<duckdb::sel_t> wanted(rows.size());
    std::iota(wanted.begin(), wanted.end(), 0);
    for (std::size_t i = 0; i < table.sources().size(); ++i) {
        const Source source = table.sources()[i];
        if (source >= Source::kField) fields[field_index(source)] = &rows.data[i];
        // A row with an explicit `_value` has no columns, like a produced record.
        if (source == Source::kValue)
            std::erase_if(wanted, [&](auto row) { return !rows.GetValue(i, row).IsNull(); });
    }
    for (std::size_t i = 0; i < fields.size(); ++i) {
        if (!topic.fields[i].is_generated() || fields[i] == nullptr) continue;
        duckdb::Vector values(fields[i]->GetType());
        for (duckdb::idx_t row = 0; wanted.size() < rows.size() && row < rows.size(); ++row)
            duckdb::FlatVector::SetNull(values, row, true);
        generation_of(context, topic, i)->compute(fields, wanted, values, nullptr);
        fields[i]->Reference(values);
    }
}

void fit_columns(ClientContext& context, const LogTable& table, DataChunk& rows, bool is_update) {
    for (std::size_t i = 0; i < table.sources().size(); ++i) {
        if (table.sources()[i] < Source::kField) continue;
        const contract::Field& field = table.topic()->fields[field_index(table.sources()[i])];
        if (!ddl::has_modifier(field.type) || field.is_generated()) continue;
        const auto is_compared = [&](const Constraint& constraint) {
            return has_key(constraint) && std::ranges::count(constraint.columns, field.name) > 0;
        };
        if (is_update && ddl::precision_of(field.type)) {
            const Constraints all = constraints_of(table.topic());
            if (field.is_key || (all && std::ranges::any_of(*all, is_compared))) continue;
        }
        duckdb::Vector fitted(rows.data[i].GetType(), rows.size());
        copy_fitted(rows.data[i], fitted, rows.size(), field.type);
        rows.data[i].Reference(fitted);
    }
    generate_columns(context, table, rows);
    for (std::size_t i = 0; i < table.sources().size(); ++i)
        if (const Source source = table.sources()[i]; source >= Source::kField)
            check_domain(context, generation_of, table.topic()->fields[field_index(source)],
                         rows.data[i], rows.size());
}

}  // namespace dlog::duck
