package dlog

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// The node sends a progress row at least this often, unless a refresh is running.
	progressInterval = 5 * time.Second
	resumeBackoff    = 200 * time.Millisecond
)

// Change is a change of a subscribed query's result.
type Change struct {
	// Key identifies the row that this change replaces or deletes.
	Key     string
	Deleted bool
	Row     map[string]any
	// Token resumes after this change. Only the last change of each batch has one.
	Token string
}

// Resume configures [Client.ResumeSQL].
type Resume struct {
	// Token is a [Change.Token] of the same query and arguments. If it is empty, a new subscription starts.
	Token string
	// OnIdle, unless it is nil, receives a current token every few seconds while there are no changes.
	OnIdle func(token string)
}

// StreamSQL yields the rows of a query, and then each change in order, until ctx ends or the loop breaks. pgx inserts
// the quoted arguments for $1, $2 and so on. After a lost connection it continues on any node without a gap or a
// duplicate, or fails with [ErrCannotResume]. It fails with [ErrUnavailable] if it cannot reconnect within
// [Config.Timeout].
//
// Like any iterator, it starts with the loop. With snapshot = false, the first call of [Resume.OnIdle] marks the start.
func (c *Client) StreamSQL(ctx context.Context, query string, arguments ...any) iter.Seq2[Change, error] {
	return c.ResumeSQL(ctx, Resume{}, query, arguments...)
}

// ResumeSQL is like [Client.StreamSQL], but yields only the changes after a token, which may come from another process.
func (c *Client) ResumeSQL(ctx context.Context, from Resume, query string, arguments ...any) iter.Seq2[Change, error] {
	arguments = append([]any{pgx.QueryExecModeSimpleProtocol}, arguments...)
	return sequence(func(yield func(Change) bool) error {
		s := &subscription{Resume: from, client: c, query: query, arguments: arguments}
		for {
			err := s.follow(ctx, yield)
			if s.failedAt.IsZero() {
				s.failedAt = time.Now()
			}
			// Without a token, a new subscription with snapshot = false would begin later, and so leave a gap.
			transient := s.Token != "" && (errors.Is(err, ErrUnavailable) || errors.Is(err, ErrConflict))
			if !transient || c.check(ctx) != nil || time.Since(s.failedAt) > c.config.Timeout {
				return err
			}
			select {
			case <-ctx.Done():
			case <-time.After(resumeBackoff):
			}
		}
	})
}

// A subscription holds each batch back until its progress row, so a lost connection discards only unseen changes.
type subscription struct {
	Resume
	client    *Client
	query     string
	arguments []any
	failedAt  time.Time // The first failure since the last progress row.
}

// follow reads from one connection. It returns nil if the loop breaks.
func (s *subscription) follow(ctx context.Context, yield func(Change) bool) error {
	session, err := s.client.borrow(ctx, s.client.subscriptions)
	if err != nil {
		return err
	}
	session.hasSettings = true // The next attempt must not get this connection, whose node may be isolated.
	option := "progress = true"
	if s.Token != "" {
		option = "resume = " + literal(s.Token)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// The first batch can take as long as the query.
	silence := time.AfterFunc(s.client.config.QueryTimeout, func() {
		cancel(newError(ErrUnavailable, "the node has stopped responding to the subscription"))
	})
	defer silence.Stop()
	rows, err := session.query(ctx, 0, true, "SUBSCRIBE WITH ("+option+") "+s.query, s.arguments)
	if err == nil {
		defer rows.Close()
		defer rows.cancel()
		err = s.read(rows, silence, yield)
	}
	if silent, ok := context.Cause(ctx).(*Error); ok && err != nil {
		return silent
	}
	if errorCode(err) == "72000" {
		return reclassify(err, ErrCannotResume, "the subscription would have a gap")
	}
	return err
}

func (s *subscription) read(rows *Rows, silence *time.Timer, yield func(Change) bool) error {
	var batch []Change
	for rows.Next() {
		tail := rows.RawValues()[len(rows.RawValues())-2:]
		kind, key := string(tail[0]), string(tail[1])
		if kind != "progress" {
			row, err := rowToMap(rows, 2)
			if err != nil {
				return err
			}
			batch = append(batch, Change{Key: key, Deleted: kind == "delete", Row: row})
			continue
		}
		silence.Stop()
		s.Token, s.failedAt = key, time.Time{}
		if len(batch) > 0 {
			batch[len(batch)-1].Token = key
		} else if s.OnIdle != nil {
			s.OnIdle(key)
		}
		for _, change := range batch {
			if !yield(change) {
				return nil
			}
		}
		batch = nil
		silence.Reset(s.client.config.Timeout + progressInterval)
	}
	return cmp.Or(rows.Err(), error(newError(ErrUnavailable, "the node ended the subscription")))
}

// shuffleHosts lets a subscription leave a node that accepts connections, but cannot reach the others.
func shuffleHosts(own *pgx.ConnConfig) {
	if index := rand.IntN(len(own.Fallbacks) + 1); index < len(own.Fallbacks) {
		other := own.Fallbacks[index]
		own.Host, other.Host = other.Host, own.Host
		own.Port, other.Port = other.Port, own.Port
		own.TLSConfig, other.TLSConfig = other.TLSConfig, own.TLSConfig
	}
}
