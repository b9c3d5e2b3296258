#include "commands/search_index_ddl.h"

#include "base/sqlstate.h"
#include "contract/client.h"
#include "duck/errors.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/vector_type.h"
#include "pgcatalog/engine/index_progress.h"
#include "search/fulltext/query.h"
#include "search/searchstore/segments.h"
#include "search/text_functions.h"
#include "session/session.h"
#include "tables/transaction.h"

namespace dlog::duck {

void check_search_index(duckdb::ClientContext& context, const contract::Field& field,
                        const schema::Index& index) {
    const duckdb::LogicalType type = type_of(context, field);
    const std::string mismatch = "access method \"" + index.kind + "\" cannot index column \"" +
                                 field.name + "\": its type is " + field.type;
    if (index.kind == schema::kFulltextIndex) {
        const auto analyzer = schema::fulltext_analyzer(index);
        if (!analyzer)
            raise(sqlstate::kInvalidParameterValue, analyzer.error(),
                  "For example: USING fulltext (message) WITH (analyzer = 'english').");
        if (type.id() != duckdb::LogicalTypeId::VARCHAR || holds_json(type))
            raise(sqlstate::kDatatypeMismatch, mismatch,
                  "Index a TEXT column, or a generated column that extracts the text.");
        if (const auto known = fulltext::check_analyzer(*analyzer); !known)
            throw_fulltext_error(known.error());
        return;
    }
    if (const auto options = schema::hnsw_options(index); !options)
        raise(sqlstate::kInvalidParameterValue, options.error(),
              "For example: USING hnsw (embedding vector_cosine_ops) WITH (m = 16, "
              "ef_construction = 64).");
    const std::string hint = "Declare the column with a type such as vector(384).";
    if (!is_vector(type)) raise(sqlstate::kDatatypeMismatch, mismatch, hint);
    const auto dimensions = vector_dimensions(type);
    if (!dimensions)
        raise(sqlstate::kInvalidParameterValue, "column does not have dimensions", hint);
    if (std::cmp_greater(*dimensions, schema::kHnswDimensionsMax))
        raise(sqlstate::kProgramLimitExceeded, "column cannot have more than " +
                                                   std::to_string(schema::kHnswDimensionsMax) +
                                                   " dimensions for hnsw index");
}

contract::Result<void> wait_for_search_index(DuckSession& session, const std::string& table,
                                             schema::Index index) {
    duckdb::ClientContext& context = session.context();
    contract::Client* const client = session.state().client;
    try {
        contract::TopicPtr topic;
        context.RunFunctionInTransaction([&] { topic = LogTransaction::of(context).find(table); });
        if (topic == nullptr) return {};
        std::optional<SearchIndex> created;
        // The statement has appended its index, so the last one with this definition is the new
        // one.
        for (const SearchIndex& each : search_indexes(topic)) {
            index.name = each.definition.name;
            if (each.definition == index) created = each;
        }
        if (!created) return {};
        IndexProgress progress(context, client != nullptr ? client->process_id() : 0, topic->name,
                               created->definition.name);
        build_segments(context, *created, [&](std::int64_t done, std::int64_t total) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            progress.update(done, total);
        });
        return {};
    } catch (const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        // A user who may alter the table but not read it leaves the build to the background.
        if (error.sqlstate == sqlstate::kInsufficientPrivilege) return {};
        error.detail =
            "The index was created, but does not cover all records yet. Queries scan "
            "the others. DROP INDEX removes it.";
        return std::unexpected(std::move(error));
    }
}

}  // namespace dlog::duck
