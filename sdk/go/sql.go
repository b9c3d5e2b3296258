package dlog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

const connectionsMax = 64

var loneSet = regexp.MustCompile(`(?i)^\s*SET\b[^;]*[;\s]*$`)

// Such a statement, or one after it, can commit in a transaction. A false match only makes an error more cautious.
var endsTransaction = regexp.MustCompile(`(?i)(^|;|\*/|--.*[\r\n])\s*(commit|end|rollback|abort)\b`)

func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func timeLiteral(t time.Time) string {
	return t.UTC().Format("TIMESTAMPTZ '2006-01-02 15:04:05.999999+00:00'")
}

func atClause(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return " AT (TIMESTAMP => " + timeLiteral(at) + ")"
}

func timeArgument(name string, t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return ", " + name + " => " + timeLiteral(t)
}

// decodeJSON keeps numbers exact, whereas json.Unmarshal would round them to float64.
func decodeJSON(data []byte, target any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode(target)
}

func (c *Client) newPool(effect effect, size int32, anyNode bool) (*pgxpool.Pool, error) {
	// An unauthenticated server must not be able to request the password in clear text.
	options := "sslmode=disable require_auth=none,scram-sha-256"
	if c.config.TLS != nil {
		options = "sslmode=disable"
	}
	config, err := pgxpool.ParseConfig(options + " host=127.0.0.1 sslnegotiation=postgres target_session_attrs=any")
	if err != nil {
		return nil, newError(ErrUsage, "invalid PG* environment variable: %v", err)
	}
	own := config.ConnConfig
	own.Database, own.User, own.Password = "dlog", cmp.Or(c.config.User, "ANONYMOUS"), c.config.Password
	own.RuntimeParams = map[string]string{"application_name": "dlog-go", "client_encoding": "UTF8"}
	if effect == reads { // A query that cannot write is always safe to abandon or retry.
		own.RuntimeParams["default_transaction_read_only"] = "on"
	}
	if c.config.RecordTime {
		own.RuntimeParams["time_travel_by"] = "record_time"
	}
	own.ValidateConnect = func(_ context.Context, opened *pgconn.PgConn) error { // An error selects the next host.
		return c.checkCluster(postgresListener, opened.Conn().RemoteAddr(), opened.ParameterStatus("dlog_cluster_id"))
	}
	// A cached statement would fail after ALTER TABLE.
	own.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec
	config.MinConns, config.MinIdleConns = 0, 0 // The hosts are unknown until the first call of acquire.
	config.MaxConns, config.BeforeConnect, config.AfterConnect = size, c.setHosts, prepareConnection
	if anyNode {
		config.BeforeConnect = func(ctx context.Context, own *pgx.ConnConfig) error {
			defer shuffleHosts(own)
			return c.setHosts(ctx, own)
		}
	}
	// A connection that died while it was idle must not make the outcome of a statement unknown.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return true }
	config.PingTimeout = c.config.Timeout / 2
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	return pool, translate(err, "create the connection pool", reads)
}

func (c *Client) setHosts(_ context.Context, own *pgx.ConnConfig) error {
	var hosts []*pgconn.FallbackConfig
	for _, each := range *c.postgresHosts.Load() {
		host := &pgconn.FallbackConfig{Host: each.host, Port: each.port, TLSConfig: c.config.TLS.Clone()}
		if host.TLSConfig != nil {
			host.TLSConfig.ServerName = cmp.Or(host.TLSConfig.ServerName, each.host)
		}
		hosts = append(hosts, host)
	}
	own.Host, own.Port, own.TLSConfig, own.Fallbacks = hosts[0].Host, hosts[0].Port, hosts[0].TLSConfig, hosts[1:]
	own.ConnectTimeout = c.config.timeoutPerAddress(len(hosts))
	return nil
}

func prepareConnection(_ context.Context, connection *pgx.Conn) error {
	types := connection.TypeMap()
	types.RegisterType(&pgtype.Type{Name: "json", OID: pgtype.JSONOID,
		Codec: &pgtype.JSONCodec{Marshal: json.Marshal, Unmarshal: decodeJSON}})
	types.RegisterType(&pgtype.Type{Name: "jsonb", OID: pgtype.JSONBOID,
		Codec: &pgtype.JSONBCodec{Marshal: json.Marshal, Unmarshal: decodeJSON}})
	return nil
}

