/// DLog's C++ client. It uses the Kafka protocol, so producers and consumers also work with Apache
/// Kafka. <dlog/admin.h> and <dlog/future.h> are separate because they need standard headers that
/// are slow to compile.
///
///     #include <dlog/client.h>
///
///     auto client = dlog::Client::connect("127.0.0.1:9092");
///     if (!client) return fail(client.error().text.c_str());
///     auto producer = client->producer();
///     producer->send({.topic = "orders", .key = "42", .value = "paid"});
///     producer->flush(std::chrono::seconds(10));
#pragma once

#include <cstddef>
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

template <class State>
class ActorDefinition;
class ActorHost;
struct ActorOptions;
class ActorRef;
class Admin;
class ClusterCounter;
struct FactChange;
class Facts;
struct HostOptions;
class IdRange;
struct KnownFacts;
class Leases;
struct ProvenRecord;
class QueryBytes;
class QueryRows;
struct Receipt;
class SqlValue;
struct StreamOptions;
class Table;
class Term;
struct VerifiedLog;

/// Options for `Client::connect`. The timeouts and `backoff_min` must be positive.
struct ClientOptions {
    /// Kafka's client.id, which identifies this client in broker logs and quotas.
    Text client_id = "dlog-cpp";
    /// The time allowed to connect to one broker, negotiate API versions and authenticate.
    TimeSpan connect_timeout = TimeSpan::seconds(10);
    /// The timeout of one request, and of a blocking call including its retries. It does not limit
    /// the run time of `query_sql` and the other queries.
    TimeSpan request_timeout = TimeSpan::seconds(30);
    /// The retry backoff doubles from `backoff_min` up to `backoff_max`, with jitter.
    TimeSpan backoff_min = TimeSpan::milliseconds(50);
    TimeSpan backoff_max = TimeSpan::seconds(1);
    /// Cached topic metadata is refreshed when it is older than this.
    TimeSpan metadata_age_max = TimeSpan::seconds(300);
    /// TLS and SASL settings. The default is plaintext without authentication.
    SecurityOptions security;
    /// Time travel compares with record timestamps instead of commit timestamps, as imported
    /// history requires. It applies to all of the client's queries, and can divide a transaction.
    bool record_time = false;
};

/// Options for a client that traces its own produce requests
/// (docs/guides/cluster/self-monitoring.md).
struct ObservabilityConfig {
    /// The bootstrap servers, in the format of `Client::connect`.
    Text bootstrap = "127.0.0.1:9092";
    /// The service name in the spans. If it is empty, `options.client_id` is used.
    Text service = "";
    /// The maximum number of produce requests traced per second, from 1 to 1,000.
    std::uint32_t traces_per_second = 5;
    ClientOptions options = {};
};

/// Options for `Client::query_cypher`. The views must be valid during the call.
struct CypherOptions {
    /// An existing graph: `CREATE GRAPH IF NOT EXISTS graph` creates the default one.
    std::string_view graph = "graph";
    /// A JSON object with the values of $name and so on.
    std::string_view parameters = "{}";
};

/// Options for `Client::verify_log`. The views must be valid during the call.
struct VerifyLogOptions {
    /// Required if the topic has several partitions.
    std::int32_t partition = -1;
    /// The log's public key, as for `dlog::verify`.
    std::string_view key = {};
    /// The first name of a renamed table, under which its log still signs.
    std::string_view first_name = {};
};

/// Owns the connections to one cluster and the I/O thread ("the client thread") that its producers,
/// consumers and admins share. Thread-safe. Calls that contact a broker block; on the client
/// thread, for example in a delivery callback, they fail with kWouldBlock.
class Client {
  public:
    /// Connects to one of the `bootstrap` servers, "host:port,host:port". Fails with kBadRequest
    /// for an invalid address or option, kUnreachable if no server accepts a connection, and
    /// kSignIn if authentication fails.
    [[nodiscard]] static Result<Client> connect(std::string_view bootstrap,
                                                ClientOptions options = {});
    /// Like `connect`, but writes spans for a sample of the produce requests to the topic
    /// `dlog_traces`, which it creates if necessary. A node started with `--observe` adds its own
    /// spans to the same traces.
    [[nodiscard]] static Result<Client> new_with_observability(ObservabilityConfig config);
    Client(Client&& other) noexcept;
    Client& operator=(Client&& other) noexcept;
    /// Closes the client's producers, consumers and admins and stops the client thread. Their later
    /// requests fail with kClosed. Undelivered records fail, so flush the producers first.
    ~Client();

