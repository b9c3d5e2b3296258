package dlog_test

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"testing"
	"time"

	"dlog"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestStatementsReturnRowsAndClassifiedErrors(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, "CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR)"))
	equal(t, must(client.Exec(ctx, "INSERT INTO t VALUES ($1, $2) RETURNING s", 1, `it's \`)),
		dlog.Result{Columns: []string{"s"}, Rows: []map[string]any{{"s": `it's \`}}, RowsAffected: 1})
	equal(t, must(client.Exec(ctx, "SELECT 1; SELECT s FROM t WHERE false")).Columns, []string{"s"})
	for statement, kind := range map[string]error{
		"SELECT * FROM missing": dlog.ErrNotFound, "CREATE TABLE t (n INT)": dlog.ErrAlreadyExists,
		"SELEC": dlog.ErrRejected, "BEGIN": dlog.ErrUsage, "SET TimeZone = 'Asia/Tokyo'": dlog.ErrUsage,
		"SELECT 1\x00 WHERE false": dlog.ErrUsage, "SELECT 1 AS a, 2 AS a": dlog.ErrUsage,
	} {
		is(t, errorOf(client.Exec(ctx, statement)), kind)
	}
	must(client.Exec(ctx, "SELECT set_config('TimeZone', 'Asia/Tokyo', false)"))
	equal(t, must(client.Exec(ctx, "SELECT current_setting('TimeZone') AS z")).Rows[0]["z"] == "Asia/Tokyo", false)
	is(t, errorOf(client.Exec(ctx, "SELECT $1::INT, $2::INT", 1)), dlog.ErrUsage)
	cause, _ := errors.AsType[*pgconn.PgError](errorOf(client.Exec(ctx, "INSERT INTO t VALUES (1, '')")))
	equal(t, cause.Code, "23505")
	rows, err := client.QuerySQL(ctx, "DELETE FROM t")
	if err == nil {
		_, err = collect(rows.All())
	}
	is(t, err, dlog.ErrRejected)
}

func TestAnEndlessQueryCanBeAbandonedOrCancelled(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	const endless = "SELECT * FROM range(1000000000000)"
	rows := must(client.QuerySQL(ctx, endless))
	equal(t, rows.Next(), true)
	rows.Close()
	is(t, rows.Err(), nil)
	cancellable, cancel := context.WithCancel(ctx)
	rows = must(client.QuerySQL(cancellable, endless))
	for rows.Next() {
		cancel()
	}
	cancel()
	is(t, rows.Err(), context.Canceled)
	is(t, errorOf(client.Exec(cancellable, "SELECT 1")), dlog.ErrUnavailable)
	equal(t, scalar(t, client, "SELECT 1::BIGINT"), any(int64(1)))
}

func TestASQLTransactionCommitsRollsBackOrConflicts(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, "CREATE TABLE t (id INT PRIMARY KEY, n BIGINT); INSERT INTO t VALUES (1, 0)"))
	add := func(then func(*dlog.SQLTx) error) error {
		return client.TransactSQL(ctx, func(tx *dlog.SQLTx) error {
			must(collect(must(tx.QuerySQL(ctx, "SELECT n FROM t")).All()))
			must(tx.Exec(ctx, "UPDATE t SET n = n + $1", 1))
			return then(tx)
		})
	}
	failure := errors.New("the caller's own error")
	is(t, add(func(*dlog.SQLTx) error { return failure }), failure)
	is(t, add(func(tx *dlog.SQLTx) error { tx.Exec(ctx, "SELECT error('ignored')"); return nil }), dlog.ErrUsage)
	is(t, client.TransactSQL(ctx, func(tx *dlog.SQLTx) error {
		must(tx.Exec(ctx, "SELECT n FROM t"))
		must(client.Exec(ctx, "UPDATE t SET n = 10"))
		return errorOf(tx.Exec(ctx, "UPDATE t SET n = n + 1"))
	}), dlog.ErrConflict)
	is(t, add(func(*dlog.SQLTx) error { return nil }), nil)
	equal(t, scalar(t, client, "SELECT n FROM t"), any(int64(11)))
}