func (c *Client) acquire(ctx context.Context, pool *pgxpool.Pool) (*pgxpool.Conn, error) {
	if err := c.check(ctx); err != nil {
		return nil, err
	}
	return using(ctx, c, postgresListener, func(hosts []address) (*pgxpool.Conn, error) {
		c.postgresHosts.Store(&hosts)
		ctx, cancel := c.bound(ctx, c.config.Timeout)
		defer cancel()
		connection, err := pool.Acquire(ctx)
		return connection, translate(err, "connect to the PostgreSQL listener", reads)
	})
}

// Postgres returns a pgx connection of your own, for temporary tables, session settings or COPY. You must close it.
func (c *Client) Postgres(ctx context.Context) (*pgx.Conn, error) {
	connection, err := c.acquire(ctx, c.sessions)
	if err != nil {
		return nil, err
	}
	return connection.Hijack(), nil
}

// A session is a borrowed connection.
type session struct {
	client      *Client
	pooled      *pgxpool.Conn
	hasSettings bool
}

func (c *Client) borrow(ctx context.Context, pool *pgxpool.Pool) (*session, error) {
	pooled, err := c.acquire(ctx, pool)
	return &session{client: c, pooled: pooled}, err
}

func (s *session) idle() bool { return s.pooled.Conn().PgConn().TxStatus() == 'I' }

// release returns the connection to its pool, which closes it if it is busy or in a transaction.
func (s *session) release() {
	if s.hasSettings { // A changed setting must not reach the next borrower.
		s.pooled.Conn().Close(context.Background())
	}
	s.pooled.Release()
}

func (s *session) inspect(statement string) error {
	s.hasSettings = s.hasSettings || strings.Contains(strings.ToLower(statement), "set_config")
	if strings.Contains(statement, "\x00") {
		return newError(ErrUsage, "SQL text cannot contain a NUL character")
	}
	return nil
}

// Rows is a streamed result. It is a pgx.Rows, so pgx.CollectRows and pgx.ForEachRow accept it. It holds a connection
// until Next has returned false or Close is called. An error of the query may appear only in Err.
type Rows struct {
	pgx.Rows
	session *session
	cancel  context.CancelFunc
	owns    bool // Whether the session ends with the rows.
	effect  effect
	closed  bool
	err     error
}

// Next advances to the next row, and closes the rows if there is none.
func (r *Rows) Next() bool {
	if !r.closed && r.Rows.Next() {
		return true
	}
	r.finish()
	return false
}

// Close discards the remaining rows. Outside a transaction, it cancels a query that does not end within 100 ms.
func (r *Rows) Close() {
	if r.owns && !r.closed {
		timer := time.AfterFunc(100*time.Millisecond, r.cancel)
		failed := r.Rows.Err() != nil
		if r.finish(); !timer.Stop() && !failed {
			r.err = nil
		}
	}
	r.finish()
}

func (r *Rows) finish() {
	if r.closed {
		return
	}
	r.closed = true
	r.Rows.Close()
	r.err = translateSQL(r.Rows.Err(), r.session.pooled.Conn().PgConn(), r.effect)
	if r.Rows.CommandTag().String() == "SET" {
		r.session.hasSettings = true
	}
	if r.cancel(); r.owns {
		r.session.release()
	}
}

// Err returns the error that ended the rows, if any.
func (r *Rows) Err() error { return r.err }

// All yields each row as a map from column names to pgx's values, and closes the rows. JSON numbers are json.Number.
func (r *Rows) All() iter.Seq2[map[string]any, error] {
	return sequence(func(yield func(map[string]any) bool) error {
		defer r.Close()
		for r.Next() {
			row, err := rowToMap(r, 0)
			if err != nil || !yield(row) {
				return err
			}
		}
		return r.Err()
	})
}

// rowToMap omits the last hidden columns.
func rowToMap(rows pgx.Rows, hidden int) (map[string]any, error) {
	values, err := rows.Values()
	if err != nil {
		return nil, newError(ErrUsage, "cannot decode a row: %v", err)
	}
	row := make(map[string]any, len(values))
	for index, field := range rows.FieldDescriptions()[:len(values)-hidden] {
		if row[field.Name] = values[index]; len(row) <= index {
			return nil, newError(ErrUsage, "the result has two columns named %q; rename one with AS", field.Name)
		}
	}
	return row, nil
}