    /// Returns an admin client that shares these connections. Requires <dlog/admin.h>.
    [[nodiscard]] Admin admin();
    /// Creates a producer without contacting a broker. Fails with kBadRequest for invalid options.
    [[nodiscard]] Result<Producer> producer(ProducerOptions options = {});
    /// Creates a consumer without contacting a broker. Fails with kBadRequest for invalid options.
    [[nodiscard]] Result<Consumer> consumer(ConsumerOptions options = {});
    /// Creates a transactional producer (KIP-98), blocking for up to `options.block_max`. It fences
    /// any earlier producer with the same `transactional_id` and aborts that producer's open
    /// transaction. The id must not be empty, and `options.is_idempotent` must be true.
    [[nodiscard]] Result<TransactionalProducer> transactional_producer(
        std::string_view transactional_id, ProducerOptions options = {});

    /// Writes one record in its own transaction and blocks until it is committed. Concurrent calls
    /// are serialized. Use TransactionalProducer to write several records atomically. On return,
    /// read-committed consumers see the record, unless an earlier transaction is still open.
    [[nodiscard]] Result<void> produce_transactional(std::string_view topic, Bytes key,
                                                     Bytes value);
    /// Returns up to `limit` committed records, from each partition's first record at or after
    /// `time`. The partitions are merged by timestamp, and each keeps its order. It does not wait
    /// for new records: use a Consumer for that.
    [[nodiscard]] Result<Records> consume_from_timestamp(std::string_view topic, TimePoint time,
                                                         std::size_t limit);

    /// Runs one SQL statement in a new session, with `parameters` bound to $1, $2 and so on. Blocks
    /// until the first rows arrive. An SQL error is kBadRequest, and its text ends with the
    /// SQLSTATE in brackets. A broker without SQL returns kUnsupported. Requires <dlog/sql.h>.
    [[nodiscard]] Result<QueryRows> query_sql(std::string_view statement,
                                              std::initializer_list<SqlValue> parameters = {});
    /// Like `query_sql`, but returns the result as bytes in the Arrow IPC streaming format.
    [[nodiscard]] Result<QueryBytes> query_arrow(std::string_view statement,
                                                 std::initializer_list<SqlValue> parameters = {});
    /// Runs a continuous query on a SELECT or a table: returns the current rows, then every change.
    /// The result has no end, and `next` blocks until a change arrives. Two columns follow the
    /// query's own: `_change` is "upsert" or "delete", and `_row` identifies the affected row.
    /// docs/guides/sql/materialized-views.md describes windows and joins. After a lost connection
    /// it continues on any broker without a gap or a duplicate, or fails with kCannotResume. It
    /// tries for `request_timeout`. Requires <dlog/sql.h>.
    [[nodiscard]] Result<QueryRows> stream_sql(std::string_view query);
    [[nodiscard]] Result<QueryRows> stream_sql(std::string_view query, StreamOptions options);

    /// Runs an openCypher query on a graph, as one transaction. Strings are plain text; lists,
    /// maps, nodes and relationships are JSON. Fails like `query_sql`. Requires <dlog/sql.h>.
    [[nodiscard]] Result<QueryRows> query_cypher(std::string_view query,
                                                 CypherOptions options = {});

    /// Applies a JSONPath (RFC 9535) such as `$.items[?@.price > 100].sku` to the values of a
    /// topic. Returns one row per match: the record's key, partition and offset, and the match as
    /// JSON. Values that are not JSON are skipped. Fails like `query_sql`. Requires <dlog/sql.h>.
    [[nodiscard]] Result<QueryRows> query_jsonpath(std::string_view topic, std::string_view path);

    /// Returns a handle to a table of facts (RDF triples) without contacting a broker. The next
    /// four functions use the table `facts`. All five require <dlog/facts.h>.
    [[nodiscard]] Facts facts(std::string_view table = "facts");
    /// Applies all changes atomically. See `Facts::transact`.
    Result<void> transact(std::initializer_list<FactChange> changes);
    /// Returns the facts about an entity as of `time`, sorted by attribute.
    [[nodiscard]] Result<KnownFacts> entity_at(const Term& entity, TimePoint time);
    /// Returns every change to an attribute's values, oldest first.
    [[nodiscard]] Result<KnownFacts> history(const Term& entity, const Term& attribute);
    /// Runs one SPARQL 1.1 query or update. Each row has the variables' values as plain text.
    [[nodiscard]] Result<QueryRows> query_sparql(std::string_view sparql);

