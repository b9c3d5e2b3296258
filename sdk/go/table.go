package dlog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

// Absent is the version of a key that has no value.
const Absent int64 = -1

const (
	sampledPartitionsMax = 16
	repairAdvice         = "run dlog topic repartition, and give all producers one partitioner"
	constraintPrefix     = `(?i)(?:^|;)\s*("(?:[^"]|"")*"|[^\s;]+)\s+`
)

var (
	recordColumns = strings.Fields("_key _value _partition _offset _timestamp _error _rest")
	// A match inside a string literal can only reject a write, never allow one.
	constraintOnPut    = regexp.MustCompile(constraintPrefix + `(?:UNIQUE|FOREIGN)\b`)
	constraintOnDelete = regexp.MustCompile(constraintPrefix + `REFERENCED\b`)
	schemaToken        = regexp.MustCompile(`(?:"[^"]*")+|(?:'[^']*')+|[^\s,()]+|\S`)
)

// canonicalPattern matches the usual keys that are certainly canonical, and so need no request to the node. It returns
// nil if all keys need one.
func canonicalPattern(keyTypes []string) *regexp.Regexp {
	const uuid = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
	whole, parts := `(?s:.*)`, []string{}
	for _, keyType := range keyTypes {
		switch keyType {
		case "VARCHAR":
			whole, parts = `(?s:.*[^ ])?`, append(parts, `"(?:[^"\\\x00-\x1f]*[^"\\\x00- ])?"`)
		case "UUID":
			whole, parts = uuid, append(parts, `"`+uuid+`"`)
		case "SMALLINT", "INTEGER", "BIGINT":
			whole = `(?:0|-?[1-9][0-9]*)`
			parts = append(parts, whole)
		default:
			return nil
		}
	}
	if len(parts) > 1 {
		whole = `\[` + strings.Join(parts, ",") + `\]`
	}
	return regexp.MustCompile("^" + whole + "$")
}

// membersOf returns the JSON member of each column that has a MEMBER clause in the schema setting.
func membersOf(schema string) map[string]string {
	unquoted := func(token string) string {
		if quote := token[:1]; len(token) > 1 && (quote == `"` || quote == "'") {
			return strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)
		}
		return token
	}
	members, column, previous, depth := map[string]string{}, "", ",", 0
	for _, token := range schemaToken.FindAllString(schema, -1) {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case depth == 0 && previous == ",":
			column = unquoted(token)
		case depth == 0 && strings.EqualFold(previous, "MEMBER") && token[0] == '\'':
			members[column] = unquoted(token)
		}
		previous = token
	}
	return members
}

// Entry is a key's value and version.
type Entry struct {
	// Key is the encoded key; see [EncodeKey].
	Key string
	// Value is a JSON object if the table has columns, and otherwise the record's value. It is nil for a missing key.
	Value []byte
	// Version is the offset of the key's record, or [Absent].
	Version int64
	// Time is the record's timestamp, with millisecond precision.
	Time      time.Time
	partition int32
}

// Exists reports whether the key has a value.
func (e Entry) Exists() bool { return e.Version != Absent }

// Decode unmarshals the value as JSON. It fails with [ErrNotFound] for a missing key.
func (e Entry) Decode(target any) error {
	if !e.Exists() {
		return newError(ErrNotFound, "key %q has no value", e.Key)
	}
	if err := decodeJSON(e.Value, target); err != nil {
		return newError(ErrUsage, "cannot decode the value of key %q: %v", e.Key, err)
	}
	return nil
}

// Table is a key-value view of a compacted topic. Keys are those of [EncodeKey]. It is safe for concurrent use.
type Table struct {
	client        *Client
	name          string
	at            time.Time
	valueSQL      string
	constraints   string
	required      []string
	hasColumns    bool
	hasPrimaryKey bool
	hasKeyFormat  bool
	canonical     *regexp.Regexp
	sampled       *atomic.Bool
}

