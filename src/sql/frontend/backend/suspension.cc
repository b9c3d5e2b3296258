// Saves an idle session and continues it in another process, as CockroachDB's session migration
// does (docs/decisions/0084-suspended-sessions.md).
#include <utility>
#include <variant>

#include "backend/backend.h"
#include "backend/messages/saved_session.h"
#include "backend/responses.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "protocol/record_variant.h"

namespace dlog::backend {

namespace {

std::string description_of(std::span<const contract::Column> columns) {
    wire::Output output;
    write_row_description(output, columns, {}, pgtypes::Style().encoding);
    return std::string(as_text(output.view()));
}

}  // namespace

Buffer Backend::save(contract::Session& session) {
    if (session.transaction() != contract::TransactionState::kNone || !portals_.empty() ||
        has_engine_settings_)
        return {};
    const auto sequences = session.save();
    if (!sequences) return {};
    SavedSession saved;
    const wire::Settings::Changes settings = client_.changes();
    for (const auto& [name, value] : settings.of_session)
        saved.settings.push_back({as_bytes(name), as_bytes(value)});
    const auto reset_values = client_.reset_values();
    for (const auto& [name, value] : reset_values)
        if (name.contains('.')) saved.defined.push_back({as_bytes(name)});
    for (const auto& [key, value] : *sequences) saved.sequences.push_back({as_bytes(key), value});
    std::deque<std::string> descriptions;
    for (const auto& [name, one] : statements_) {
        // These are bound to other statements, whose names may have been reused since.
        const SqlToken first = SqlLexer(one->text).next();
        if (!name.empty() && (first.is("execute") || first.is("prepare") || first.is("declare")))
            return {};
        descriptions.push_back(one->saved_description.value_or(description_of(one->columns())));
        saved.statements.push_back({as_bytes(name), as_bytes(one->text), one->declared_types,
                                    one->parameters, as_bytes(descriptions.back()),
                                    as_bytes(one->command), one->made_us});
    }
    protocol::Writer writer;
    if (!protocol::write_record(writer, std::variant<SavedSession>(std::move(saved)))) return {};
    Buffer state = writer.take();
    return state.size() <= wire::kSavedSessionBytesMax ? state : Buffer();
}

bool Backend::restore(contract::Session& session, ByteView state) {
    const auto record = protocol::read_record<std::variant<SavedSession>>(state);
    if (!record) return false;
    const SavedSession& saved = std::get<SavedSession>(*record);
    for (const auto& one : saved.defined)
        (void)client_.set(as_text(one.name), "", /*is_local=*/true);
    wire::Settings::Changes settings;
    for (const auto& one : saved.settings)
        settings.of_session.emplace(as_text(one.name), as_text(one.value));
    client_.restore(std::move(settings));
    client_.end_transaction(true);
    std::vector<contract::SavedValue> sequences;
    for (const auto& one : saved.sequences)
        sequences.push_back({std::string(as_text(one.key)), one.value});
    session.restore(sequences);
    for (const auto& one : saved.statements) {
        const auto prepared = std::make_shared<Prepared>();
        prepared->text = as_text(one.text);
        prepared->declared_types = one.declared_types;
        prepared->parameters = one.parameters;
        prepared->saved_description = as_text(one.description);
        prepared->command = as_text(one.command);
        prepared->made_us = one.made_us;
        statements_.emplace(as_text(one.name), prepared);
    }
    // The client already knows these values.
    wire::Output discarded;
    client_.report(discarded);
    return node_.rest(session).has_value();
}

contract::Result<Backend::PreparedPtr> Backend::find_statement(Turn& turn, std::string_view name) {
    const auto found = statements_.find(name);
    if (found == statements_.end())
        return contract::fail(sqlstate::kInvalidStatementName,
                              "prepared statement \"" + std::string(name) + "\" does not exist");
    const PreparedPtr saved = found->second;
    if (!saved->saved_description) return saved;
    DLOG_TRY_ASSIGN(const PreparedPtr prepared,
                    prepare(turn, saved->text, saved->declared_types, saved->command));
    // The client decodes rows, and encodes parameters, by the description that it has cached.
    if (description_of(prepared->columns()) != saved->saved_description)
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "cached plan must not change result type");
    // A COPY points into its text, so the object cannot be copied. Nothing else refers to it yet.
    Prepared& fresh = *std::const_pointer_cast<Prepared>(prepared);
    fresh.parameters = saved->parameters;
    fresh.made_us = saved->made_us;
    return found->second = prepared;
}

}  // namespace dlog::backend
