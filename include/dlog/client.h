/// DLog's client for C++: producers and consumers. <dlog/admin.h> and <dlog/future.h> stand apart,
/// since they need the standard library's slow headers. It speaks Kafka's protocol, so Apache
/// Kafka's brokers answer it as well.
///
///     #include <dlog/client.h>
///
///     auto client = dlog::Client::connect("127.0.0.1:9092");
///     if (!client) return fail(client.error().text.c_str());
///     auto producer = client->producer();
///     producer->send({.topic = "orders", .key = "42", .value = "paid"});
///     producer->flush(std::chrono::seconds(10));
#pragma once

#include <initializer_list>
#include <string_view>

#include "dlog/consumer.h"
#include "dlog/partitioner.h"
#include "dlog/producer.h"
#include "dlog/record.h"
#include "dlog/result.h"
#include "dlog/security.h"
#include "dlog/time.h"
#include "dlog/transaction.h"

namespace dlog {

namespace sdk {
class Core;
class SingleTransactions;
struct ClientAccess;
}  // namespace sdk

class Admin;
struct FactChange;
class Facts;
struct KnownFacts;
struct ProvenRecord;
class QueryBytes;
class QueryRows;
struct Receipt;
class SqlValue;
class Table;
class Term;
struct VerifiedLog;

struct ClientOptions {
    /// Names this client in the brokers' logs.
    Text client_id = "dlog-cpp";
    TimeSpan connect_timeout = TimeSpan::seconds(10);
    /// Limits one request, and a blocking call with all its retries.
    TimeSpan request_timeout = TimeSpan::seconds(30);
    /// The wait between retries grows from `backoff_min` to `backoff_max`.
    TimeSpan backoff_min = TimeSpan::milliseconds(50);
    TimeSpan backoff_max = TimeSpan::seconds(1);
    /// The metadata of a topic is fetched again after this time.
    TimeSpan metadata_age_max = TimeSpan::seconds(300);
    /// TLS, and the credentials of the client.
    SecurityOptions security;
};

/// For a client that traces its own requests (docs/observe.md).
struct ObservabilityConfig {
    /// As for `Client::connect`.
    Text bootstrap = "127.0.0.1:9092";
    /// The program's name in its spans. If it is empty, the client's id is.
    Text service = "";
    /// So many produce requests a second are traced at most, from 1 to 1,000.
    std::uint32_t traces_per_second = 5;
    ClientOptions options = {};
};

/// Owns the connections to one cluster and the thread that serves them. Its producers, consumers
/// and admins share both. Any thread may call it.
class Client {
  public:
    /// `bootstrap` lists the brokers to try first, "host:port,host:port". Fails if none of them
    /// answers.
    [[nodiscard]] static Result<Client> connect(std::string_view bootstrap,
                                                ClientOptions options = {});
    /// Like `connect`. The client writes spans of some of its produce requests to the topic
    /// `dlog_traces`, which it makes if need be. A node with `--observe` adds its own spans to the
    /// same traces.
    [[nodiscard]] static Result<Client> new_with_observability(ObservabilityConfig config);
    Client(Client&& other) noexcept;
    Client& operator=(Client&& other) noexcept;
    /// Closes its producers, consumers and admins: from then on their calls return kClosed. Flush
    /// the producers first.
    ~Client();

    [[nodiscard]] Admin admin();
    [[nodiscard]] Result<Producer> producer(ProducerOptions options = {});
    [[nodiscard]] Result<Consumer> consumer(ConsumerOptions options = {});
    /// Makes a producer for transactions. An earlier producer with the same `transactional_id` can
    /// write no more, and its open transaction is aborted.
    [[nodiscard]] Result<TransactionalProducer> transactional_producer(
        std::string_view transactional_id, ProducerOptions options = {});

    /// Writes one record in a transaction of its own, and returns once that is committed. Threads
    /// take turns; TransactionalProducer is for more than one record at a time.
    [[nodiscard]] Result<void> produce_transactional(std::string_view topic, Bytes key,
                                                     Bytes value);

