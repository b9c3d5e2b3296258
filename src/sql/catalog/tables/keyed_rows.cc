#include "tables/keyed_rows.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/common/types/hash.hpp>

#include "base/assert.h"
#include "base/hex.h"
#include "base/key_partition.h"
#include "base/parse_number.h"
#include "base/row_id.h"
#include "base/row_key.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/sort_key.h"
#include "duck/vectors.h"
#include "serde/cdc/event_reader.h"
#include "serde/decoding/table_keys.h"
#include "tables/row_records.h"
#include "tables/table_expressions.h"
#include "translate/usertypes/domains.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;
using duckdb::Vector;
using namespace duckdb_yyjson;  // NOLINT(google-build-using-namespace): a C library, wrapped

/// A longer key is not a valid primary key. The `key` column then has its prefix and a hash.
constexpr std::size_t kKeyBytesMax = std::size_t{2} << 20;

void set_text_or_null(Vector& vector, std::size_t row, std::string_view text) {
    if (text.empty()) return FlatVector::SetNull(vector, row, true);
    set_text(vector, row, text);
}

/// Escapes invalid UTF-8 like a BLOB literal (`\xFF`), because DuckDB strings must be valid UTF-8.
std::optional<std::string> escaped(std::string_view bytes) {
    if (Value::StringIsValid(bytes.data(), bytes.size())) return std::nullopt;
    return duckdb::Blob::ToString(
        duckdb::string_t(bytes.data(), static_cast<std::uint32_t>(bytes.size())));
}

template <class T>
bool store_integer(std::string_view text, Vector& vector, std::size_t row) {
    T number = 0;
    if (!parse_into(text, number)) return false;
    FlatVector::GetData<T>(vector)[row] = number;
    return true;
}

/// Parses the text of a key column as `type`. Returns false if it is invalid.
bool store_text_as(const LogicalType& type, std::string_view text, Vector& vector,
                   std::size_t row) {
    if (type.id() == LogicalTypeId::BIGINT && store_integer<std::int64_t>(text, vector, row))
        return true;
    if (type.id() == LogicalTypeId::INTEGER && store_integer<std::int32_t>(text, vector, row))
        return true;
    if (type.id() == LogicalTypeId::VARCHAR && !type.IsJSONType()) {
        set_text(vector, row, text);
        return true;
    }
    Value value;
    std::string reason;
    if (!Value(std::string(text)).DefaultTryCastAs(type, value, &reason, false)) return false;
    if (value.IsNull()) return false;
    vector.SetValue(row, value);
    return true;
}

std::string key_type_name(const JsonFields::Target& part) {
    if (is_jsonb(part.type)) return "JSONB without trailing zeros";
    return part.is_padded ? "CHAR without trailing spaces" : part.type.ToString();
}

/// Appends one column to a composite key.
void append_part(const LogicalType& type, std::string_view text, std::string& list) {
    append_key_column(list, text, type.IsNumeric() || type.id() == LogicalTypeId::BOOLEAN);
}

/// Returns the text that `RowKeys` writes for a cell.
std::string cell_text(const Vector& vector, std::size_t row) {
    switch (vector.GetType().id()) {
        case LogicalTypeId::BIGINT:
            return std::to_string(FlatVector::GetData<std::int64_t>(vector)[row]);
        case LogicalTypeId::INTEGER:
            return std::to_string(FlatVector::GetData<std::int32_t>(vector)[row]);
        case LogicalTypeId::VARCHAR:
            return FlatVector::GetData<duckdb::string_t>(vector)[row].GetString();
        default:
            return vector.GetValue(row).DefaultCastAs(LogicalType::VARCHAR).ToString();
    }
}

/// Without the schema, every key would be invalid, and a lookup would silently find no row.
void require_key_schema(const contract::Topic& topic) {
    const auto id = topic.cdc && topic.cdc->keys ? topic.cdc->keys->schema_id() : std::nullopt;
    const auto& schemas = topic.subjects.schemas;
    if (!id || (schemas && schemas->key.find(*id))) return;
    raise(sqlstate::kObjectNotInPrerequisiteState,
          "the keys of \"" + topic.name + "\" have schema id " + std::to_string(*id) +
              ", which is not a version of subject " + topic.name + "-key",
          "Register that schema under this subject.");
}

}  // namespace

std::optional<std::string> formatted_key(const contract::Topic& topic, std::string_view key) {
    if (!topic.cdc || !topic.cdc->keys) return std::nullopt;
    require_key_schema(topic);
    return decoding::stored_key(*topic.cdc->keys, topic.subjects.schemas.get(), key);
}