func (s *session) query(ctx context.Context, timeout time.Duration, owns bool, query string,
	arguments []any) (*Rows, error) {
	if err := s.inspect(query); err != nil {
		if owns {
			s.release()
		}
		return nil, err
	}
	ctx, cancel := s.client.bound(ctx, timeout)
	commits := effect(!s.idle() && endsTransaction.MatchString(query))
	inner, err := s.pooled.Conn().Query(ctx, query, arguments...)
	rows := &Rows{Rows: inner, session: s, cancel: cancel, owns: owns, effect: commits}
	if err != nil {
		rows.finish()
		return nil, rows.err
	}
	return rows, nil
}

func (c *Client) query(ctx context.Context, timeout time.Duration, query string, arguments ...any) (*Rows, error) {
	s, err := c.borrow(ctx, c.readers)
	if err != nil {
		return nil, err
	}
	return s.query(ctx, timeout, true, query, arguments)
}

// lookUp runs one of the client's own queries.
func lookUp[T any](ctx context.Context, c *Client, timeout time.Duration, convert pgx.RowToFunc[T], query string,
	arguments ...any) ([]T, error) {
	rows, err := c.query(ctx, timeout, query, arguments...)
	if err != nil {
		return nil, err
	}
	values, err := pgx.CollectRows(rows, convert)
	return values, translate(err, "read the result", reads)
}

// QuerySQL runs one read-only query and streams its rows in constant memory. Placeholders are $1, $2 and so on.
func (c *Client) QuerySQL(ctx context.Context, query string, arguments ...any) (*Rows, error) {
	return c.query(ctx, c.config.QueryTimeout, query, arguments...)
}

// Result is the complete result of a statement.
type Result struct {
	Columns []string
	// Rows maps column names to values, as in [Rows.All].
	Rows []map[string]any
	// RowsAffected counts the rows that the statement changed or returned, if the node reports that.
	RowsAffected int64
}

func (s *session) exec(ctx context.Context, statement string, arguments []any) (result Result, err error) {
	if err := cmp.Or(s.inspect(statement), s.client.check(ctx)); err != nil {
		return result, err
	}
	ctx, cancel := s.client.bound(ctx, s.client.config.QueryTimeout)
	defer cancel()
	connection, commits := s.pooled.Conn(), effect(s.idle() || endsTransaction.MatchString(statement))
	var undecodable error
	collect := func(rows pgx.Rows) {
		result = Result{}
		for rows.Next() {
			row, err := rowToMap(rows, 0)
			result.Rows, undecodable = append(result.Rows, row), cmp.Or(undecodable, err)
		}
		for _, field := range rows.FieldDescriptions() {
			result.Columns = append(result.Columns, field.Name)
		}
		result.RowsAffected = rows.CommandTag().RowsAffected()
		s.hasSettings = s.hasSettings || rows.CommandTag().String() == "SET"
	}
	if len(arguments) == 0 { // Only the simple protocol accepts several statements.
		results := connection.PgConn().Exec(ctx, statement)
		for results.NextResult() {
			collect(pgx.RowsFromResultReader(connection.TypeMap(), results.ResultReader()))
		}
		err = results.Close()
	} else {
		var rows pgx.Rows
		if rows, err = connection.Query(ctx, statement, arguments...); err == nil {
			collect(rows)
			err = rows.Err()
		}
	}
	if err != nil {
		return Result{}, translateSQL(err, connection.PgConn(), commits)
	}
	if undecodable != nil {
		return Result{}, reclassify(undecodable, ErrUsage, "the statement has run")
	}
	return result, nil
}

// Exec runs and commits any statement. Without arguments it accepts several statements, and returns the result of the
// last one. It fails with [ErrOutcomeUnknown] if the connection is lost or ctx ends while the statement runs.
func (c *Client) Exec(ctx context.Context, statement string, arguments ...any) (Result, error) {
	s, err := c.borrow(ctx, c.sessions)
	if err != nil {
		return Result{}, err
	}
	defer s.release()
	result, err := s.exec(ctx, statement, arguments)
	if err == nil && (!s.idle() || loneSet.MatchString(statement)) {
		return Result{}, newError(ErrUsage, "BEGIN and SET do not outlast Exec; use TransactSQL or Postgres")
	}
	return result, err
}

// SQLTx is an open SQL transaction, whose statements share one snapshot. It is valid only until the function that
// received it returns. Use it from one goroutine at a time.
type SQLTx struct {
	session *session
	rows    *Rows
}

