/// The scalar functions `matches`, `highlight` and `bm25`, and their form in a bound plan.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "duck/duckdb.h"
#include "search/fulltext/query.h"

namespace dlog::duck {

void add_text_functions(duckdb::DatabaseInstance& database);

/// A bound call of `matches(text, query [, analyzer])` or `bm25(text, query [, analyzer])`. Its
/// text is `children[0]`. With a NULL argument, `matches` is NULL and `bm25` is 0.
struct TextCall {
    /// Null unless the query and the analyzer are both constants other than NULL.
    std::shared_ptr<const fulltext::Query> query;
    std::string query_text;
    std::string analyzer;
    /// The result of `set_statistics`, which the expression owns. Null before that.
    const fulltext::Statistics* statistics = nullptr;
};

/// Returns nullopt for any other expression. Throws if a constant query is invalid.
[[nodiscard]] std::optional<TextCall> text_call_of(duckdb::ClientContext& context,
                                                   const duckdb::Expression& expression);

/// Completes a call of `bm25`. Evaluating one without statistics throws an error that asks for a
/// table's column and a constant query. Copies of the expression keep the statistics.
void set_statistics(duckdb::Expression& call, fulltext::Statistics statistics);

/// Throws the error with its SQLSTATE.
[[noreturn]] void throw_fulltext_error(const fulltext::Error& error);

template <class T>
T value_or_raise(fulltext::Result<T> result) {
    if (!result) throw_fulltext_error(result.error());
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

}  // namespace dlog::duck