std::int32_t home_of(const contract::Topic& topic, std::string_view key) {
    require_key_schema(topic);
    if (topic.partition_count == 1) return 0;
    if (topic.is_keyless_table()) return partition_for_row_id(as_bytes(key), topic.partition_count);
    const std::optional<std::string> stored = formatted_key(topic, key);
    return partition_for_key(as_bytes(stored ? *stored : key), topic.partition_count);
}

std::string new_row_id(const contract::Topic& topic, std::optional<std::int32_t> partition) {
    // A time in microseconds that increases with each call, and a random number of this process.
    static const std::uint64_t process = [] {
        std::random_device entropy;
        return std::uniform_int_distribution<std::uint64_t>(0, (1ULL << 48) - 1)(entropy);
    }();
    static std::atomic<std::int64_t> last = 0;
    const std::int64_t now =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
    std::int64_t seen = last;
    while (!last.compare_exchange_weak(seen, std::max(seen + 1, now))) continue;
    const auto time = static_cast<std::uint64_t>(std::max(seen + 1, now));
    const auto count = static_cast<std::uint64_t>(topic.partition_count);
    return row_id(partition.value_or(static_cast<std::int32_t>(duckdb::Hash(time) % count)),
                  's' + hex(time, 14) + hex(process, 12));
}

std::optional<std::int32_t> misplaced_in(const contract::Topic& topic, std::int32_t partition,
                                         std::string_view key) {
    if (home_of(topic, key) == partition) return std::nullopt;
    return partition;
}

std::optional<std::string> escaped_key(std::string_view key) {
    if (key.size() <= kKeyBytesMax) return escaped(key);
    const std::string_view start = key.substr(0, 100);
    return escaped(start).value_or(std::string(start)) + "..." +
           std::to_string(duckdb::Hash(key.data(), key.size()));
}

RowShape::RowShape(const KeyedTable& table, std::optional<std::int32_t> of_partition)
    : types(KeyedRows::types(table)),
      topic(table.topic()),
      partition(of_partition),
      is_document(table.topic()->is_document()),
      is_facts(table.topic()->model == "facts"),
      is_graph(table.topic()->model == "graph") {
    for (const Source source : table.sources())
        fields.push_back(table.topic()->fields[field_index(source)]);
    depends_on_zone = std::ranges::any_of(types, [](const LogicalType& type) {
        return type.IsNested() &&
               (duckdb::TypeVisitor::Contains(type, LogicalTypeId::TIMESTAMP_TZ) ||
                duckdb::TypeVisitor::Contains(type, LogicalTypeId::TIME_TZ));
    });
}

duckdb::vector<std::string> KeyedRows::names(const KeyedTable& table) {
    duckdb::vector<std::string> names;
    for (std::size_t i = 0; i < table.sources().size(); ++i)
        names.push_back("c" + std::to_string(i));
    names.insert(names.end(), {"key", "rest", "error", "moment", "pos", "part", "gone"});
    return names;
}

duckdb::vector<LogicalType> KeyedRows::types(const KeyedTable& table) {
    duckdb::vector<LogicalType> types = table.GetTypes();
    types.insert(types.end(), {LogicalType::VARCHAR, LogicalType::JSON(), LogicalType::VARCHAR,
                               LogicalType::TIMESTAMP_TZ, LogicalType::BIGINT, LogicalType::INTEGER,
                               LogicalType::BOOLEAN});
    return types;
}

KeyedRows::KeyedRows(duckdb::ClientContext& context, const RowShape& shape, std::size_t capacity)
    : own_count_(shape.fields.size()),
      is_document_(shape.is_document),
      topic_(shape.topic),
      partition_(shape.partition),
      json_(context) {
    chunk_.Initialize(duckdb::Allocator::DefaultAllocator(), shape.types, capacity);
    if (!shape.is_graph && !shape.is_facts) json_.report_misspellings(topic_);
    for (std::size_t i = 0; i < own_count_; ++i) {
        const contract::Field& field = shape.fields[i];
        if (field.is_generated()) {
            if (field.is_stored) fields_.push_back({field.member(), chunk_.data[i].GetType()});
            continue;
        }
        fields_.push_back({field.member(), chunk_.data[i].GetType(), &chunk_.data[i]});
        fields_.back().is_padded = ddl::is_padded(field.type);
        if (field.is_key) {
            key_.push_back(fields_.back());
            continue;
        }
        // An UPDATE of other columns must keep a value that does not fit.
        fields_.back().in_rest = JsonFields::InRest::kIfMisfit;
        fields_.back().column = field.name;
    }
    const auto is_computed = [](const auto& one) {
        return one.is_generated() || !one.domain.empty();
    };
    if (std::ranges::none_of(shape.fields, is_computed)) return;
    DLOG_ASSERT(shape.fields == topic_->fields, topic_->name);
    generations_ = generations_of(context, *topic_);
    for (std::size_t i = 0; i < own_count_; ++i) vectors_.push_back(&chunk_.data[i]);
}

