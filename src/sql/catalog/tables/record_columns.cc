#include "tables/record_columns.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <span>
#include <utility>

#include "ddl/column_types.h"
#include "duck/errors.h"
#include "serde/frame.h"
#include "tables/table_expressions.h"
#include "translate/usertypes/domains.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::FlatVector;
using duckdb::string_t;
using duckdb::StringVector;
using duckdb::Vector;
using RecordSpan = std::span<const contract::Record>;

/// A chunk takes no more records once they total this many bytes.
constexpr std::size_t kChunkBytes = 8 << 20;

/// Keeps alive the memory that a vector's strings point into.
struct Holder : duckdb::VectorBuffer {
    explicit Holder(std::vector<contract::RecordsPtr> all)
        : VectorBuffer(duckdb::VectorBufferType::OPAQUE_BUFFER), records(std::move(all)) {}
    std::vector<contract::RecordsPtr> records;
};

/// References the strings without copying them. A VARCHAR must be UTF-8, so other bytes are escaped
/// like a BLOB (`\xFF`).
void fill_text(Vector& vector, RecordSpan chosen, std::string_view contract::Record::* text) {
    auto* const to = FlatVector::GetData<string_t>(vector);
    for (std::size_t i = 0; i < chosen.size(); ++i) {
        const std::string_view bytes = chosen[i].*text;
        if (bytes.data() == nullptr) {
            FlatVector::SetNull(vector, i, true);
            continue;
        }
        const string_t view(bytes.data(), static_cast<std::uint32_t>(bytes.size()));
        to[i] = duckdb::Value::StringIsValid(bytes.data(), bytes.size())
                    ? view
                    : StringVector::AddString(vector, duckdb::Blob::ToString(view));
    }
}

/// MAP keys are unique but header names may repeat. The last one wins, as in most clients.
void fill_headers(Vector& vector, RecordSpan chosen) {
    for (std::size_t i = 0; i < chosen.size(); ++i) {
        // Most records have no headers, and a `duckdb::Value` costs more than the rest of the row.
        if (chosen[i].headers.empty()) {
            duckdb::ListVector::GetData(vector)[i] = {duckdb::ListVector::GetListSize(vector), 0};
            continue;
        }
        duckdb::vector<duckdb::Value> names;
        duckdb::vector<duckdb::Value> values;
        for (const contract::Header& header : chosen[i].headers) {
            const duckdb::Value name(text_of_bytes(header.name));
            auto value = header.value ? duckdb::Value(text_of_bytes(*header.value))
                                      : duckdb::Value(duckdb::LogicalType::VARCHAR);
            const auto known = std::ranges::find(names, name);
            if (known == names.end()) {
                names.push_back(name);
                values.push_back(std::move(value));
            } else {
                values[static_cast<std::size_t>(known - names.begin())] = std::move(value);
            }
        }
        vector.SetValue(
            i, duckdb::Value::MAP(duckdb::LogicalType::VARCHAR, duckdb::LogicalType::VARCHAR,
                                  std::move(names), std::move(values)));
    }
}

template <class Number>
void fill_numbers(Vector& vector, RecordSpan chosen, const Number& number_of) {
    std::ranges::transform(chosen, FlatVector::GetData<std::int64_t>(vector), number_of);
}

template <class Float>
void drop_signs(Vector& vector, std::size_t count) {
    // -0 + 0 is 0, and all other numbers stay as they are.
    for (Float& number : std::span(FlatVector::GetData<Float>(vector), count))
        number = std::isnan(number) ? std::abs(number) : number + Float{0};
}

/// Normalizes -0 to 0 and -NaN to NaN. DuckDB's Parquet writer gives such a pair one dictionary
/// entry, so a column file could return either value for both.
void drop_empty_signs(Vector& vector, std::size_t count) {
    switch (vector.GetType().InternalType()) {
        case duckdb::PhysicalType::FLOAT:
            return drop_signs<float>(vector, count);
        case duckdb::PhysicalType::DOUBLE:
            return drop_signs<double>(vector, count);
        case duckdb::PhysicalType::LIST:
            return drop_empty_signs(duckdb::ListVector::GetEntry(vector),
                                    duckdb::ListVector::GetListSize(vector));
        case duckdb::PhysicalType::STRUCT:
            for (const auto& member : duckdb::StructVector::GetEntries(vector))
                drop_empty_signs(*member, count);
            return;
        default:
            return;
    }
}

/// Stores an empty string as NULL. Does nothing if `vector` is null.
void set_text_if_selected(Vector* vector, std::size_t row, const std::string& text) {
    if (vector == nullptr) return;
    if (text.empty())
        FlatVector::SetNull(*vector, row, true);
    else
        FlatVector::GetData<string_t>(*vector)[row] = StringVector::AddString(*vector, text);
}

}  // namespace

