#include "graphs/cli/import.h"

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
#include "cli/first_value.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/read_text.h"
#include "cli/records/line_source.h"
#include "cli/session.h"
#include "cli/sql/results.h"
#include "cli/text_files.h"
#include "client/key_reader.h"
#include "client/producer/producer.h"
#include "client/sql_session.h"
#include "graphs/cli/csv.h"
#include "graphs/cli/element_rows.h"
#include "graphs/cli/graph_formats.h"
#include "graphs/cypher/parser/statements.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

/// The maximum number of ids per SQL statement.
constexpr std::size_t kIdsAtOnce = 50'000;

struct GraphImportPlan {
    std::string graph;
    std::vector<std::string> nodes;
    std::vector<std::string> edges;
    /// The name and the text of each Cypher script.
    std::vector<std::pair<std::string, std::string>> scripts = {};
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

std::expected<void, std::string> note_node(Import& import, const ElementRecord& node,
                                           bool is_gremlin) {
    const auto [known, is_new] = import.checks.emplace(node.id, node.check);
    if (known->second != node.check)
        return unexpected("the id has a hash collision with an earlier id: change it");
    // Neptune merges such rows, whereas the later record would replace the earlier one.
    if (!is_new && is_gremlin)
        return unexpected("the ~id is repeated: put all properties of a node in one row");
    return {};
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
            if (!columns && is_gremlin_header(*line)) row.ignore_spaces();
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
            if (has_nodes) {
                const auto noted = note_node(*import, *element, columns->is_gremlin());
                if (!noted) co_return wrong(noted.error());
            }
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

/// Runs all scripts in one transaction.
port::Task<int> run_scripts(client::SqlSession* sql, const GraphImportPlan* plan) {
    const auto begun = co_await first_value(
        sql, "BEGIN; CREATE GRAPH IF NOT EXISTS " + in_quotes(plan->graph, '"'));
    if (!begun) co_return tell(begun.error());
    std::size_t count = 0;
    for (const auto& [name, script] : plan->scripts) {
        std::size_t at = 0;
        for (const std::string& query : cypher::split_statements(script)) {
            at = script.find(query, at);
            const std::string_view before(script.data(), script.find_first_not_of(" \t\r\n", at));
            at += query.size();
            const auto ran =
                co_await first_value(sql, "CALL cypher(" + in_quotes(plan->graph, '\'') + ", " +
                                              in_quotes(query, '\'') + ')');
            ++count;
            if (ran) continue;
            const std::string line = std::to_string(std::ranges::count(before, '\n') + 1);
            co_return tell(name + ", query at line " + line, ran.error());
        }
    }
    const auto committed = co_await first_value(sql, "COMMIT");
    if (!committed) co_return tell(committed.error());
    co_return write_out("ran " + plural(count, "statement") + " in " + plan->graph + "\n")
        ? kOk
        : kFailed;
}

/// Creates the graph if it is missing, and checks that records may be written to it.
port::Task<client::Result<void>> prepare_graph(client::SqlSession* sql, std::string graph) {
    DLOG_CO_TRY(co_await first_value(sql, "CREATE GRAPH IF NOT EXISTS " + in_quotes(graph, '"')));
    DLOG_CO_TRY(
        co_await first_value(sql, "CALL cypher(" + in_quotes(graph, '\'') + ", 'RETURN 1')"));
    DLOG_CO_TRY_ASSIGN(
        const auto constraint,
        co_await first_value(
            sql, "SELECT indexname FROM pg_indexes WHERE tablename = " + in_quotes(graph, '\'') +
                     " AND indexdef LIKE 'CREATE UNIQUE %props%'"));
    if (!constraint) co_return {};
    co_return client::refused("a CSV import cannot check the constraint " + *constraint +
                              ": use DROP CONSTRAINT, and create it again after the import");
}

port::Task<int> import_csv_files(Session& session, GraphImportPlan plan) {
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

port::Task<int> run_graph_import(Session& session, GraphImportPlan plan) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    if (!plan.nodes.empty() || !plan.edges.empty()) {
        const auto prepared = co_await prepare_graph(sql->get(), plan.graph);
        if (!prepared) co_return tell(prepared.error());
        const int code = co_await import_csv_files(session, plan);
        if (code != kOk) co_return code;
    }
    if (plan.scripts.empty()) co_return kOk;
    co_return co_await run_scripts(sql->get(), &plan);
}

/// Adds a file to the scripts, the nodes or the relationships, according to its content.
std::expected<void, std::string> add_graph_file(GraphImportPlan& plan, const std::string& name) {
    const std::string head = head_of_file(name);
    if (is_cypher_script(name, head)) {
        DLOG_TRY_ASSIGN(std::string script, read_text(name));
        if (script.starts_with(kByteOrderMark)) script.erase(0, kByteOrderMark.size());
        if (!is_utf8(script)) return unexpected(name + ": " + std::string(kInvalidUtf8));
        plan.scripts.emplace_back(name, std::move(script));
        return {};
    }
    if (head.empty()) {
        DLOG_TRY(open_file(name));
        return unexpected(name + " is empty or not a regular file: use --nodes or --edges");
    }
    CsvReader header;
    header.ignore_spaces();
    static_cast<void>(header.take(std::string_view(head).substr(0, head.find('\n'))));
    (has_edge_columns(header.values()) ? plan.edges : plan.nodes).push_back(name);
    return {};
}

}  // namespace

int graph_import(const Invocation& invocation) {
    GraphImportPlan plan{.graph = invocation.arguments.front(),
                         .nodes = invocation.all("nodes"),
                         .edges = invocation.all("edges"),
                         .label = invocation.option("label"),
                         .type = invocation.option("type"),
                         .shows_progress = ::isatty(STDERR_FILENO) != 0};
    const std::vector<std::string> files(invocation.arguments.begin() + 1,
                                         invocation.arguments.end());
    if (files.empty() && plan.nodes.empty() && plan.edges.empty()) {
        return tell(kUsage, "FILE, --nodes or --edges is required");
    }
    for (const auto& names : {files, plan.nodes, plan.edges}) {
        for (const std::string& name : names) {
            const auto error = find_format_error(GraphImporter::kGraph, name, head_of_file(name));
            if (error) return tell(kFailed, *error);
        }
    }
    for (const std::string& name : files) {
        if (const auto added = add_graph_file(plan, name); !added)
            return tell(kFailed, added.error());
    }
    return run_session(
        invocation, [&](Session& session) { return run_graph_import(session, std::move(plan)); });
}

}  // namespace dlog::cli
