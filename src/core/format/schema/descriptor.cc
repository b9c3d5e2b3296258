#include "schema/descriptor.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "protocol/reader.h"
#include "protocol/writer.h"
#include "schema/messages/descriptor.h"

namespace dlog::schema {

namespace {

using Stored = StoredDescriptor;
constexpr std::int8_t kUnset = -1;

template <class Enum>
std::int8_t code_of(Enum value) {
    return static_cast<std::int8_t>(value);
}

template <class Enum>
std::int8_t code_of(std::optional<Enum> value) {
    return value ? code_of(*value) : kUnset;
}

std::vector<Stored::StoredColumn> stored_columns(const std::vector<Column>& columns) {
    std::vector<Stored::StoredColumn> stored;
    for (const Column& one : columns)
        stored.push_back({one.name, one.type, one.is_key, one.is_required, one.default_value,
                          one.member_clause, one.generation, one.is_stored, one.domain});
    return stored;
}

std::vector<Stored::StoredOption> stored_options(const auto& options) {
    std::vector<Stored::StoredOption> stored;
    for (const auto& [name, value] : options) stored.push_back({name, value});
    return stored;
}

void store_table(const Descriptor& from, Stored& to) {
    to.kind = code_of(from.declared_kind);
    to.model = code_of(from.declared_model);
    to.validation = code_of(from.declared_validation);
    to.rejection = code_of(from.declared_rejection);
    to.columns = stored_columns(from.schema.columns);
    for (const auto& [id, member] : from.schema.dropped) to.dropped.push_back({id, member});
    for (const Constraint& one : from.constraints)
        to.constraints.push_back(
            {one.name, code_of(one.kind), one.columns, one.condition, one.table, one.table_columns,
             code_of(one.on_delete), code_of(one.on_update), one.is_deferrable, one.is_deferred,
             one.is_always, one.is_unique, one.has_equal_nulls, one.method, one.keys});
    for (const Index& one : from.indexes) {
        to.indexes.push_back({one.name, one.kind, one.label, {}, stored_options(one.options)});
        for (const auto& [name, is_descending, has_nulls_first, operator_class] : one.columns)
            to.indexes.back().columns.push_back(
                {name, is_descending, has_nulls_first, operator_class});
    }
    for (const auto& [kind, name, text] : from.comments) to.comments.push_back({kind, name, text});
    to.clustering = from.clustering;
    to.has_events = from.conversion.has_events;
    to.key_format = from.conversion.key_format;
    to.time_unit = code_of(from.conversion.time_unit);
    to.decimals = code_of(from.conversion.decimals);
    to.holds_leases = from.holds_leases;
}

void store_objects(const Descriptor& from, Stored& to) {
    to.view = from.view;
    to.view_sha256 = from.view_columns.query_sha256;
    to.view_columns = stored_columns(from.view_columns.columns);
    to.live_query = from.live.query;
    for (const auto& [topic, hash] : from.live.inputs) to.live_inputs.push_back({topic, hash});
    to.live_owner = from.live.owner;
    if (const auto& one = from.sequence)
        to.sequence = {one->type,  one->increment,  one->least,       one->most,        one->start,
                       one->cache, one->is_cycling, one->owner_table, one->owner_column};
    if (const auto& one = from.external)
        to.external = {code_of(one->kind), one->url, one->format, stored_options(one->options)};
    to.object = from.object;
    if (const auto& one = from.pipeline)
        to.pipeline = {one->input,
                       one->starts_at_earliest,
                       one->rule,
                       one->outputs,
                       one->module.sha256,
                       static_cast<std::int64_t>(one->module.bytes),
                       stored_options(one->environment),
                       one->signature,
                       one->function,
                       one->webhook};
    to.pipeline_owner = from.pipeline_owner;
    to.authors = from.authors;
    to.sql_hash = from.dependencies.sql_hash;
    for (const Dependency& one : from.dependencies.objects) {
        to.dependencies.push_back({one.written, one.topic, {}, one.is_approximate});
        for (const auto& [written, member] : one.columns)
            to.dependencies.back().columns.push_back({written, member});
    }
}

/// Converts a stored descriptor, and notes whether all its enums were in range.
class Loader {
  public:
    std::optional<Descriptor> load(const Stored& from) {
        Descriptor to;
        load_table(from, to);
        load_objects(from, to);
        return is_valid_ ? std::optional(std::move(to)) : std::nullopt;
    }

  private:
    template <class Enum>
    Enum value_of(std::int8_t code, Enum last) {
        const bool is_known = code >= 0 && code <= code_of(last);
        is_valid_ = is_valid_ && is_known;
        return is_known ? static_cast<Enum>(code) : last;
    }
    template <class Enum>
    std::optional<Enum> optional_of(std::int8_t code, Enum last) {
        return code == kUnset ? std::nullopt : std::optional(value_of(code, last));
    }

    static std::vector<Column> columns_of(const std::vector<Stored::StoredColumn>& stored) {
        std::vector<Column> columns;
        for (const Stored::StoredColumn& one : stored)
            columns.push_back({one.name, one.type, one.is_key, one.is_required, one.default_value,
                               one.member_clause, one.generation, one.is_stored, one.domain});
        return columns;
    }