std::string text_of_bytes(std::string_view bytes) {
    if (duckdb::Value::StringIsValid(bytes.data(), bytes.size())) return std::string(bytes);
    return duckdb::Blob::ToString(string_t(bytes.data(), static_cast<std::uint32_t>(bytes.size())));
}

RecordColumns::RecordColumns(duckdb::ClientContext& context, contract::TopicPtr topic,
                             std::vector<Source> sources, std::vector<DeclaredColumn> declared)
    : topic_(std::move(topic)),
      sources_(std::move(sources)),
      declared_(std::move(declared)),
      generations_(topic_->fields.size()),
      is_input_(topic_->fields.size()),
      json_(context) {
    json_.report_misspellings(topic_);
    for (const DeclaredColumn& column : declared_) {
        const std::size_t field = field_index(column.source);
        const auto needs_it = [&](Source one) {
            return one == column.source || one == Source::kError;
        };
        if (!topic_->fields[field].is_generated() || std::ranges::none_of(sources_, needs_it))
            continue;
        generations_[field] = generation_of(context, *topic_, field);
        for (const std::size_t input : generations_[field]->inputs()) is_input_[input] = true;
    }
}

void RecordColumns::open(std::int32_t partition, std::unique_ptr<contract::Cursor> cursor,
                         Bounds timestamps) {
    partition_ = partition;
    cursor_ = std::move(cursor);
    timestamps_ = timestamps;
    records_.reset();
}

bool RecordColumns::read(DataChunk& out) {
    choose_records();
    if (chosen_.empty()) return false;
    out.Reset();
    fill_record_parts(out);
    const std::int64_t count_before = misfit_count_;
    fill_fields(out);
    fill_generated(out, count_before);
    out.SetCardinality(chosen_.size());
    return true;
}

void RecordColumns::choose_records() {
    chosen_.clear();
    held_.clear();
    std::size_t bytes = 0;
    // A value that is still framed may expand 256 times, and takes the defaults of its schema.
    const bool has_schema = topic_->subjects.encodes_values;
    const std::size_t frame_bytes =
        has_schema ? topic_->subjects.schemas->value.latest().codec.memory_bytes() / 16 : 0;
    const auto has_room = [&] {
        return chosen_.size() < STANDARD_VECTOR_SIZE && bytes < kChunkBytes;
    };
    while (cursor_ && has_room()) {
        if (!records_) {
            records_ = value_or_raise(cursor_->next());
            next_record_ = 0;
            if (!records_) cursor_.reset();
            continue;
        }
        const auto all = records_->all();
        const std::size_t count_before = chosen_.size();
        while (next_record_ < all.size() && has_room()) {
            const contract::Record& record = all[next_record_++];
            if (!timestamps_.has(microseconds(record.timestamp_ms))) continue;
            chosen_.push_back(record);
            bytes += record.key.size() + record.value.size();
            if (has_schema && record.decoding == nullptr)
                bytes += std::min<std::size_t>(frame_bytes, 32 << 10) + 15 * record.value.size();
        }
        if (chosen_.size() > count_before) held_.push_back(records_);
        if (next_record_ == all.size()) records_.reset();
    }
}

void RecordColumns::fill_record_parts(DataChunk& out) {
    const auto holder = duckdb::make_buffer<Holder>(held_);
    for (duckdb::idx_t i = 0; i < sources_.size(); ++i) {
        Vector& vector = out.data[i];
        switch (sources_[i]) {
            case Source::kPartition:
                std::fill_n(FlatVector::GetData<std::int32_t>(vector), chosen_.size(), partition_);
                break;
            case Source::kOffset:
                fill_numbers(vector, chosen_, &contract::Record::offset);
                break;
            case Source::kTimestamp:
                fill_numbers(vector, chosen_,
                             [](const auto& record) { return microseconds(record.timestamp_ms); });
                break;
            case Source::kKey:
                fill_text(vector, chosen_, &contract::Record::key);
                StringVector::AddBuffer(vector, holder);
                break;
            case Source::kValue:
                fill_text(vector, chosen_, &contract::Record::value);
                StringVector::AddBuffer(vector, holder);
                break;
            case Source::kHeaders:
                fill_headers(vector, chosen_);
                break;
            case Source::kRow:
                // count(*) requests an unnamed one-byte column that it never reads.
                if (vector.GetType() == duckdb::LogicalType::ROW_TYPE)
                    fill_numbers(vector, chosen_, [&](const auto& record) {
                        return (std::int64_t{partition_} << 48) + record.offset;
                    });
                break;
            default:
                break;
        }
    }
}

Vector* RecordColumns::find(Source source, DataChunk& out) const {
    const auto found = std::ranges::find(sources_, source);
    if (found == sources_.end()) return nullptr;
    return &out.data[static_cast<std::size_t>(found - sources_.begin())];
}