// Table opens a table with a PRIMARY KEY, or another compacted topic. It reads the definition once, so open the table
// again after ALTER TABLE. The user needs the describe-configs privilege on the topic.
func (c *Client) Table(ctx context.Context, name string) (*Table, error) {
	settings, err := c.Admin().Settings(ctx, name)
	if errors.Is(err, ErrPermissionDenied) {
		return nil, reclassify(err, ErrPermissionDenied, "a table needs the describe-configs privilege")
	} else if err != nil {
		return nil, err
	}
	if !strings.Contains(settings["cleanup.policy"], "compact") {
		return nil, newError(ErrUsage, "%q is not a table: it needs a PRIMARY KEY or cleanup.policy=compact", name)
	}
	if cmp.Or(settings["compaction.strategy"], "offset") != "offset" {
		return nil, newError(ErrUsage, "%q has a compaction.strategy, so a put might not take effect; use SQL", name)
	}
	t := &Table{client: c, name: name, valueSQL: "dlog_row(_dlog_table, _rest)", constraints: settings["constraints"],
		hasColumns: settings["schema"] != "", hasKeyFormat: cmp.Or(settings["key.format"], "plain") != "plain",
		canonical: canonicalPattern(nil), sampled: new(atomic.Bool)}
	if t.hasColumns {
		if err := t.describe(ctx, membersOf(settings["schema"]), settings["model"] == "document"); err != nil {
			return nil, err
		}
	}
	_, err = lookUp(ctx, c, c.config.Timeout, pgx.RowToMap, "SELECT _value FROM "+identifier(name)+" LIMIT 0")
	const undefinedColumn = "42703"
	if t.hasPrimaryKey = errorCode(err) == undefinedColumn; err != nil && !t.hasPrimaryKey {
		return nil, err
	}
	return t, nil
}

func (t *Table) describe(ctx context.Context, members map[string]string, isDocument bool) error {
	columns, err := lookUp(ctx, t.client, t.client.config.Timeout, pgx.RowToMap, "DESCRIBE "+identifier(t.name))
	var keyTypes []string
	for _, column := range columns {
		name := fmt.Sprint(column["column_name"])
		if slices.Contains(recordColumns, strings.ToLower(name)) {
			return newError(ErrUsage, "%q declares the column %s, a name that key-value access needs: "+
				"rename the column, or use SQL", t.name, name)
		}
		if key, _ := column["key"].(string); key != "" {
			keyTypes = append(keyTypes, fmt.Sprint(column["column_type"]))
			continue
		}
		if column["null"] == "NO" {
			t.required = append(t.required, cmp.Or(members[name], name))
		}
		if isDocument && t.hasColumns {
			document := identifier(name)
			if column["column_type"] == "BLOB" { // A cast would escape the bytes.
				document = "convert_from(" + document + ", 'UTF8')"
			}
			// An unreadable document is NULL in SQL, but its key exists and has a version.
			t.valueSQL, t.hasColumns = "coalesce("+document+"::VARCHAR, 'null')", false
		}
	}
	t.canonical = canonicalPattern(keyTypes)
	return err
}

// encode returns the keys as _key shows them. Only the node can spell those of most types.
func (t *Table) encode(ctx context.Context, keys ...any) (texts []string, err error) {
	texts, areCanonical := make([]string, len(keys)), t.canonical != nil
	for index, key := range keys {
		if texts[index], err = EncodeKey(key); err != nil {
			return nil, err
		}
		areCanonical = areCanonical && t.canonical.MatchString(texts[index])
	}
	if areCanonical {
		return texts, nil
	}
	return lookUp(ctx, t.client, t.client.config.Timeout, pgx.RowTo[string],
		"SELECT dlog_key($1, k) FROM unnest($2::VARCHAR[]) WITH ORDINALITY AS keys(k, n) ORDER BY n", t.name, texts)
}