    /// Runs one statement of SQL over the cluster's topics, with values for $1, $2 and so on.
    /// Include <dlog/query.h> for it.
    [[nodiscard]] Result<QueryRows> query_sql(std::string_view statement,
                                              std::initializer_list<SqlValue> parameters = {});
    /// Like `query_sql`, but returns the rows as a stream of Arrow's IPC format, for its reader and
    /// for libraries that have one.
    [[nodiscard]] Result<QueryBytes> query_arrow(std::string_view statement,
                                                 std::initializer_list<SqlValue> parameters = {});
    /// Returns the rows of a SELECT or of a table, and then each change of them, without end:
    /// `next` waits for it. Behind the query's columns, `_change` is "upsert" or "delete", and
    /// `_row` tells which earlier row is meant. docs/live.md has windows and joins.
    [[nodiscard]] Result<QueryRows> stream_sql(std::string_view query);

    /// Runs a query of openCypher on a graph. All its changes are one transaction.
    /// `parameters` is a JSON object with the values of $name and so on. Include <dlog/query.h> for
    /// it.
    [[nodiscard]] Result<QueryRows> query_cypher(std::string_view graph, std::string_view query,
                                                 std::string_view parameters = "{}");

    /// Finds what a JSONPath (RFC 9535) such as `$.items[?@.price > 100].sku` selects in the values
    /// of a topic. A row for each match: the record's key, partition and offset, and the match as
    /// JSON. Records whose value is no JSON have none. Include <dlog/query.h> for it.
    [[nodiscard]] Result<QueryRows> query_jsonpath(std::string_view topic, std::string_view path);

    /// Gives access to a table of facts. The next four functions use the table `facts`. Include
    /// <dlog/facts.h> for all five.
    [[nodiscard]] Facts facts(std::string_view table = "facts");
    /// Makes all changes, or none.
    Result<void> transact(std::initializer_list<FactChange> changes);
    /// Returns the facts about an entity as the table had them at that time.
    [[nodiscard]] Result<KnownFacts> entity_at(const Term& entity, TimePoint time);
    /// Returns every change of an attribute's values, the oldest first.
    [[nodiscard]] Result<KnownFacts> history(const Term& entity, const Term& attribute);
    /// Runs one query or update of SPARQL 1.1. A row has the variables' plain text.
    [[nodiscard]] Result<QueryRows> query_sparql(std::string_view sparql);

    /// Writes one record to a verified topic, and returns the proof that it is in the log. Include
    /// <dlog/proof.h> for it.
    [[nodiscard]] Result<Receipt> write_with_proof(const ProducerRecord& record);
    /// Returns the proof for a record that was written before.
    [[nodiscard]] Result<Receipt> prove(std::string_view topic, std::int32_t partition,
                                        std::int64_t offset);
    /// Checks a receipt, and that the log has only grown since it was given: the record still has
    /// its place there, though retention may have deleted its bytes. `key` is as in `verify`. Fails
    /// with ErrorKind::kCorrupt if not.
    [[nodiscard]] Result<ProvenRecord> verify_record(const Receipt& receipt,
                                                     std::string_view key = {});
    /// Reads the records from `first` up to, not including, `end`, or all there are, and checks
    /// that they are those that the log has signed. Fails with ErrorKind::kCorrupt if one is not.
    [[nodiscard]] Result<VerifiedLog> verify_log(std::string_view topic, std::int32_t partition,
                                                 std::int64_t first = 0, std::int64_t end = -1,
                                                 std::string_view key = {});
    /// Proves that something with this BLAKE3 hash, 32 bytes, exists now: writes the hash to the
    /// topic `notary`, which it makes if need be.
    [[nodiscard]] Result<Receipt> notarize(Bytes hash);

    /// A compacted topic as keys and values. Include <dlog/table.h> for it.
    [[nodiscard]] Result<Table> table(std::string_view topic);

  private:
    friend struct sdk::ClientAccess;
    explicit Client(sdk::Core* core);
    sdk::Core* core_ = nullptr;
    sdk::SingleTransactions* single_ = nullptr;
};

}  // namespace dlog
