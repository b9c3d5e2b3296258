#include "graphs/cli/import_facts.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "base/hex.h"
#include "base/quotes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/deliveries.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/sql/results.h"
#include "cli/text_files.h"
#include "client/key_reader.h"
#include "client/producer/producer.h"
#include "client/sql_session.h"
#include "graphs/cli/graph_formats.h"
#include "graphs/sparql/fact_record.h"
#include "graphs/sparql/rdf_reader.h"
#include "graphs/sparql/term.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kFactChunkBytes = 1 << 20;
/// An RDF statement may span chunks, but must fit in memory.
constexpr std::size_t kStatementBytesMax = 64 << 20;

/// Returns a random prefix, so that blank nodes from different imports never collide.
std::string new_prefix(port::Entropy& entropy) {
    return "f" + hex(random_bytes<16>(entropy)) + "-";
}

/// Reads the RDF triples of one file in chunks, with blocking I/O.
class FactFile {
  public:
    FactFile(const std::string& name, port::Entropy& entropy)
        : name_(name),
          reader_(new_prefix(entropy), "file://" + std::filesystem::absolute(name).string()),
          file_(name, std::ios::binary) {}

    /// Reads the next triples. Returns false at the end of the file. Syntax errors include the line
    /// number.
    std::expected<bool, std::string> read(std::vector<sparql::Fact>& facts) {
        facts.clear();
        if (!file_.is_open()) return unexpected("cannot read " + name_);
        while (facts.empty() && !is_at_end_) {
            const std::size_t kept = text_.size();
            text_.resize(kept + kFactChunkBytes);
            file_.read(text_.data() + kept, static_cast<std::streamsize>(kFactChunkBytes));
            const auto count = static_cast<std::size_t>(file_.gcount());
            text_.resize(kept + count);
            // Opening a directory succeeds, but reading it fails.
            if (file_.bad()) return unexpected("cannot read " + name_);
            if (bytes_read_ == 0 && text_.starts_with(kByteOrderMark)) {
                text_.erase(0, kByteOrderMark.size());
            }
            bytes_read_ += count;
            is_at_end_ = file_.eof();
            const auto read = reader_.read(text_, is_at_end_, facts);
            if (!read) {
                return unexpected(place_of(read.error().at) + ": " + read.error().message);
            }
            if (!is_utf8(std::string_view(text_).substr(0, *read))) {
                return unexpected(place_of(0) + " or later: " + std::string(kInvalidUtf8));
            }
            lines_ +=
                std::count(text_.begin(), text_.begin() + static_cast<std::ptrdiff_t>(*read), '\n');
            text_.erase(0, *read);
            if (text_.size() > kStatementBytesMax) {
                return unexpected(place_of(0) + ": this statement is longer than " +
                                  std::to_string(kStatementBytesMax >> 20U) + " MiB");
            }
        }
        return !facts.empty();
    }
    [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }

  private:
    /// Returns the file name and line number of byte `at` in `text_`.
    std::string place_of(std::size_t at) const {
        const auto lines =
            std::count(text_.begin(), text_.begin() + static_cast<std::ptrdiff_t>(at), '\n');
        return name_ + ", line " + std::to_string(lines_ + lines + 1);
    }

    std::string name_;
    sparql::RdfReader reader_;
    std::ifstream file_;
    std::string text_;
    std::int64_t lines_ = 0;
    std::uint64_t bytes_read_ = 0;
    bool is_at_end_ = false;
};

/// Creates the table if it does not exist, and returns the session's `current_user`.
port::Task<client::Result<std::string>> prepare_table(Session* session, std::string table,
                                                      std::int64_t partitions) {
    DLOG_CO_TRY_ASSIGN(const auto sql,
                       co_await client::SqlSession::open(&session->cluster, session->deadline(),
                                                         session->statement_timeout));
    const std::string name = in_quotes(table, '"');
    const std::string with =
        partitions == 1 ? "" : " WITH (partitions = " + std::to_string(partitions) + ")";
    std::string user;
    for (const std::string& text :
         {"CREATE FACTS IF NOT EXISTS " + name + with,
          "SELECT current_user, (SELECT count(author || source || subject || graph) FROM " + name +
              " WHERE false)"}) {
        DLOG_CO_TRY(co_await sql->ask(text));
        DLOG_CO_TRY_ASSIGN(const auto failure,
                           co_await read_rows(sql.get(), [&](const client::SqlRow& row) {
                               user = row.values.at(0).value_or("");
                           }));
        if (failure) co_return std::unexpected(client::error_of(*failure));
    }
    co_return user;
}