func TestASubscriptionYieldsRowsAndThenChanges(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, "CREATE TABLE t (id BIGINT PRIMARY KEY, s VARCHAR); INSERT INTO t VALUES (1, 'it''s')"))
	next := puller(t, client.StreamSQL(ctx, "SELECT id FROM t WHERE s = $1", "it's"))
	first := must(next())
	equal(t, first, dlog.Change{Key: first.Key, Row: map[string]any{"id": int64(1)}, Token: first.Token})
	must(client.Exec(ctx, "DELETE FROM t"))
	second := must(next())
	equal(t, []any{second.Key, second.Deleted}, []any{first.Key, true})
	is(t, errorOf(collect(client.StreamSQL(ctx, "SELECT * FROM missing"))), dlog.ErrNotFound)
}

func TestSubscriptionsLeaveConnectionsForQueries(t *testing.T) {
	if testing.Short() {
		t.Skip("it opens more connections than the pool has")
	}
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, "CREATE TABLE t (n INT); INSERT INTO t VALUES (1)"))
	for range 65 {
		must(puller(t, client.StreamSQL(ctx, "SELECT n FROM t"))())
	}
	equal(t, scalar(t, client, "SELECT count(*) FROM t"), any(int64(1)))
}

func TestCypherKeepsParametersExact(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, "CREATE GRAPH g"))
	must(client.QueryCypher(ctx, dlog.Cypher{Graph: "g", Query: "CREATE (:N {s: $s, n: $n})",
		Parameters: map[string]any{"s": `it's "\`, "n": math.MaxInt64}}))
	query := dlog.Cypher{Graph: "g", Query: "MATCH (x) RETURN x.s AS s, x.n AS n"}
	equal(t, must(client.QueryCypher(ctx, query)).Rows,
		[]map[string]any{{"s": `it's "\`, "n": json.Number("9223372036854775807")}})
	query.At = time.Now().Add(-time.Hour)
	equal(t, len(must(client.QueryCypher(ctx, query)).Rows), 0)
}

func TestFactsKeepTheirTypesAndTheirHistory(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	facts, moment := client.Facts("facts"), time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, value := range []any{"it's \"\\n\n", true, int64(-7), 1.5, 1e21, math.Inf(-1), moment, dlog.Entity("b c")} {
		is(t, facts.Transact(ctx, dlog.AddFact("a", "p", "overridden"), dlog.SetFact("a", "p", value)), nil)
		stored := must(facts.Entity(ctx, "a"))
		equal(t, []any{len(stored), stored[0].Attribute, stored[0].Value}, []any{1, "p", value})
	}
	dated := dlog.AddFact("ann", "city", "Oslo")
	dated.ValidFrom, dated.Source = moment, "census"
	is(t, facts.Transact(ctx, dated), nil)
	query := dlog.SPARQL{Query: "SELECT ?c { <ann> <city> ?c }", ValidAt: moment}
	equal(t, must(client.QuerySPARQL(ctx, query)).Rows, []map[string]any{{"c": "Oslo"}})
	equal(t, len(must(facts.ValidAt(moment.Add(-time.Second)).Entity(ctx, "ann"))), 0)
	equal(t, len(must(facts.At(moment).Entity(ctx, "ann"))), 0)
	is(t, facts.Transact(ctx, dlog.RemoveFact("ann", "city", "Oslo")), nil)
	history := must(facts.History(ctx, "ann", "city"))
	equal(t, []any{len(history), history[0].Source, history[0].ValidFrom.UTC(), history[1].Removed},
		[]any{2, "census", moment, true})
	is(t, facts.Transact(ctx, dlog.AddFact("a", "p", nil)), dlog.ErrUsage)
}

func TestRecordTimeShowsImportedHistory(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	client := node.Connect()
	must(client.Exec(ctx, "CREATE TABLE t (n INT)"))
	must(client.Exec(ctx, "INSERT INTO t (n, _timestamp) VALUES (1, '2020-01-01Z')"))
	const query = "SELECT n FROM t AT (TIMESTAMP => '2021-01-01Z')"
	equal(t, len(must(client.Exec(ctx, query)).Rows), 0)
	node.Config.RecordTime = true
	client = node.Connect()
	equal(t, len(must(collect(must(client.QuerySQL(ctx, query)).All()))), 1)
	// The option outlasts the reset of a pooled session.
	must(client.Exec(ctx, "SELECT set_config('TimeZone', 'Asia/Tokyo', false)"))
	equal(t, len(must(client.Exec(ctx, query)).Rows), 1)
}
