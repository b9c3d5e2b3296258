#include "cli/graphs/import.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/deliveries.h"
#include "cli/exit_code.h"
#include "cli/graphs/csv.h"
#include "cli/graphs/element_rows.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/records/line_source.h"
#include "cli/session.h"
#include "cli/sql/results.h"
#include "cli/text_files.h"
#include "client/key_reader.h"
#include "client/producer/producer.h"
#include "client/sql_session.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

/// The maximum number of ids per SQL statement.
constexpr std::size_t kIdsAtOnce = 50'000;

struct GraphImportPlan {
    std::string graph;
    std::vector<std::string> nodes;
    std::vector<std::string> edges;
    std::string label;
    std::string type;
    bool shows_progress = false;
};

/// The state of one run of the command.
struct Import {
    Session& session;
    const GraphImportPlan& plan;
    client::Producer& producer;
    Deliveries& deliveries;
    std::unordered_map<std::uint64_t, std::uint32_t> parallel = {};
    /// `ElementRecord::check` of each node.
    std::unordered_map<std::int64_t, std::uint64_t> checks = {};
    /// Nodes that relationships reference but no file defines, with the file and line of the first
    /// reference.
    std::unordered_map<std::int64_t, std::pair<std::size_t, std::uint64_t>> missing = {};
    std::uint64_t node_count = 0;
    std::uint64_t edge_count = 0;
};

port::Task<client::Result<void>> send_elements(Import* import, ElementRecord element) {
    const std::string key = std::to_string(element.id);
    co_return co_await import->producer.send(
        {.topic = import->plan.graph, .key = as_bytes(key), .value = as_bytes(element.value)});
}

/// Reads one input file and produces a record for each row. Returns the exit code.
port::Task<int> import_file(Import* import, std::size_t file, bool has_nodes) {
    const std::string& name = has_nodes ? import->plan.nodes[file] : import->plan.edges[file];
    LineSource source(import->session.ports.spawn, {name});
    if (const auto measured = source.measure(); !measured) {
        co_return tell(kFailed, printable(measured.error()));
    }
    port::Clock& clock = import->session.ports.clock;
    Progress progress(import->plan.shows_progress, clock.now(), source.total_bytes());
    std::optional<ElementColumns> columns;
    CsvReader row;
    std::uint64_t line_number = 0;
    std::uint64_t& count = has_nodes ? import->node_count : import->edge_count;
    const std::uint64_t before = count;
    const auto wrong = [&](const std::string& what) {
        return tell(kFailed, name + ", line " + std::to_string(line_number) + ": " + what);
    };
    for (bool is_more = true; is_more;) {
        const auto read = co_await source.read_more();
        if (!read) co_return tell(kFailed, printable(read.error()));
        is_more = *read;
        while (auto line = source.next_line()) {
            ++line_number;
            if (!is_utf8(*line)) co_return wrong(std::string(kInvalidUtf8));
            if (line_number == 1 && line->starts_with(kByteOrderMark)) {
                line->remove_prefix(kByteOrderMark.size());
            }
            if ((line->empty() && !row.is_open()) || !row.take(*line)) continue;
            if (!columns) {
                auto found = has_nodes ? ElementColumns::of_nodes(row.values(), import->plan.label)
                                       : ElementColumns::of_edges(row.values(), import->plan.type);
                if (!found) co_return wrong(found.error());
                columns = *std::move(found);
                continue;
            }
            auto element = has_nodes ? columns->node(row.values())
                                     : columns->edge(row.values(), import->parallel);
            if (!element) co_return wrong(element.error());
            if (has_nodes &&
                import->checks.emplace(element->id, element->check).first->second != element->check)
                co_return wrong("the id has a hash collision with an earlier id: change it");
            for (const std::int64_t end : {element->from, element->to}) {
                if (!has_nodes && !import->checks.contains(end))
                    import->missing.try_emplace(end, file, line_number);
            }
            const auto sent = co_await send_elements(import, *std::move(element));
            if (!sent) co_return tell(sent.error());
            ++count;
        }
        if (import->deliveries.first_error) co_return tell(*import->deliveries.first_error);
        progress.update(clock.now(), count - before, source.bytes_read());
    }
    if (row.is_open()) co_return wrong("unterminated quoted value");
    progress.finish(clock.now(), count - before, source.bytes_read());
    co_return kOk;
}