std::vector<JsonFields::Target> RecordColumns::targets_in(DataChunk& out) {
    // `_error` names the first invalid column, regardless of which columns the statement reads.
    const bool needs_all = find(Source::kError, out) != nullptr;
    const bool has_unseen = needs_all || std::ranges::count(is_input_, true) > 0;
    if (has_unseen && unseen_.ColumnCount() == 0 && !declared_.empty()) {
        duckdb::vector<duckdb::LogicalType> types;
        for (const DeclaredColumn& column : declared_) types.push_back(column.type);
        unseen_.Initialize(duckdb::Allocator::DefaultAllocator(), types);
    }
    unseen_.Reset();
    std::vector<JsonFields::Target> targets;
    for (std::size_t i = 0; i < declared_.size(); ++i) {
        const auto& [source, type] = declared_[i];
        const std::string& name = topic_->fields[field_index(source)].member();
        if (const contract::Field& field = topic_->fields[field_index(source)];
            field.is_generated()) {
            if (field.is_stored && find(Source::kRest, out) && find(source, out))
                targets.push_back({name, type});
            continue;
        }
        const std::size_t count_before = targets.size();
        for (std::size_t place = 0; place < sources_.size(); ++place)
            if (sources_[place] == source)
                targets.push_back({name, type, &out.data[place], JsonFields::InRest::kIfMisfit});
        if ((needs_all || is_input_[field_index(source)]) && targets.size() == count_before)
            targets.push_back({name, type, &unseen_.data[i], JsonFields::InRest::kAlways});
        for (JsonFields::Target& target : std::span(targets).subspan(count_before)) {
            target.is_padded = ddl::is_padded(topic_->fields[field_index(source)].type);
            target.column = topic_->fields[field_index(source)].name;
        }
    }
    return targets;
}

void RecordColumns::fill_fields(DataChunk& out) {
    std::vector<JsonFields::Target> targets = targets_in(out);
    Vector* const errors = find(Source::kError, out);
    Vector* const rests = find(Source::kRest, out);
    if (targets.empty() && errors == nullptr) return;
    std::string error;
    std::string rest;
    const bool may_keep_frames = topic_->subjects.encodes_values && !errors && !rests;
    for (std::size_t row = 0; row < chosen_.size(); ++row) {
        const contract::Record& record = chosen_[row];
        if (may_keep_frames && record.decoding == nullptr && serde::read_frame(record.value)) {
            if (!frames_) frames_.emplace(topic_->subjects.schemas, targets);
            if (!frames_->read(record.value, json_, targets, row)) ++misfit_count_;
            continue;
        }
        error.clear();
        if (!json_.read(record.value, targets, row, errors == nullptr ? nullptr : &error,
                        rests == nullptr ? nullptr : &rest))
            ++misfit_count_;
        if (record.decoding && !record.decoding->error.empty())
            error = text_of_bytes(record.decoding->error);
        set_text_if_selected(errors, row, error);
        set_text_if_selected(rests, row, rest);
    }
    for (const JsonFields::Target& target : targets) {
        if (target.vector == nullptr) continue;
        drop_empty_signs(*target.vector, chosen_.size());
        const contract::Field& field = *topic_->find_member(target.name);
        if (field.domain.empty()) continue;
        std::vector<duckdb::sel_t> rows(chosen_.size());
        std::iota(rows.begin(), rows.end(), 0);
        discard_domain_misfits(json_.context(), generation_of, field, *target.vector, rows, errors);
    }
}

void RecordColumns::fill_generated(DataChunk& out, std::int64_t count_before) {
    if (std::ranges::all_of(generations_, std::logical_not())) return;
    std::vector<Vector*> fields(generations_.size());
    for (std::size_t i = 0; i < declared_.size(); ++i) {
        Vector*& vector = fields[field_index(declared_[i].source)];
        vector = find(declared_[i].source, out);
        if (vector == nullptr && i < unseen_.ColumnCount()) vector = &unseen_.data[i];
    }
    std::vector<duckdb::sel_t> rows(chosen_.size());
    std::iota(rows.begin(), rows.end(), 0);
    Vector ignored(duckdb::LogicalType::VARCHAR);
    FlatVector::Validity(ignored).SetAllInvalid(rows.size());
    Vector* const errors = find(Source::kError, out);
    for (std::size_t i = 0; i < fields.size(); ++i) {
        if (!generations_[i]) continue;
        generations_[i]->compute(fields, rows, *fields[i], errors ? errors : &ignored);
        drop_empty_signs(*fields[i], rows.size());
        // A scan may output a column twice.
        for (std::size_t place = 0; place < sources_.size(); ++place)
            if (sources_[place] == source_of_field(i) && &out.data[place] != fields[i])
                out.data[place].Reference(*fields[i]);
    }
    // A record with an invalid input is counted already.
    const auto failures = FlatVector::Validity(ignored).CountValid(rows.size());
    misfit_count_ = std::max(misfit_count_, count_before + static_cast<std::int64_t>(failures));
}

}  // namespace dlog::duck