struct FactImportPlan {
    std::string table;
    std::vector<std::string> files;
    std::string graph;
    std::int64_t partitions = 1;
    bool shows_progress = false;
};

/// Produces a record for each triple in the file. Fails on a read, parse or send error.
port::Task<std::expected<void, std::string>> send_fact_file(
    Session* session, const FactImportPlan* plan, client::Producer* producer, FactFile* file,
    std::pair<std::string, std::string> about) {
    std::vector<sparql::Fact> facts;
    while (true) {
        std::expected<bool, std::string> is_more;
        co_await session->ports.spawn.offload([&] { is_more = file->read(facts); });
        if (!is_more) co_return unexpected(is_more.error());
        if (!*is_more) co_return {};
        for (sparql::Fact& fact : facts) {
            if (fact.graph.empty()) fact.graph = plan->graph;
            const std::string key = sparql::record_key(fact);
            const std::string value = sparql::record_value(fact, about.first, about.second);
            const auto sent = co_await producer->send(
                {.topic = plan->table, .key = as_bytes(key), .value = as_bytes(value)});
            if (!sent) co_return unexpected(sent.error().text());
        }
    }
}

port::Task<int> run_fact_import(Session& session, FactImportPlan plan) {
    const auto author = co_await prepare_table(&session, plan.table, plan.partitions);
    if (!author) co_return tell(author.error());
    std::uint64_t total = 0;
    for (const std::string& name : plan.files) {
        std::error_code failed;
        const auto size = std::filesystem::file_size(name, failed);
        if (!failed) total += size;
    }
    Deliveries deliveries;
    client::ProducerConfig config{.compression = codec::Compression::kLz4,
                                  .delivery_timeout = session.timeout,
                                  .may_create_topics = false};
    client::Producer producer(session.cluster, std::move(config), deliveries);
    producer.start();
    Progress progress(plan.shows_progress, session.ports.clock.now(), total);
    std::expected<void, std::string> sent;
    std::uint64_t bytes = 0;
    for (const std::string& name : plan.files) {
        FactFile file(name, session.ports.entropy);
        sent = co_await send_fact_file(&session, &plan, &producer, &file, {*author, name});
        bytes += file.bytes_read();
        progress.update(session.ports.clock.now(), deliveries.written, bytes);
        if (!sent || deliveries.first_error) break;
    }
    co_await producer.flush();
    co_await producer.close();
    progress.finish(session.ports.clock.now(), deliveries.written, bytes);
    if (!sent) static_cast<void>(tell(kFailed, printable(sent.error())));
    if (deliveries.first_error) static_cast<void>(tell(*deliveries.first_error));
    static_cast<void>(write_out(std::to_string(deliveries.written) + " facts\n"));
    co_return sent && !deliveries.first_error ? kOk : kFailed;
}

}  // namespace

int facts_import(const Invocation& invocation) {
    FactImportPlan plan{.table = invocation.arguments.front(),
                        .files = {invocation.arguments.begin() + 1, invocation.arguments.end()}};
    for (const std::string& name : plan.files) {
        const auto error = find_format_error(GraphImporter::kFacts, name, head_of_file(name));
        if (error) return tell(kFailed, *error);
    }
    if (invocation.is_given("graph")) {
        const std::string graph = invocation.option("graph");
        if (!sparql::is_iri_text(graph))
            return tell(kUsage, "--graph is not a valid IRI: " + graph);
        plan.graph = sparql::iri_term(graph);
    }
    const auto partitions =
        whole_number("partitions", invocation.option("partitions"), 1, INT32_MAX);
    if (!partitions) return tell(kUsage, partitions.error());
    plan.partitions = *partitions;
    plan.shows_progress = ::isatty(STDERR_FILENO) == 1;
    return run_session(invocation,
                       [&](Session& session) { return run_fact_import(session, std::move(plan)); });
}

}  // namespace dlog::cli