duckdb::DataChunk& KeyedRows::chunk() {
    Vector& errors = chunk_.data[own_count_ + static_cast<std::size_t>(RowPart::kError)];
    // A lookup by key must find the same rows as a scan, so keys are not checked.
    for (std::size_t i = 0; i < vectors_.size(); ++i)
        if (const contract::Field& field = topic_->fields[i]; !field.is_key && !generations_[i])
            discard_domain_misfits(json_.context(), generation_of, field, *vectors_[i],
                                   ungenerated_, &errors);
    for (std::size_t i = 0; i < generations_.size(); ++i)
        if (generations_[i])
            generations_[i]->compute(vectors_, ungenerated_, *vectors_[i], &errors);
    ungenerated_.clear();
    return chunk_;
}

void KeyedRows::add(const contract::Record& record, std::optional<std::int32_t> misplaced) {
    const idx_t row = chunk_.size();
    const auto part = [&](RowPart which) -> Vector& {
        return chunk_.data[own_count_ + static_cast<std::size_t>(which)];
    };
    const bool is_gone = record.value.data() == nullptr;
    error_.clear();
    // One record must not make its table unreadable. Escaping can expand each byte to four.
    const bool is_too_long = !fits_value_limit(4 * record.value.size());
    const std::string_view whole = is_too_long ? std::string_view() : record.value;
    const auto [value, unread] = topic_->cdc && topic_->cdc->unwraps_values
                                     ? cdc::split_error(whole, event_)
                                     : cdc::EventRow{whole};
    if (is_document_)
        read_document(value, row);
    else
        json_.read(value, fields_, row, &error_, &rest_);
    if (!unread.empty()) error_ = unread;
    if (is_too_long)
        error_ = "the value has " + std::to_string(record.value.size()) +
                 " bytes, which is too long for sql.memory.bytes";
    FlatVector::GetData<std::int32_t>(part(RowPart::kPartition))[row] =
        read_key(record.key, misplaced ? misplaced : partition_, row);
    const auto key = escaped_key(record.key);
    set_text(part(RowPart::kKey), row, key ? *key : record.key);
    set_text_or_null(part(RowPart::kRest), row, rest_);
    set_text_or_null(part(RowPart::kError), row, error_);
    FlatVector::GetData<std::int64_t>(part(RowPart::kTimestamp))[row] =
        microseconds(record.timestamp_ms);
    FlatVector::GetData<std::int64_t>(part(RowPart::kOffset))[row] = record.offset;
    FlatVector::GetData<bool>(part(RowPart::kGone))[row] = is_gone;
    for (std::size_t i = 0; i < generations_.size(); ++i)
        if (generations_[i]) FlatVector::SetNull(*vectors_[i], row, true);
    if (!generations_.empty() && !is_gone) ungenerated_.push_back(static_cast<duckdb::sel_t>(row));
    chunk_.SetCardinality(row + 1);
}

void KeyedRows::read_document(std::string_view value, std::size_t row) {
    const auto& column = *std::ranges::find_if(fields_, [&](const JsonFields::Target& field) {
        return std::ranges::find(key_, field.name, &JsonFields::Target::name) == key_.end();
    });
    if (column.type.InternalType() != duckdb::PhysicalType::VARCHAR)
        error_ = column.name + ": a document's column must be JSON or text";
    if (is_jsonb(column.type) && value.data() != nullptr) {
        if (store_jsonb(value, *column.vector, row)) return;
        error_ = column.name + ": the value is not valid JSON";
    }
    if (column.type.IsJSONType() && value.data() != nullptr) {
        yyjson_read_err reason{};
        if (!reader_.read(value, reason))
            error_ = column.name + ": the value is not valid JSON: " + reason.msg;
    }
    if (value.data() == nullptr || !error_.empty())
        return FlatVector::SetNull(*column.vector, row, true);
    const auto text = escaped(value);
    set_text(*column.vector, row, text ? *text : value);
}

std::int32_t KeyedRows::read_key(std::string_view key, std::optional<std::int32_t> found_in,
                                 std::size_t row) {
    const std::int32_t home = home_of(*topic_, key);
    const std::int32_t partition = found_in.value_or(home);
    if (key_.empty()) return partition;  // a materialized view
    for (const auto& part : key_) FlatVector::SetNull(*part.vector, row, false);
    const std::string misfit = fill_key(key, row);
    // The wrong-partition error overrides all others, because clients use it to filter out such
    // records.
    if (partition != home)
        error_ = std::string(kWrongPartitionError) + std::to_string(home) +
                 ": write with Java's partitioner, which librdkafka calls murmur2_random";
    else if (misfit.empty())
        return partition;
    for (const auto& part : key_) FlatVector::SetNull(*part.vector, row, true);
    if (error_.empty()) error_ = misfit;
    return partition;
}