func (tx *SQLTx) check() error {
	if tx.session == nil {
		return errClosed("transaction")
	}
	if tx.rows != nil && !tx.rows.closed {
		return newError(ErrUsage, "close the transaction's previous Rows first")
	}
	if tx.session.idle() { // The next statement would commit by itself.
		return newError(ErrUsage, "a statement has ended the transaction")
	}
	return nil
}

// Exec is like [Client.Exec], but does not commit.
func (tx *SQLTx) Exec(ctx context.Context, statement string, arguments ...any) (Result, error) {
	if err := tx.check(); err != nil {
		return Result{}, err
	}
	return tx.session.exec(ctx, statement, arguments)
}

// QuerySQL is like [Client.QuerySQL]. Read or close the rows before the next statement.
func (tx *SQLTx) QuerySQL(ctx context.Context, query string, arguments ...any) (rows *Rows, err error) {
	if err := tx.check(); err != nil {
		return nil, err
	}
	tx.rows, err = tx.session.query(ctx, tx.session.client.config.QueryTimeout, false, query, arguments)
	return tx.rows, err
}

// TransactSQL commits the statements of run, or rolls back if it fails or panics. Call it again after [ErrConflict].
// The isolation level is REPEATABLE READ. It fails with [ErrOutcomeUnknown] if the commit was not acknowledged.
func (c *Client) TransactSQL(ctx context.Context, run func(*SQLTx) error) error {
	s, err := c.borrow(ctx, c.sessions)
	if err != nil {
		return err
	}
	tx := &SQLTx{session: s}
	defer func() {
		if tx.session = nil; tx.rows != nil {
			tx.rows.cancel()
			tx.rows.Close()
		}
		if !s.idle() {
			limited, cancel := context.WithTimeout(ctx, c.config.Timeout)
			defer cancel()
			s.pooled.Exec(limited, "ROLLBACK") // If this fails, the pool closes the connection.
		}
		s.release()
	}()
	limited, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	if _, err := s.pooled.Exec(limited, "BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
		return translate(err, "begin a transaction", reads)
	}
	if err := run(tx); err != nil {
		return err
	}
	if tx.rows != nil {
		tx.rows.Close()
	}
	if connection := s.pooled.Conn().PgConn(); connection.IsClosed() || connection.TxStatus() != 'T' {
		return newError(ErrUsage, "cannot commit: a statement has failed or ended the transaction")
	}
	_, err = s.exec(ctx, "COMMIT", nil)
	return err
}

// Cypher is an openCypher query or update.
type Cypher struct {
	Graph, Query string
	// Parameters supplies the $name placeholders, and is encoded as JSON.
	Parameters map[string]any
	// At reads an earlier state, unless it is zero.
	At time.Time
}

// QueryCypher queries or changes a graph, with the errors of [Client.Exec].
func (c *Client) QueryCypher(ctx context.Context, query Cypher) (Result, error) {
	parameters := []byte("{}")
	if query.Parameters != nil {
		var err error
		if parameters, err = encodeValue(query.Parameters); err != nil {
			return Result{}, err
		}
	}
	verb := "CALL"
	if !query.At.IsZero() {
		verb = "SELECT * FROM"
	}
	return c.Exec(ctx, fmt.Sprintf("%s cypher(%s, %s, %s%s)", verb, literal(query.Graph), literal(query.Query),
		literal(string(parameters)), timeArgument("at", query.At)))
}

// SPARQL is a SPARQL query or update.
type SPARQL struct {
	Query string
	// Facts names the table of facts. The default is "facts".
	Facts string
	// At reads the facts that were known at that time, and ValidAt those that held then. Zero disables each.
	At, ValidAt time.Time
}

// QuerySPARQL runs a query or update, with the errors of [Client.Exec]. Values have the types of [Fact].
func (c *Client) QuerySPARQL(ctx context.Context, query SPARQL) (Result, error) {
	result, err := c.Exec(ctx, fmt.Sprintf("CALL sparql(%s, %s, terms => true%s%s)",
		literal(cmp.Or(query.Facts, "facts")), literal(query.Query), timeArgument("at", query.At),
		timeArgument("valid_at", query.ValidAt)))
	for _, row := range result.Rows {
		for name, value := range row {
			if term, isTerm := value.(string); isTerm {
				row[name] = decodeTerm(term)
			}
		}
	}
	return result, err
}