    void load_table(const Stored& from, Descriptor& to) {
        to.declared_kind = optional_of(from.kind, Kind::kTable);
        to.declared_model = optional_of(from.model, Model::kGraph);
        to.declared_validation = optional_of(from.validation, true);
        to.declared_rejection = optional_of(from.rejection, true);
        to.schema.columns = columns_of(from.columns);
        for (const auto& [id, member] : from.dropped) to.schema.dropped.emplace(id, member);
        for (const auto& one : from.constraints)
            to.constraints.push_back({one.name, value_of(one.kind, ConstraintKind::kIndex),
                                      one.columns, one.condition, one.table, one.table_columns,
                                      value_of(one.on_delete, KeyAction::kSetDefault),
                                      value_of(one.on_update, KeyAction::kSetDefault),
                                      one.is_deferrable, one.is_deferred, one.is_always,
                                      one.is_unique, one.has_equal_nulls, one.method, one.keys});
        for (const auto& one : from.indexes) {
            Index& index = to.indexes.emplace_back(one.name, one.kind, one.label);
            for (const auto& [name, is_descending, has_nulls_first, operator_class] : one.columns)
                index.columns.push_back({name, is_descending, has_nulls_first, operator_class});
            for (const auto& [name, value] : one.options) index.options.emplace(name, value);
        }
        for (const auto& [kind, name, text] : from.comments)
            to.comments.push_back({kind, name, text});
        to.clustering = from.clustering;
        to.conversion = {from.has_events, from.key_format,
                         optional_of(from.time_unit, Conversion::TimeUnit::kNanoseconds),
                         optional_of(from.decimals, Conversion::Decimals::kString)};
        to.holds_leases = from.holds_leases;
    }

    void load_objects(const Stored& from, Descriptor& to) {
        to.view = from.view;
        to.view_columns = {from.view_sha256, columns_of(from.view_columns)};
        to.live = {.query = from.live_query, .owner = from.live_owner};
        for (const auto& [topic, hash] : from.live_inputs) to.live.inputs.push_back({topic, hash});
        if (const auto& one = from.sequence)
            to.sequence = {one->type,       one->increment,   one->least,
                           one->most,       one->start,       one->cache,
                           one->is_cycling, one->owner_table, one->owner_column};
        if (const auto& one = from.external) {
            to.external = {value_of(one->kind, External::Kind::kLocation), one->url, one->format};
            for (const auto& [name, value] : one->options)
                to.external->options.emplace(name, value);
        }
        to.object = from.object;
        if (const auto& one = from.pipeline) {
            to.pipeline = {one->input,
                           one->starts_at_earliest,
                           one->rule,
                           one->outputs,
                           {one->module_sha256, static_cast<std::size_t>(one->module_bytes)},
                           {},
                           one->signature,
                           one->function,
                           one->webhook};
            for (const auto& [name, value] : one->environment)
                to.pipeline->environment.emplace_back(name, value);
        }
        to.pipeline_owner = from.pipeline_owner;
        to.authors = from.authors;
        to.dependencies.sql_hash = from.sql_hash;
        for (const auto& one : from.dependencies) {
            Dependency& object = to.dependencies.objects.emplace_back(one.written, one.topic);
            object.is_approximate = one.is_approximate;
            for (const auto& [written, member] : one.columns)
                object.columns.push_back({written, member});
        }
    }

    bool is_valid_ = true;
};

}  // namespace

Model Descriptor::model() const {
    return declared_model.value_or(has_primary_key() ? Model::kTable : Model::kLog);
}

bool Descriptor::is_keyless_table() const {
    return declared_kind == Kind::kTable && !is_live() && !has_primary_key();
}

bool Descriptor::has_row_ids() const {
    return is_keyless_table() && model() == Model::kTable;
}

bool Descriptor::is_validated() const {
    if (declared_validation) return *declared_validation;
    // Only SQL writes a view, whose columns may be changed for it.
    if (is_live() || !has_schema()) return false;
    const auto is_required = [](const Column& one) {
        return one.is_required && !one.is_generated();
    };
    return is_table() || !constraints.empty() || std::ranges::any_of(schema.columns, is_required);
}

bool Descriptor::rejects_undeclared_members() const {
    return declared_rejection.value_or(is_table() && model() <= Model::kTable &&
                                       !conversion.has_events);
}

struct SharedDescriptor::Contents {
    Descriptor descriptor;
    std::string stored;
};

SharedDescriptor::SharedDescriptor(Descriptor descriptor) {
    if (descriptor == Descriptor()) return;
    Stored stored;
    store_table(descriptor, stored);
    store_objects(descriptor, stored);
    protocol::Writer writer;
    const bool is_written = stored.encode(writer, Stored::kHighestVersion).has_value();
    DLOG_ASSERT(is_written);
    contents_ = std::make_shared<const Contents>(std::move(descriptor),
                                                 std::string(as_text(writer.take().view())));
}

std::optional<SharedDescriptor> SharedDescriptor::decode(std::string bytes) {
    SharedDescriptor shared;
    if (bytes.empty()) return shared;
    protocol::Reader reader(as_bytes(bytes));
    const auto stored = Stored::decode(reader, Stored::kHighestVersion);
    auto descriptor = stored && reader.finish() ? Loader().load(*stored) : std::nullopt;
    if (!descriptor) return std::nullopt;
    shared.contents_ = std::make_shared<const Contents>(*std::move(descriptor), std::move(bytes));
    return shared;
}

const Descriptor& SharedDescriptor::operator*() const {
    static const Descriptor kEmpty;
    return contents_ ? contents_->descriptor : kEmpty;
}

std::string_view SharedDescriptor::stored() const {
    return contents_ ? contents_->stored : std::string_view();
}

}  // namespace dlog::schema