std::string KeyedRows::fill_key(std::string_view key, std::size_t row) {
    if (key.size() > kKeyBytesMax) return "the key is longer than 2 MiB";
    if (topic_->cdc && topic_->cdc->keys && key.starts_with(decoding::kMisfitKeyMark))
        return "the key is not spelled as the table's key.format";
    if (!Value::StringIsValid(key.data(), key.size())) return "the key is not valid UTF-8";
    if (key_.size() > 1) return fill_list(key, row);
    const auto& part = key_.front();
    const bool fits = store_part(part, key, row);
    if (fits && cell_text(*part.vector, row) == key) return {};
    return part.name + ": the key \"" + shortened(std::string(key)) + "\" is not a valid " +
           key_type_name(part) + (fits ? " in canonical form" : "");
}

std::string KeyedRows::fill_list(std::string_view key, std::size_t row) {
    yyjson_read_err reason{};
    const JsonDocument document = list_reader_.read(key, reason, YYJSON_READ_NUMBER_AS_RAW);
    yyjson_val* const list = yyjson_doc_get_root(document.get());
    if (yyjson_arr_size(list) != key_.size())
        return "the key is not a JSON array of length " + std::to_string(key_.size());
    list_.clear();
    for (std::size_t i = 0; i < key_.size(); ++i) {
        const auto& part = key_[i];
        yyjson_val* const value = yyjson_arr_get(list, i);
        std::string other;
        if (!yyjson_is_str(value)) other = JsonText(value).view();
        std::string_view text = other;
        if (yyjson_is_str(value)) text = {yyjson_get_str(value), yyjson_get_len(value)};
        if (!store_part(part, text, row))
            return part.name + ": \"" + shortened(std::string(text)) + "\" is not a valid " +
                   key_type_name(part);
        // A string is stored unchanged, but other types may have a different canonical form.
        if (part.type.id() != LogicalTypeId::VARCHAR) {
            other = cell_text(*part.vector, row);
            text = other;
        }
        append_part(part.type, text, list_);
    }
    list_ += ']';
    return list_ == key ? "" : "the key is not a canonical JSON array";
}

bool KeyedRows::store_part(const JsonFields::Target& part, std::string_view text, std::size_t row) {
    if (part.is_padded && text.ends_with(' ')) return false;  // SQL looks up the trimmed key.
    if (is_jsonb(part.type))
        return store_jsonb(text, *part.vector, row) && is_canonical_key(part.vector->GetValue(row));
    if (!part.type.IsJSONType()) return store_text_as(part.type, text, *part.vector, row);
    yyjson_read_err reason{};
    // `schema.validation` also rejects numbers outside the range of a double.
    if (!reader_.read(text, reason, YYJSON_READ_NOFLAG)) return false;
    set_text(*part.vector, row, text);
    return true;
}

void KeyedRows::clear() {
    chunk_.Reset();
    ungenerated_.clear();
}

RowKeys::RowKeys(const KeyedTable& table) : table_(table), columns_(table.key_columns()) {
    for (const std::size_t column : columns_) {
        const LogicalType& type = table.GetColumn(duckdb::LogicalIndex(column)).Type();
        if (contains_jsonb(type) || has_inexact_equality(type)) checked_columns_.push_back(column);
    }
}

std::vector<std::optional<std::string>> RowKeys::read(duckdb::DataChunk& rows) const {
    std::vector<std::optional<std::string>> keys(rows.size(), std::string());
    const bool is_list = columns_.size() > 1;
    for (const std::size_t column : columns_) {
        Vector& vector = rows.data[column];
        Vector cells(LogicalType::VARCHAR, rows.size());
        duckdb::VectorOperations::DefaultCast(vector, cells, rows.size());
        const Texts texts(cells, rows.size());
        for (idx_t row = 0; row < rows.size(); ++row) {
            const auto text = texts.at(row);
            if (!text) keys[row].reset();
            if (!keys[row]) continue;
            if (is_list)
                append_part(vector.GetType(), *text, *keys[row]);
            else
                keys[row] = *text;
        }
    }
    for (auto& key : keys)
        if (is_list && key) *key += ']';
    return keys;
}

void RowKeys::check_new(const duckdb::DataChunk& rows, idx_t row) const {
    for (const std::size_t column : checked_columns_)
        expect_canonical_key(rows.GetValue(column, row));
}

void RowKeys::reject_null(const duckdb::DataChunk& rows, idx_t row) const {
    const auto is_null = [&](std::size_t column) { return rows.GetValue(column, row).IsNull(); };
    reject_null_in(table_, *std::ranges::find_if(columns_, is_null));
}

}  // namespace dlog::duck
