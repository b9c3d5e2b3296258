#include "telemetry/engine/metric_samples.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/bound_between_expression.hpp>
#include <duckdb/planner/expression/bound_columnref_expression.hpp>
#include <duckdb/planner/expression/bound_comparison_expression.hpp>
#include <duckdb/planner/expression/bound_constant_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/operator/logical_get.hpp>

#include "base/calendar.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "schema/metric_packs.h"
#include "tables/plan_copies.h"
#include "tables/record_columns.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"
#include "telemetry/promql/packs/pack_index.h"

namespace dlog::duck {
namespace {

struct SamplesCall : duckdb::TableFunctionData {
    contract::TopicPtr topic;
    std::vector<DeclaredColumn> declared;
    /// Unset for `metric_samples()`.
    std::optional<std::vector<std::int64_t>> listed;
    /// Its prefilters come from the WHERE clause, which DuckDB still applies.
    packs::Wanted wanted;
    /// The lower bound of `_timestamp`. Only it applies to the records that are kept verbatim.
    std::int64_t records_from_ms = INT64_MIN;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<SamplesCall>(*this);
    }
    [[nodiscard]] Source source_of(duckdb::column_t column) const {
        if (column < declared.size()) return declared[column].source;
        for (const Source source :
             {Source::kTimestamp, Source::kKey, Source::kValue, Source::kHeaders, Source::kError})
            if (column == hidden_column(source)) return source;
        return Source::kRow;
    }
};

duckdb::virtual_column_map_t hidden_sample_columns(duckdb::ClientContext& /*context*/,
                                                   duckdb::optional_ptr<duckdb::FunctionData>) {
    using duckdb::LogicalType;
    const LogicalType text = LogicalType::VARCHAR;
    duckdb::virtual_column_map_t all;
    const auto add = [&](Source source, const char* name, const LogicalType& type) {
        all.emplace(hidden_column(source), duckdb::TableColumn(name, type));
    };
    add(Source::kTimestamp, "_timestamp", LogicalType::TIMESTAMP_TZ);
    add(Source::kKey, "_key", text);
    add(Source::kValue, "_value", text);
    add(Source::kHeaders, "_headers", LogicalType::MAP(text, text));
    add(Source::kError, "_error", text);
    all.emplace(duckdb::COLUMN_IDENTIFIER_EMPTY, duckdb::TableColumn("", LogicalType::BOOLEAN));
    return all;
}

void bind_listed_packs(const duckdb::vector<duckdb::Value>& arguments, SamplesCall& call) {
    const std::string part = arguments[0].ToString();
    call.wanted.part = part == "deltas"      ? packs::Part::kDeltas
                       : part == "exemplars" ? packs::Part::kExemplars
                                             : packs::Part::kOthers;
    call.listed.emplace();
    const std::string offsets = arguments[1].ToString();
    for (const auto& text : split_at(offsets, ',')) {
        const std::optional<std::int64_t> offset = parse_as<std::int64_t>(text);
        if (!offset) raise(sqlstate::kInvalidParameterValue, "invalid offset of a pack");
        call.listed->push_back(*offset);
    }
}

duckdb::unique_ptr<duckdb::FunctionData> bind_samples(duckdb::ClientContext& context,
                                                      duckdb::TableFunctionBindInput& input,
                                                      duckdb::vector<duckdb::LogicalType>& types,
                                                      duckdb::vector<std::string>& names) {
    const std::string name(schema::kPackedTopic);
    auto call = duckdb::make_uniq<SamplesCall>();
    // The table is in the default database, which a session of another one must not read.
    const auto session = SessionState::of(context);
    if (session && session->log && session->log->database().empty())
        call->topic = LogTransaction::of(context).find(name);
    if (call->topic == nullptr)
        raise(sqlstate::kUndefinedTable, "relation \"" + name + "\" does not exist");
    const contract::Topic& topic = *call->topic;
    if (topic.fields.empty() || topic.is_keyed() || !topic.view.empty() || topic.external)
        reject(name + " is not a log with columns, so it has no packs");
    if (as_of(context)) reject("packed samples cannot be read as of an earlier time");
    for (std::size_t i = 0; i < topic.fields.size(); ++i) {
        names.push_back(topic.fields[i].name);
        types.push_back(type_of(context, topic.fields[i]));
        call->declared.push_back({source_of_field(i), types.back()});
    }
    if (input.inputs.empty())
        LogTransaction::of(context).will_read(call->topic);
    else
        bind_listed_packs(input.inputs, *call);
    return call;
}

/// Narrows the prefilters by the condition that `column` is one of `values`, or is related to the
/// only value by `comparison`.
void narrow_samples(SamplesCall& call, const duckdb::LogicalGet& get,
                    const duckdb::Expression& column, duckdb::ExpressionType comparison,
                    std::span<const duckdb::unique_ptr<duckdb::Expression>> values) {
    using enum duckdb::ExpressionType;
    if (column.GetExpressionType() != BOUND_COLUMN_REF) return;
    const auto& binding = column.Cast<duckdb::BoundColumnRefExpression>().binding;
    if (binding.table_index != get.table_index) return;
    const Source source =
        call.source_of(get.GetColumnIds()[binding.column_index].GetPrimaryIndex());
    std::string_view member = source == Source::kTimestamp ? "timestamp" : "";
    if (source >= Source::kField && !call.topic->fields[field_index(source)].is_generated())
        member = call.topic->fields[field_index(source)].member();
    std::vector<duckdb::Value> constants;
    for (const auto& value : values) {
        if (value->GetExpressionType() != VALUE_CONSTANT) return;
        constants.push_back(value->Cast<duckdb::BoundConstantExpression>().value);
        if (constants.back().IsNull() || constants.back().type() != column.return_type) return;
    }
    if (member == "name" && column.return_type == duckdb::LogicalType::VARCHAR &&
        (comparison == COMPARE_EQUAL || comparison == COMPARE_IN)) {
        call.wanted.names.emplace();
        for (const duckdb::Value& one : constants) call.wanted.names->insert(one.ToString());
    }
    if (member != "timestamp" || column.return_type != duckdb::LogicalType::TIMESTAMP_TZ) return;
    const std::int64_t ms = floor_divide(constants[0].GetValueUnsafe<std::int64_t>(), 1000);
    tsblock::TimeRange& times = call.wanted.times;
    if (comparison == COMPARE_GREATERTHAN || comparison == COMPARE_GREATERTHANOREQUALTO) {
        times.first_ms = std::max(times.first_ms, ms);
        if (source == Source::kTimestamp) call.records_from_ms = std::max(call.records_from_ms, ms);
    }
    if (comparison == COMPARE_LESSTHAN || comparison == COMPARE_LESSTHANOREQUALTO)
        times.last_ms = std::min(times.last_ms, ms);
}

void prefilter_samples(duckdb::ClientContext& /*context*/, duckdb::LogicalGet& get,
                       duckdb::FunctionData* data,
                       duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& filters) {
    using enum duckdb::ExpressionType;
    auto& call = data->Cast<SamplesCall>();
    for (const auto& filter : filters) {
        const duckdb::ExpressionType type = filter->GetExpressionType();
        if (filter->GetExpressionClass() == duckdb::ExpressionClass::BOUND_COMPARISON) {
            const auto& one = filter->Cast<duckdb::BoundComparisonExpression>();
            narrow_samples(call, get, *one.left, type, {&one.right, 1});
        } else if (type == COMPARE_BETWEEN) {
            const auto& one = filter->Cast<duckdb::BoundBetweenExpression>();
            narrow_samples(call, get, *one.input, COMPARE_GREATERTHAN, {&one.lower, 1});
            narrow_samples(call, get, *one.input, COMPARE_LESSTHAN, {&one.upper, 1});
        } else if (type == COMPARE_IN) {
            const auto& all = filter->Cast<duckdb::BoundOperatorExpression>().children;
            narrow_samples(call, get, *all[0], type, {all.data() + 1, all.size() - 1});
        }
    }
}

/// Reads the topic before the packs, because the packer may delete its first records at any time.
class SamplesScan final : public duckdb::GlobalTableFunctionState {
  public:
    SamplesScan(duckdb::ClientContext& context, const SamplesCall& call,
                std::vector<Source> sources)
        : topic_(call.topic),
          wanted_(call.wanted),
          transaction_log_(LogTransaction::of(context).log()),
          log_(SessionState::of(context)->log),
          columns_(context, topic_, std::move(sources), call.declared) {
        wanted_.is_cancelled = [&context] { return context.IsInterrupted(); };
        if (!call.listed) cuts_ = LogTransaction::of(context).ranges(topic_);
        // The packs are not read at the snapshot, which may precede the pack at the log start.
        packs_ = value_or_raise(log_->find(schema::kPackTopic));
        if (packs_ == nullptr) return;
        if (call.listed) {
            offsets_ = *call.listed;
            return;
        }
        const packs::Chain chain = value_or_raise(packs::PackIndex().find(
            *log_, packs_, *topic_, cuts_, call.records_from_ms, wanted_.is_cancelled));
        if (chain.has_gap) {
            raise(sqlstate::kSnapshotTooOld, std::string(packs::kGapText),
                  "Wait for the mirror, or restore both topics from one backup.");
        }
        for (const packs::Chain::Link& link : chain.links) {
            if ((link.flags & packs::kHasOthers) != 0 || link.times.overlaps(wanted_.times))
                offsets_.push_back(link.offset);
        }
    }