    /// Writes one record to an existing topic with `verification=true`, and blocks until it can
    /// return the receipt (inclusion proof). An error may occur after the record was written.
    /// Requires <dlog/proof.h>.
    [[nodiscard]] Result<Receipt> write_with_proof(const ProducerRecord& record);
    /// Returns the receipt of an existing record. Blocks until the record is committed.
    [[nodiscard]] Result<Receipt> prove(std::string_view topic, std::int32_t partition,
                                        std::int64_t offset);
    /// Verifies a receipt, and that the log has only been appended to since it was issued: the
    /// record's hash is still at its offset, even if retention has deleted the record. `key` is the
    /// log's public key, as for `dlog::verify`. Fails with kCorrupt if a check fails. For a renamed
    /// table, `receipt.topic` must be its current name, and `first_name` its first.
    [[nodiscard]] Result<ProvenRecord> verify_record(const Receipt& receipt,
                                                     std::string_view key = {},
                                                     std::string_view first_name = {});
    /// Reads the offsets [`start`, `end`) and compares each record with the hash that the log has
    /// signed. A negative `end` means the log end. Fails with kCorrupt on a mismatch, and with
    /// kBadRequest for an invalid range, an encrypted topic or an ambiguous partition.
    [[nodiscard]] Result<VerifiedLog> verify_log(std::string_view topic, std::int64_t start = 0,
                                                 std::int64_t end = -1,
                                                 VerifyLogOptions options = {});
    /// Proves that data with this BLAKE3 hash exists now, by writing the hash to the topic
    /// `notary`, which it creates if necessary. Fails with kBadRequest unless `hash` has 32 bytes.
    /// `dlog::blake3` computes the hash.
    [[nodiscard]] Result<Receipt> notarize(Bytes hash);

    /// Returns a key-value handle to a compacted topic. It does not check that the topic exists.
    /// Requires <dlog/table.h>.
    [[nodiscard]] Result<Table> table(std::string_view topic);

    /// Returns a counter on the SQL sequence `name`, which it creates if necessary. This and the
    /// next three functions require <dlog/coordination.h>.
    [[nodiscard]] Result<ClusterCounter> counter(std::string_view name);
    /// Returns `count` consecutive Snowflake ids, at most 65,536, from any node. Fails with
    /// kInvalidRange, kOverflow, kClockBehind or kDuplicateGenerator.
    [[nodiscard]] Result<IdRange> snowflake_ids(std::int64_t count = 1);
    /// Returns `count` unique timestamps of the transactions' clock, in nanoseconds since 1970.
    /// They are greater than `after`, which may come from any node. Fails like `snowflake_ids`.
    [[nodiscard]] Result<IdRange> timestamps(std::int64_t count = 1, std::int64_t after = 0);
    /// Returns a handle to the leases, locks and elections of a table without contacting a broker.
    [[nodiscard]] Leases leases(std::string_view table = "dlog_leases");

    /// Creates the missing topics and columns of an actor type, and starts a host for it. Fails
    /// with kBadRequest if they do not fit `State`; see `ActorDefinition`. Requires <dlog/actor.h>.
    template <class State>
    [[nodiscard]] Result<ActorHost> host(std::string_view type);
    template <class State>
    [[nodiscard]] Result<ActorHost> host(std::string_view type, const HostOptions& options);
    template <class State>
    [[nodiscard]] Result<ActorHost> host(std::string_view type,
                                         const ActorDefinition<State>& definition);
    template <class State>
    [[nodiscard]] Result<ActorHost> host(std::string_view type,
                                         const ActorDefinition<State>& definition,
                                         const HostOptions& options);
    /// Returns an actor's address without contacting a broker. Requires <dlog/actor.h>.
    [[nodiscard]] ActorRef actor(std::string_view type, std::string_view key);
    [[nodiscard]] ActorRef actor(std::string_view type, std::string_view key,
                                 const ActorOptions& options);

  private:
    friend struct sdk::ClientAccess;
    explicit Client(sdk::Core* core);
    sdk::Core* core_ = nullptr;
    sdk::SingleTransactions* single_ = nullptr;
};

}  // namespace dlog