func (t *Table) recordKey(ctx context.Context, text string) ([]byte, error) {
	if !t.hasKeyFormat {
		return append([]byte{}, text...), nil // A nil key would be no key.
	}
	keys, err := lookUp(ctx, t.client, t.client.config.Timeout, pgx.RowTo[[]byte],
		"SELECT dlog_record_key($1, $2)", t.name, text)
	if err != nil {
		return nil, err
	}
	return keys[0], nil
}

// At returns a read-only view of the table as it was at a time.
func (t *Table) At(at time.Time) *Table {
	view := *t
	view.at = at
	return &view
}

func (t *Table) selectWhere(condition string) string {
	rest := fmt.Sprintf("_offset AS o, epoch_ms(_timestamp) AS ms, _partition AS p FROM %s AS _dlog_table%s WHERE %s",
		identifier(t.name), atClause(t.at), condition)
	if t.hasPrimaryKey {
		// A record in the wrong partition has a _key too, but is not the value of that key.
		return "SELECT _key AS k, " + t.valueSQL + " AS v, " + rest +
			" AND NOT starts_with(coalesce(_error, ''), 'the key belongs in partition ') ORDER BY k"
	}
	// Offsets do not order the records of different partitions. Only an earlier tombstone in another partition leaves
	// no doubt about a key's value.
	return `SELECT k, CASE WHEN is_split
			THEN error('the key ' || k || ' has records in several partitions: ` + repairAdvice + `') ELSE v END AS v, o, ms, p
		FROM (SELECT *, count(v) OVER w > 1 OR max(ms) FILTER (WHERE v IS NULL) OVER w >= ms AS is_split
			FROM (SELECT DISTINCT ON (_key, _partition) _key AS k, _value AS v, ` + rest + `
				ORDER BY _key, _partition, _offset DESC)
			WINDOW w AS (PARTITION BY k)) AS entries
		WHERE entries.v IS NOT NULL ORDER BY k`
}

func scanEntry(row pgx.CollectableRow) (entry Entry, err error) {
	var milliseconds int64
	err = row.Scan(&entry.Key, &entry.Value, &entry.Version, &milliseconds, &entry.partition)
	entry.Time = time.UnixMilli(milliseconds)
	return entry, err
}

// Get returns the key's entry. A missing key is not an error: its version is [Absent].
func (t *Table) Get(ctx context.Context, key any) (Entry, error) {
	entries, err := t.GetMany(ctx, key)
	if err != nil {
		return Entry{Version: Absent}, err
	}
	return entries[0], nil
}