    void read(duckdb::DataChunk& out) {
        while (!columns_.read(out)) {
            if (wanted_.is_cancelled()) throw duckdb::InterruptException();
            if (!cuts_.empty()) {
                const auto partition = static_cast<std::int32_t>(cuts_.size() - 1);
                contract::Scan scan{topic_, partition, cuts_.back(), true, true};
                cuts_.pop_back();
                columns_.open(partition, transaction_log_.read(std::move(scan)), {});
                continue;
            }
            if (offsets_.empty()) return;
            auto bytes = value_or_raise(packs::read_pack(*log_, packs_, *topic_, offsets_.back()));
            offsets_.pop_back();
            if (bytes) columns_.open(0, value_or_raise(packs::unpack(bytes, wanted_)), {});
        }
    }

  private:
    const contract::TopicPtr topic_;
    packs::Wanted wanted_;
    contract::Log& transaction_log_;
    const std::shared_ptr<contract::Log> log_;
    contract::TopicPtr packs_;
    /// These two have what is still to be read.
    std::vector<contract::OffsetRange> cuts_;
    std::vector<std::int64_t> offsets_;
    RecordColumns columns_;
};

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_samples(
    duckdb::ClientContext& context, duckdb::TableFunctionInitInput& input) {
    const auto& call = input.bind_data->Cast<SamplesCall>();
    std::vector<Source> sources;
    for (const duckdb::column_t column : input.column_ids)
        sources.push_back(call.source_of(column));
    return duckdb::make_uniq<SamplesScan>(context, call, std::move(sources));
}

void scan_samples(duckdb::ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                  duckdb::DataChunk& out) {
    input.global_state->Cast<SamplesScan>().read(out);
}

}  // namespace

void add_metric_samples(duckdb::DatabaseInstance& database) {
    const auto add = [&](const char* name, const duckdb::vector<duckdb::LogicalType>& arguments) {
        duckdb::TableFunction function(name, arguments, scan_samples, bind_samples, start_samples);
        function.projection_pushdown = true;
        function.pushdown_complex_filter = prefilter_samples;
        function.get_virtual_columns = hidden_sample_columns;
        add_table_function(database, std::move(function));
    };
    add("metric_samples", {});
    add("dlog_packed_rows", {duckdb::LogicalType::VARCHAR, duckdb::LogicalType::VARCHAR});
}

}  // namespace dlog::duck