port::Task<int> import_all(Import* import) {
    for (std::size_t file = 0; file < import->plan.nodes.size(); ++file) {
        const int code = co_await import_file(import, file, true);
        if (code != kOk) co_return code;
    }
    for (std::size_t file = 0; file < import->plan.edges.size(); ++file) {
        const int code = co_await import_file(import, file, false);
        if (code != kOk) co_return code;
    }
    co_return kOk;
}

/// Removes the nodes that already exist in the graph, from an earlier import or query, from
/// `missing`.
port::Task<client::Result<void>> forget_known_nodes(Import* import) {
    DLOG_CO_TRY_ASSIGN(const auto sql, co_await client::SqlSession::open(
                                           &import->session.cluster, import->session.deadline(),
                                           import->session.statement_timeout));
    const std::string text = "SELECT id FROM " + in_quotes(import->plan.graph, '"') +
                             " WHERE type IS NULL AND id IN (SELECT unnest(CAST($1 AS BIGINT[])))";
    std::vector<std::int64_t> ids;
    for (const auto& [id, place] : import->missing) ids.push_back(id);
    while (!ids.empty()) {
        std::string list = "{";
        for (std::size_t count = 0; count < kIdsAtOnce && !ids.empty(); ++count) {
            list += (count == 0 ? "" : ",") + std::to_string(ids.back());
            ids.pop_back();
        }
        std::vector<std::optional<std::string>> values;
        values.emplace_back(list + "}");
        DLOG_CO_TRY(co_await sql->ask(text, std::move(values)));
        const auto forget = [&](const client::SqlRow& row) {
            import->missing.erase(std::stoll(std::string(row.values.at(0).value_or("0"))));
        };
        DLOG_CO_TRY_ASSIGN(const auto failure, co_await read_rows(sql.get(), forget));
        if (failure) co_return unexpected(client::error_of(*failure));
    }
    co_return {};
}

/// Warns about relationships with missing nodes, which queries cannot see. This is not an error,
/// because the nodes may be imported later.
port::Task<client::Result<void>> warn_missing(Import* import) {
    if (!import->missing.empty()) DLOG_CO_TRY(co_await forget_known_nodes(import));
    if (import->missing.empty()) co_return {};
    const auto place_of = [](const auto& node) { return node.second; };
    const auto [file, line] = std::ranges::min_element(import->missing, {}, place_of)->second;
    static_cast<void>(tell(kOk, import->plan.graph + " is missing " +
                                    plural(import->missing.size(), "node") +
                                    " referenced by relationships, so queries ignore those "
                                    "relationships\n  the first is in " +
                                    import->plan.edges[file] + ", line " + std::to_string(line) +
                                    ": import the nodes too"));
    co_return {};
}

port::Task<int> run_graph_import(Session& session, GraphImportPlan plan) {
    {
        // Run a trivial query to fail early if the graph does not exist.
        const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                           session.statement_timeout);
        if (!sql) co_return tell(sql.error());
        const auto known = co_await run_sql(
            sql->get(), "CALL cypher(" + in_quotes(plan.graph, '\'') + ", 'RETURN 1')",
            {.is_quiet = true});
        if (!known) co_return tell(known.error());
        if (!*known) co_return kFailed;
    }
    Deliveries deliveries;
    client::Producer producer(session.cluster,
                              {.delivery_timeout = session.timeout, .may_create_topics = false},
                              deliveries);
    producer.start();
    Import import{session, plan, producer, deliveries};
    int code = co_await import_all(&import);
    co_await producer.flush();
    co_await producer.close();
    if (code == kOk && deliveries.first_error) code = tell(*deliveries.first_error);
    if (code != kOk) co_return code;
    if (const auto told = co_await warn_missing(&import); !told) co_return tell(told.error());
    co_return write_out(std::to_string(import.node_count) + " nodes and " +
                        std::to_string(import.edge_count) + " relationships are in " + plan.graph +
                        "\n")
        ? kOk
        : kFailed;
}

}  // namespace

int graph_import(const Invocation& invocation) {
    GraphImportPlan plan{.graph = invocation.arguments.front(),
                         .nodes = invocation.all("nodes"),
                         .edges = invocation.all("edges"),
                         .label = invocation.option("label"),
                         .type = invocation.option("type"),
                         .shows_progress = ::isatty(STDERR_FILENO) != 0};
    if (plan.nodes.empty() && plan.edges.empty()) {
        return tell(kUsage, "--nodes or --edges is required");
    }
    return run_session(
        invocation, [&](Session& session) { return run_graph_import(session, std::move(plan)); });
}

}  // namespace dlog::cli
