#include "graphs/cli/cypher.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/sql/results.h"
#include "cli/terminal.h"
#include "client/sql_session.h"
#include "graphs/cli/picture.h"
#include "graphs/cypher/parser/statements.h"
#include "wire/rows/printer.h"

namespace dlog::cli {

namespace {

struct CypherPlan {
    std::string graph;
    std::string parameters;
    std::vector<std::string> queries;
    ResultStyle style;
    /// "dot", "picture", "parquet" or "arrow"; empty if the rows are printed in `style`.
    std::string other_format;
    /// Whether tables go to a terminal. If so, a result that contains a graph is also drawn below
    /// its table.
    bool is_at_terminal = false;
};

bool is_drawing(std::string_view format) {
    return format == "dot" || format == "picture";
}

std::string call_of(const CypherPlan& plan, const std::string& query) {
    return "cypher(" + in_quotes(plan.graph, '\'') + ", " + in_quotes(query, '\'') + ", " +
           in_quotes(plan.parameters, '\'') + ')';
}

/// Whether the graph is too large for a readable drawing.
bool is_large(const Picture& picture) {
    return picture.node_count() > 50 || picture.edge_count() > 100;
}

bool fits(std::string_view text, std::size_t width) {
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = text.find('\n', begin)) != text.npos; begin = end + 1)
        if (rows::width_of(text.substr(begin, end - begin)) > width) return false;
    return true;
}

/// Returns the drawing to print below a result table, or a hint if the graph is too large. Returns
/// an empty string if the result has no relationships or the drawing is too wide for the terminal.
std::string text_below_table(const Picture& picture) {
    if (picture.node_count() < 2 || picture.edge_count() == 0) return "";
    if (is_large(picture)) {
        return "This graph is too large to draw. Use --format dot to export it for Graphviz.\n\n";
    }
    const std::size_t width = Terminal::size().width;
    const std::string text = picture.text(width);
    return fits(text, width) ? text + '\n' : "";
}

port::Task<int> run_cypher_plan(Session& session, CypherPlan plan) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    // A drawing combines the results of all queries. A file contains only the last result.
    const bool draws = is_drawing(plan.other_format);
    const bool is_file = !plan.other_format.empty() && !draws;
    plan.style.is_quiet = !plan.other_format.empty();
    Picture picture;
    bool has_values = false;
    const auto gather = [&](const client::SqlRow& row) {
        if (!draws && (!plan.is_at_terminal || is_large(picture))) return;
        for (const auto& value : row.values) {
            if (!value) continue;
            has_values = true;
            picture.add(*value);
        }
    };
    for (const std::string& query : plan.queries) {
        const std::string call = call_of(plan, query);
        std::string text = "CALL " + call;
        if (is_file && &query == &plan.queries.back())
            text = "COPY (SELECT * FROM " + call + ") TO STDOUT (FORMAT " + plan.other_format + ')';
        const auto done = co_await run_sql(sql->get(), text, plan.style, gather);
        if (!done) co_return tell(done.error());
        if (!*done) co_return kFailed;
        if (plan.is_at_terminal)
            static_cast<void>(write_out(text_below_table(std::exchange(picture, {}))));
    }
    if (!draws) co_return kOk;
    if (picture.is_empty() && has_values) {
        co_return tell(kFailed, "the result has no graph: RETURN nodes, relationships or paths");
    }
    // A query that matches nothing, or only modifies the graph, is not an error.
    if (picture.is_empty()) static_cast<void>(tell(kOk, "the result is empty"));
    const std::string drawing =
        plan.other_format == "dot" ? picture.dot() : picture.text(Terminal::size().width);
    co_return write_out(drawing) ? kOk : kFailed;
}

}  // namespace

int cypher(const Invocation& invocation) {
    CypherPlan plan{.graph = invocation.option("graph"), .parameters = invocation.option("params")};
    if (plan.graph.empty()) return tell(kUsage, "--graph is required");
    const bool is_terminal = ::isatty(STDOUT_FILENO) == 1;
    const std::string format = invocation.option("format");
    if (const auto known = rows::format_named(format)) {
        plan.style.format = *known;
        plan.style.is_human_readable =
            *known == rows::Format::kTable || *known == rows::Format::kExpanded;
        plan.is_at_terminal = is_terminal && *known == rows::Format::kTable;
    } else {
        plan.other_format = format;
        if (!is_drawing(format) && is_terminal) {
            return tell(kUsage, "--format " + format +
                                    " is binary: redirect the output, as in > rows." + format);
        }
    }
    const auto texts = texts_of(invocation, true);
    if (!texts) return tell(kUsage, texts.error());
    for (const std::string& text : *texts)
        std::ranges::move(cypher::split_statements(text), std::back_inserter(plan.queries));
    return run_session(invocation,
                       [&](Session& session) { return run_cypher_plan(session, std::move(plan)); });
}

}  // namespace dlog::cli
