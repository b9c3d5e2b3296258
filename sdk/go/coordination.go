package dlog

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const rangeMax = 65536

// numbers runs a statement with one BIGINT column, in which NULL counts as 0. It is safe to repeat each of them.
func (c *Client) numbers(ctx context.Context, statement string, arguments ...any) ([]int64, error) {
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	result, err := c.Exec(ctx, statement, arguments...)
	if errors.Is(err, ErrOutcomeUnknown) {
		return nil, reclassify(err, ErrUnavailable, "a retry is safe")
	}
	values := make([]int64, len(result.Rows))
	for index, row := range result.Rows {
		values[index], _ = row[result.Columns[0]].(int64)
	}
	return values, err
}

func codedError(kind error, code, format string, arguments ...any) error {
	failure := newError(kind, format, arguments...)
	failure.Code = code
	return failure
}

func checkCount(count int) error {
	if count < 1 || count > rangeMax {
		return codedError(ErrRejected, "22003", "a range must have 1 to %d values, not %d", rangeMax, count)
	}
	return nil
}

// series expands the first value of a range, which the statement returns.
func (c *Client) series(ctx context.Context, count int, next func(int64) int64, statement string,
	arguments ...any) ([]int64, error) {
	if err := checkCount(count); err != nil {
		return nil, err
	}
	values, err := c.numbers(ctx, statement, arguments...)
	for len(values) > 0 && len(values) < count {
		values = append(values, next(values[len(values)-1]))
	}
	return values, err
}

// SnowflakeIDs returns 1 to 65,536 unique, increasing ids. It fails with [ErrRejected] and the Code 55D01 if the node's
// clock is far behind, or 55D02 if another node has its generator id.
func (c *Client) SnowflakeIDs(ctx context.Context, count int) ([]int64, error) {
	return c.series(ctx, count, func(id int64) int64 {
		if id&4095 == 4095 { // The sequence number carries into the milliseconds, past the generator id.
			return id&^4095 + 1<<22
		}
		return id + 1
	}, "SELECT snowflake_range($1::BIGINT)", count)
}

// Timestamps returns unique, increasing timestamps of the transactions' clock, in nanoseconds since 1970. They are
// greater than after, which may come from any node. It has the errors of [Client.SnowflakeIDs].
func (c *Client) Timestamps(ctx context.Context, count int, after int64) ([]int64, error) {
	return c.series(ctx, count, func(value int64) int64 { return value + 1024 },
		"SELECT hybrid_timestamp_range($1::BIGINT, $2::BIGINT)", count, after)
}

// Counter is a counter on an SQL sequence. Its values never repeat, but have gaps, and increase only among the clients
// of one node.
type Counter struct {
	client *Client
	name   string
}

// Counter returns a handle without contacting a node. Its first use creates the sequence.
func (c *Client) Counter(name string) Counter {
	return Counter{c, pgx.Identifier{"public", name}.Sanitize()}
}

// Next returns one value. At the sequence's MAXVALUE it fails with [ErrRejected] and the Code 2200H.
func (c Counter) Next(ctx context.Context) (int64, error) {
	values, err := c.Take(ctx, 1)
	if err != nil {
		return 0, err
	}
	return values[0], nil
}

// Take returns 1 to 65,536 values in one request.
func (c Counter) Take(ctx context.Context, count int) ([]int64, error) {
	if err := checkCount(count); err != nil {
		return nil, err
	}
	query := "SELECT nextval($1::TEXT) FROM range(" + strconv.Itoa(count) + ")"
	if values, err := c.client.numbers(ctx, query, c.name); !errors.Is(err, ErrNotFound) {
		return values, err
	}
	_, err := c.client.numbers(ctx, "CREATE SEQUENCE IF NOT EXISTS "+c.name)
	if err != nil && !errors.Is(err, ErrAlreadyExists) {
		return nil, err
	}
	return c.client.numbers(ctx, query, c.name)
}

// Leases has the leases, locks and elections of one table, which the first grant creates.
type Leases struct {
	client *Client
	table  string
}

// Leases returns a handle without contacting a node. The usual table is "dlog_leases".
func (c *Client) Leases(table string) Leases {
	return Leases{c, pgx.Identifier{"public", table}.Sanitize()}
}

// Lease is a grant. Its fencing Token is greater than that of every earlier holder.
type Lease struct {
	Name, Holder, Value string
	Token               int64
}

// LeaseConfig has the options of a grant.
type LeaseConfig struct {
	TTL    time.Duration // The lease ends if it is not renewed for this long. The default is 15 seconds.
	Value  string        // What other clients see, such as the address of an elected leader.
	Holder string        // A unique name by default. A client that gives the present holder's name takes over at once.
}

func (config LeaseConfig) withDefaults() LeaseConfig {
	ttl := cmp.Or(config.TTL, 15*time.Second).Truncate(time.Millisecond)
	return LeaseConfig{ttl, config.Value, cmp.Or(config.Holder, "dlog-go-"+rand.Text())}
}