// GetMany returns an entry for each key, in the same order and from one snapshot.
func (t *Table) GetMany(ctx context.Context, keys ...any) (entries []Entry, err error) {
	texts, err := t.encode(ctx, keys...)
	if err != nil {
		return nil, err
	}
	condition, argument := "_key IN (SELECT unnest($1::VARCHAR[]))", any(texts)
	if len(texts) == 1 {
		condition, argument = "_key = $1", texts[0]
	}
	rows, err := lookUp(ctx, t.client, t.client.config.Timeout, scanEntry, t.selectWhere(condition), argument)
	if err != nil {
		return nil, err
	}
	found := map[string]Entry{}
	for _, entry := range rows {
		found[entry.Key] = entry
	}
	for _, text := range texts {
		entry, has := found[text]
		if !has {
			entry = Entry{Key: text, Version: Absent}
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// Scan streams the entries whose encoded key starts with prefix, ordered by that text.
func (t *Table) Scan(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return sequence(func(yield func(Entry) bool) error {
		rows, err := t.client.QuerySQL(ctx, t.selectWhere("starts_with(_key, "+literal(prefix)+")"))
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			entry, err := scanEntry(rows)
			if err != nil || !yield(entry) {
				return translate(err, "read an entry", reads)
			}
		}
		return rows.Err()
	})
}

// Put replaces the key's whole value and returns its version. A string or []byte is written as it is, and any other
// value as JSON. SQL defaults do not apply. It fails with [ErrUsage] if the key or value is not UTF-8, if a NOT NULL
// column has no value, or if the table has a constraint that only SQL checks.
func (t *Table) Put(ctx context.Context, key, value any) (int64, error) {
	return t.put(ctx, key, value, nil)
}

// CompareAndSet is like Put, but fails with [ErrConflict] unless the key has this version, which may be [Absent].
func (t *Table) CompareAndSet(ctx context.Context, key any, version int64, value any) (int64, error) {
	return t.put(ctx, key, value, &version)
}

// Delete deletes the key, if it exists.
func (t *Table) Delete(ctx context.Context, key any) error {
	_, err := t.write(ctx, key, nil, nil, constraintOnDelete)
	return err
}

// CompareAndDelete is like Delete, but fails with [ErrConflict] unless the key has this version.
func (t *Table) CompareAndDelete(ctx context.Context, key any, version int64) error {
	_, err := t.write(ctx, key, nil, &version, constraintOnDelete)
	return err
}

func (t *Table) put(ctx context.Context, key, value any, version *int64) (int64, error) {
	data, err := encodeValue(value)
	if err != nil {
		return Absent, err
	}
	if text, _ := EncodeKey(key); !utf8.ValidString(text) || !utf8.Valid(data) {
		return Absent, newError(ErrUsage, "Get cannot return a key or value that is not UTF-8; encode it, or use Produce")
	}
	if t.hasColumns {
		var columns map[string]json.RawMessage
		if json.Unmarshal(data, &columns) != nil || columns == nil {
			return Absent, newError(ErrUsage, "a value of %q must be a JSON object of columns", t.name)
		}
		for _, name := range t.required {
			if column := string(columns[name]); column == "" || column == "null" {
				return Absent, newError(ErrUsage, "%q needs a value for its NOT NULL column %q", t.name, name)
			}
		}
	}
	return t.write(ctx, key, data, version, constraintOnPut)
}

func (t *Table) write(ctx context.Context, key any, value []byte, version *int64,
	forbidden *regexp.Regexp) (int64, error) {
	texts, err := t.encode(ctx, key)
	if err != nil {
		return Absent, err
	}
	text := texts[0]
	if !t.at.IsZero() || version != nil && *version < Absent {
		return Absent, newError(ErrUsage, "a write needs the current table, and an entry's version or Absent")
	}
	if match := forbidden.FindStringSubmatch(t.constraints); match != nil {
		return Absent, newError(ErrUsage, "%q has the constraint %s, which only SQL checks; use Exec", t.name, match[1])
	}
	if !t.hasPrimaryKey && !t.sampled.Load() {
		// A write does not need the other partitions.
		if err := t.rejectMisplacedKeys(ctx); err != nil && !errors.Is(err, ErrUnavailable) {
			return Absent, err
		}
		t.sampled.Store(true)
	}
	record := Record{Topic: t.name, Value: value}
	if record.Key, err = t.recordKey(ctx, text); err != nil {
		return Absent, err
	}
	if version != nil {
		record.Headers = []Header{{Key: "dlog-expect", Value: strconv.AppendInt(nil, *version, 10)}}
	}
	// Conflicts and invalid values share a code, and franz-go drops the node's message. A conflict can end before it
	// is seen, so only a second rejection proves that the value is invalid.
	for isLast := false; ; isLast = true {
		position, rejection := t.client.write(ctx, &t.client.tableWriters, record)
		if rejection == nil {
			return position.Offset, nil
		}
		if version == nil || errorCode(rejection) != "INVALID_RECORD" {
			return Absent, rejection
		}
		if mayConflict, err := t.mayConflict(ctx, text, record.Key, *version); err != nil {
			return Absent, err
		} else if mayConflict {
			conflict := newError(ErrConflict, "key %q of %q is not at version %d; read it again", text, t.name, *version)
			conflict.Code, conflict.cause = errorCode(rejection), errors.Unwrap(rejection)
			return Absent, conflict
		}
		if isLast {
			return Absent, reclassify(rejection, ErrRejected, "the value violates the table's columns, constraints or rule")
		}
	}
}

// mayConflict reports whether the key has another version, or its partition has an open transaction.
func (t *Table) mayConflict(ctx context.Context, key string, recordKey []byte, version int64) (bool, error) {
	const readUncommitted, latest = 0, -1
	admin := t.client.Admin()
	partitions, err := admin.Partitions(ctx, t.name)
	if err != nil {
		return false, err
	}
	partition := PartitionFor(recordKey, len(partitions))
	written, err := admin.listOffsets(ctx, t.name, partitions[partition:partition+1], readUncommitted, latest)
	if err != nil {
		return false, err
	}
	stable, err := admin.listOffsets(ctx, t.name, partitions[partition:partition+1], readCommitted, latest)
	if err != nil || stable[partition] < written[partition] {
		return true, err
	}
	entry, err := t.Get(ctx, key)
	return entry.Version != version, err
}

// rejectMisplacedKeys samples the last record of some partitions. A tombstone is the way to remove a misplaced key.
func (t *Table) rejectMisplacedKeys(ctx context.Context) error {
	ends, err := t.client.Admin().Offsets(ctx, t.name, End())
	if err != nil || len(ends) == 1 {
		return err
	}
	starts, err := t.client.Admin().Offsets(ctx, t.name, Beginning())
	if err != nil {
		return err
	}
	sample, newest := map[int32]int64{}, map[int32]*Record{}
	for partition := range int32(min(len(ends), sampledPartitionsMax)) {
		sample[partition] = max(starts[partition], ends[partition]-2) // The last offset may be a transaction marker.
	}
	for record, err := range t.client.Consume(ctx, t.name, AtOffsets(sample)) {
		if err != nil {
			return err
		}
		newest[record.Partition] = record
	}
	for partition, record := range newest {
		if record.Key != nil && record.Value != nil && PartitionFor(record.Key, len(ends)) != partition {
			return newError(ErrUsage, "%q has keys that another partitioner has placed: %s", t.name, repairAdvice)
		}
	}
	return nil
}

// Watch yields the key's current entry, and then each committed change in order and as it was written, until ctx ends
// or the loop breaks. It continues after a failover.
func (t *Table) Watch(ctx context.Context, key any) iter.Seq2[Entry, error] {
	return sequence(func(yield func(Entry) bool) error {
		if t.hasKeyFormat {
			return newError(ErrUsage, "%q has a key.format, so its records are not entries; use SUBSCRIBE", t.name)
		}
		texts, err := t.encode(ctx, key)
		if err != nil {
			return err
		}
		text := texts[0]
		if !t.at.IsZero() {
			return newError(ErrUsage, "an earlier state cannot be watched")
		}
		// The offsets are read before the value, so that no change falls between them.
		ends, err := t.client.Admin().Offsets(ctx, t.name, End())
		if err != nil {
			return err
		}
		if t.hasPrimaryKey {
			partition := PartitionFor([]byte(text), len(ends))
			ends = map[int32]int64{partition: ends[partition]}
		}
		consumer, err := t.client.NewConsumer(ctx, ConsumerConfig{Topics: []string{t.name}, Start: AtOffsets(ends)})
		if err != nil {
			return err
		}
		defer consumer.Close()
		first, err := t.Get(ctx, text)
		if err != nil || !yield(first) {
			return err
		}
		for record, err := range consumer.Records(ctx) {
			if err != nil {
				return err
			}
			if record.Key == nil || string(record.Key) != text ||
				record.Partition == first.partition && record.Offset <= first.Version {
				continue
			}
			entry := Entry{text, record.Value, record.Offset, record.Timestamp, record.Partition}
			if record.Value == nil {
				entry.Version = Absent
			}
			if !yield(entry) {
				break
			}
		}
		return nil
	})
}
