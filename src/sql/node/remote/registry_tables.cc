#include "remote/registry_tables.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/json_text.h"
#include "base/row_id.h"
#include "base/sqlstate.h"
#include "builtins/json_parts.h"
#include "schema/authors.h"
#include "serde/decoding/record_encoder.h"
#include "serde/frame.h"

namespace dlog::remote {

namespace {

/// Every column is nullable, because an invalid record has no values.
void derive_fields(contract::Topic& topic) {
    const serde::Codec& codec = topic.subjects.schemas->value.latest().codec;
    schema::AuthorList authors(topic.authors);
    std::set<std::string> names;
    for (const schema::Column& column : codec.columns(topic.subjects.message)) {
        contract::Field field{
            .name = column.name, .type = column.type, .default_value = column.default_value};
        // SQL's names are case-insensitive, unlike those of a schema.
        for (int n = 2; field.name.empty() || !names.insert(lower_ascii(field.name)).second; ++n)
            field.name = column.name + '_' + std::to_string(n);
        field.set_member(column.member());
        // A default from the registry has no privileges.
        authors.complete(field.default_value);
        topic.fields.push_back(std::move(field));
    }
    topic.authors = authors.text();
}

contract::Error schema_violation(const contract::Topic& topic, const std::string& reason) {
    return {.sqlstate = sqlstate::kCheckViolation,
            .message = "new row for relation \"" + topic.name + "\" violates " + reason,
            .hint = "Rows are written with the subject's latest version in the schema registry."};
}

}  // namespace

bool has_several_messages(const decoding::TopicSchemas& schemas) {
    return schemas.value.exists() && schemas.value.latest().codec.messages().size() > 1;
}

std::optional<std::string> find_message(const decoding::TopicSchemas& schemas,
                                        const contract::Records& stored) {
    for (const contract::Record& record : stored.all()) {
        const auto frame = serde::read_frame(record.value);
        const auto* const writer = frame ? schemas.value.find(frame->schema_id) : nullptr;
        if (writer == nullptr) continue;
        if (std::string name = writer->codec.message_of(frame->payload); !name.empty()) return name;
    }
    return std::nullopt;
}

void apply_subjects(contract::Topic& topic, contract::Subjects subjects) {
    subjects.encodes_values = subjects.schemas && subjects.schemas->value.exists();
    topic.subjects = std::move(subjects);
    if (!topic.subjects.encodes_values) return;
    const auto messages = topic.subjects.schemas->value.latest().codec.messages();
    std::string& message = topic.subjects.message;
    if (std::ranges::find(messages, message) == messages.end())
        message = messages.empty() ? "" : messages.front();
    if (topic.fields.empty()) derive_fields(topic);
}

RowEncoder::RowEncoder(contract::TopicPtr topic) : topic_(std::move(topic)) {
    if (!topic_->subjects.encodes_values || topic_->is_document()) return;
    const serde::Codec& codec = topic_->subjects.schemas->value.latest().codec;
    // In JSON, an absent member is NULL, and the schema decides on unknown ones.
    if (codec.type() == serde::SchemaType::kJson) return;
    for (const schema::Column& column : codec.columns(topic_->subjects.message))
        members_[column.member()].is_in_schema = true;
    if (members_.empty()) return;
    for (const contract::Field& field : topic_->fields) members_[field.member()].field = &field;
}

std::string RowEncoder::adapt(std::string_view row) const {
    // An explicit `_value` may be invalid JSON, and must stay so. Keyed tables have none.
    const bool is_keyed = topic_->is_keyed();
    std::string adapted(is_keyed ? "{" : row.substr(0, row.size() - 1));
    std::set<std::string> present;
    bool is_empty = true;
    for (const auto& [quoted, value] : builtins::children_of(row)) {
        const std::string& name = *present.insert(builtins::string_in(quoted)).first;
        const auto known = members_.find(name);
        const Member member = known == members_.end() ? Member() : known->second;
        // The record key holds a key column.
        if (!member.is_in_schema && member.field != nullptr && member.field->is_key) continue;
        if (is_keyed) adapted.append(is_empty ? "" : ",").append(quoted).append(":").append(value);
        is_empty = false;
    }
    // A row omits its NULLs, but an omitted field would take its default.
    for (const auto& [name, member] : members_) {
        if (!member.is_in_schema || member.field == nullptr || present.contains(name)) continue;
        if (!std::exchange(is_empty, false)) adapted += ',';
        append_json_string(adapted, name);
        adapted += ":null";
    }
    return adapted + '}';
}

contract::Result<void> RowEncoder::encode(contract::NewRecord& record) const {
    const decoding::TopicSchemas& schemas = *topic_->subjects.schemas;
    if (schemas.has_write_rules && record.value) {
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "the schema of \"" + topic_->name +
                                  "\" has a ruleSet, which only serializers can apply",
                              "Write the rows with a Kafka producer.");
    }
    const bool has_row_id = record.key && topic_->is_keyless_table() && is_row_id(*record.key);
    if (record.key && !has_row_id && schemas.key.exists() && !serde::read_frame(*record.key)) {
        if (topic_->has_primary_key() && record.value) {
            return contract::fail(sqlstate::kFeatureNotSupported,
                                  "cannot write keys of subject " + schemas.key.name +
                                      " to a table with a PRIMARY KEY",
                                  "Write the rows with a Kafka producer.");
        }
        if (!topic_->has_primary_key()) {
            auto key = decoding::encode_key(schemas, *record.key);
            if (!key) return std::unexpected(schema_violation(*topic_, key.error()));
            record.key = *std::move(key);
        }
    }
    if (!record.value || !schemas.value.exists() || serde::read_frame(*record.value)) return {};
    if (!members_.empty() && record.value->starts_with('{') && record.value->ends_with('}'))
        record.value = adapt(*record.value);
    auto value = decoding::encode_value(schemas, *record.value, topic_->subjects.message);
    if (!value) return std::unexpected(schema_violation(*topic_, value.error()));
    record.value = *std::move(value);
    return {};
}

}  // namespace dlog::remote