// Acquire does not wait, and fails with [ErrConflict] if the lease has another holder.
func (l Leases) Acquire(ctx context.Context, name string, config LeaseConfig) (Lease, error) {
	config = config.withDefaults()
	tokens, err := l.client.numbers(ctx, "SELECT lease_acquire($1::TEXT, $2::TEXT, $3::TEXT, $4::BIGINT, $5::TEXT)",
		l.table, name, config.Holder, config.TTL.Milliseconds(), config.Value)
	if err != nil {
		return Lease{}, err
	}
	if tokens[0] == 0 {
		return Lease{}, codedError(ErrConflict, "55P03", "lease %q has another holder", name)
	}
	return Lease{name, config.Holder, config.Value, tokens[0]}, nil
}

// Renew starts the TTL again. It fails with [ErrFenced] if the lease has expired, or was released or replaced.
func (l Leases) Renew(ctx context.Context, lease Lease) error { return l.change(ctx, "renew", lease) }

// Release ends the lease. It has the errors of [Leases.Renew].
func (l Leases) Release(ctx context.Context, lease Lease) error {
	return l.change(ctx, "release", lease)
}

func (l Leases) change(ctx context.Context, verb string, lease Lease) error {
	statement := "SELECT lease_" + verb + "($1::TEXT, $2::TEXT, $3::BIGINT)"
	_, err := l.client.numbers(ctx, statement, l.table, lease.Name, lease.Token)
	return err
}

// Describe returns the present holder of a lease or lock, or the leader of an election. It fails with [ErrNotFound] if
// there is none.
func (l Leases) Describe(ctx context.Context, name string) (lease Lease, err error) {
	query := fmt.Sprintf("SELECT name, holder, value, token FROM %s WHERE name = $1", l.table)
	rows, err := l.client.query(ctx, l.client.config.Timeout, query, name)
	if err != nil {
		return lease, err
	}
	defer rows.Close()
	if !rows.Next() {
		return lease, cmp.Or[error](rows.Err(), newError(ErrNotFound, "nobody holds lease %q", name))
	}
	err = rows.Scan(&lease.Name, &lease.Holder, &lease.Value, &lease.Token)
	return lease, translate(err, "read the lease", reads)
}

// Lock is a lease that a goroutine renews until Release, or until the client closes.
type Lock struct {
	Lease
	leases     Leases
	validUntil atomic.Pointer[time.Time]
	ctx        context.Context
	stop       context.CancelFunc
	once       sync.Once
}

// Lock waits for a lease until ctx ends, and keeps renewing it. If ctx ends between attempts, it fails with
// [ErrConflict].
func (l Leases) Lock(ctx context.Context, name string, config LeaseConfig) (*Lock, error) {
	if config.Holder != "" {
		// Two locks with one holder's name would take over from each other.
		config.Holder += "-" + rand.Text()
	}
	config = config.withDefaults()
	for pause := 4 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		sent := time.Now()
		lease, err := l.Acquire(ctx, name, config)
		if err == nil {
			lock := &Lock{Lease: lease, leases: l}
			lock.ctx, lock.stop = context.WithCancel(l.client.lifetime)
			lock.extend(sent, config.TTL)
			go lock.keepRenewing(config.TTL)
			return lock, nil
		}
		if !errors.Is(err, ErrConflict) {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(pause):
		}
	}
}

// Campaign blocks until this candidate is the election's leader, and publishes value.
func (l Leases) Campaign(ctx context.Context, election, value string) (*Lock, error) {
	return l.Lock(ctx, election, LeaseConfig{Value: value})
}

// extend leaves a margin, because the leader's monotonic clock may run a few percent faster than this one.
func (l *Lock) extend(sent time.Time, ttl time.Duration) {
	until := sent.Add(ttl - ttl/16)
	l.validUntil.Store(&until)
}

// keepRenewing continues after a failure, because a new leader extends the lease.
func (l *Lock) keepRenewing(ttl time.Duration) {
	for pause := ttl / 3; ; {
		select {
		case <-l.ctx.Done():
			return
		case <-time.After(pause):
		}
		sent := time.Now()
		attempt, cancel := context.WithTimeout(context.Background(), max(ttl/3, time.Second))
		err := l.leases.Renew(attempt, l.Lease)
		cancel()
		if pause = 100 * time.Millisecond; err == nil {
			l.extend(sent, ttl)
			pause = ttl / 3
		} else if errors.Is(err, ErrFenced) {
			l.stop()
		}
	}
}

// Held reports whether no other holder can have the lease. It does not contact a node.
func (l *Lock) Held() bool { return l.ctx.Err() == nil && time.Now().Before(*l.validUntil.Load()) }

// Release fails with [ErrFenced] if the lock was lost. Further calls do nothing.
func (l *Lock) Release(ctx context.Context) (err error) {
	l.stop()
	l.once.Do(func() { err = l.leases.Release(ctx, l.Lease) })
	return err
}
