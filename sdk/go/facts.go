package dlog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

const xsd = "http://www.w3.org/2001/XMLSchema#"

var (
	unsafeInIRI   = regexp.MustCompile("[\\x00-\\x20<>\"{}|^`\\\\]")
	literalTerm   = regexp.MustCompile(`(?s)^"(.*)"(?:\^\^<` + regexp.QuoteMeta(xsd) + `(\w+)>)?$`)
	termEscaper   = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", `\n`, "\r", `\r`)
	termUnescaper = strings.NewReplacer(`\"`, `"`, `\\`, `\`, `\n`, "\n", `\r`, "\r")
)

// Term is an RDF term in N-Triples syntax, such as `<user:1>` or `"chat"@fr`.
type Term string

// Entity returns a reference to an entity. Characters that an IRI cannot contain are percent-encoded.
func Entity(name string) Term {
	return Term("<" + unsafeInIRI.ReplaceAllStringFunc(name, func(c string) string {
		return fmt.Sprintf("%%%02X", c[0])
	}) + ">")
}

// doubleText casts as in XPath Functions and Operators 3.1 §19.1.2.2, like the node.
func doubleText(value float64) string {
	switch size := math.Abs(value); {
	case math.IsInf(value, 0):
		return strings.ToUpper(strings.TrimPrefix(fmt.Sprint(value), "+"))
	case math.IsNaN(value) || size == 0 || 1e-6 <= size && size < 1e6:
		return strconv.FormatFloat(value, 'f', -1, 64)
	}
	mantissa, digits, _ := strings.Cut(strconv.FormatFloat(value, 'E', -1, 64), "E")
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	exponent, _ := strconv.Atoi(digits)
	return mantissa + "E" + strconv.Itoa(exponent)
}

func encodeTerm(value any) (string, error) {
	typed := func(text, kind string) (string, error) { return `"` + text + `"^^<` + xsd + kind + ">", nil }
	switch value := value.(type) {
	case Term:
		return string(value), nil
	case string:
		return `"` + termEscaper.Replace(value) + `"`, nil
	case bool:
		return typed(strconv.FormatBool(value), "boolean")
	case float64:
		return typed(doubleText(value), "double")
	case time.Time:
		return typed(value.Format(time.RFC3339Nano), "dateTime")
	}
	if number := reflect.ValueOf(value); number.CanInt() || number.CanUint() {
		return typed(fmt.Sprintf("%d", value), "integer")
	}
	return "", newError(ErrUsage, "a fact cannot have a value of type %T", value)
}

// decodeTerm returns a Go value only if it encodes to the same term, so that any fact that is read can be removed.
func decodeTerm(text string) (value any) {
	if match := literalTerm.FindStringSubmatch(text); match != nil {
		switch match[2] {
		case "":
			value = termUnescaper.Replace(match[1])
		case "boolean":
			value = match[1] == "true"
		case "integer":
			value, _ = strconv.ParseInt(match[1], 10, 64)
		case "double":
			value, _ = strconv.ParseFloat(match[1], 64)
		case "dateTime":
			value, _ = time.Parse(time.RFC3339Nano, match[1])
		}
	}
	if encoded, err := encodeTerm(value); err != nil || encoded != text {
		return Term(text)
	}
	return value
}

// FactChange is an element of [Facts.Transact], created by [AddFact], [SetFact] or [RemoveFact]. A value is a string,
// bool, integer, float64, time.Time or [Term].
type FactChange struct {
	// ValidFrom (inclusive) and ValidTo (exclusive) say when the fact holds in the world. Zero means unbounded.
	ValidFrom, ValidTo time.Time
	// Source is the fact's provenance.
	Source            string
	entity, attribute string
	value             any
	keeps, replaces   bool
}

// AddFact adds a value, and keeps the attribute's other values.
func AddFact(entity, attribute string, value any) FactChange {
	return FactChange{entity: entity, attribute: attribute, value: value, keeps: true}
}

// SetFact replaces all values of the attribute.
func SetFact(entity, attribute string, value any) FactChange {
	return FactChange{entity: entity, attribute: attribute, value: value, keeps: true, replaces: true}
}

// RemoveFact retracts one value. It remains in the history.
func RemoveFact(entity, attribute string, value any) FactChange {
	return FactChange{entity: entity, attribute: attribute, value: value}
}

// Fact is a stored fact about an entity.
type Fact struct {
	Attribute string
	// Value is a string, bool, int64, float64 or time.Time if that type preserves the term, and otherwise a [Term].
	Value any
	// Removed marks a retraction in a history.
	Removed            bool
	ValidFrom, ValidTo time.Time
	Source, Author     string
	// Time is when the fact was recorded, with millisecond precision.
	Time time.Time
}

// Facts is a table of facts. [Client.QuerySPARQL] queries the same data. It is safe for concurrent use.
type Facts struct {
	client      *Client
	table       string
	at, validAt time.Time
}

// Facts returns a table of facts, which its first transaction creates. The usual name is "facts".
func (c *Client) Facts(name string) Facts { return Facts{client: c, table: identifier(name)} }

// At makes Entity return the facts that were known at a time.
func (f Facts) At(at time.Time) Facts { f.at = at; return f }

// ValidAt makes Entity return only the facts that held in the world at a time.
func (f Facts) ValidAt(at time.Time) Facts { f.validAt = at; return f }

// mergeStatement returns a single statement, because the node retries one by itself after a conflict.
func (f Facts) mergeStatement(changes []FactChange) (string, error) {
	var rows, replaced []string
	seen := map[string]bool{}
	// The last change of a triple wins, and SetFact overrides all earlier changes of its attribute.
	for _, change := range slices.Backward(changes) {
		object, err := encodeTerm(change.value)
		if err != nil {
			return "", err
		}
		pair := literal(string(Entity(change.entity))) + ", " + literal(string(Entity(change.attribute)))
		if seen[pair] {
			continue
		}
		if triple := pair + ", " + literal(object); !seen[triple] {
			seen[triple] = true
			rows = append(rows, fmt.Sprintf("(%s, %t, %s, %s, nullif(%s, ''))", triple, change.keeps,
				timeLiteral(change.ValidFrom), timeLiteral(change.ValidTo), literal(change.Source)))
		}
		if change.replaces {
			seen[pair], replaced = true, append(replaced, "("+pair+")")
		}
	}
	source := "SELECT * FROM (VALUES " + strings.Join(rows, ", ") + ") AS v(s, p, o, keep, since, till, origin)"
	if replaced != nil {
		source += " UNION ALL SELECT subject, predicate, object, false, NULL, NULL, NULL FROM " + f.table +
			" JOIN (VALUES " + strings.Join(replaced, ", ") + ") AS r(s, p) ON subject = s AND predicate = p WHERE graph = ''"
	}
	return `MERGE INTO ` + f.table + ` AS t
		USING (SELECT DISTINCT ON (s, p, o) * FROM (` + source + `) ORDER BY s, p, o, keep DESC) AS c
		ON t.subject = c.s AND t.predicate = c.p AND t.object = c.o AND t.graph = ''
		WHEN MATCHED AND NOT c.keep THEN DELETE
		WHEN MATCHED AND (t.valid_from IS DISTINCT FROM c.since OR t.valid_to IS DISTINCT FROM c.till)
			THEN UPDATE SET valid_from = c.since, valid_to = c.till, source = c.origin, author = current_user
		WHEN NOT MATCHED AND c.keep
			THEN INSERT (subject, predicate, object, graph, valid_from, valid_to, author, source)
			VALUES (c.s, c.p, c.o, '', c.since, c.till, current_user, c.origin)`, nil
}

// Transact applies all changes in order, or none, with the errors of [Client.Exec]. It creates the table if necessary.
func (f Facts) Transact(ctx context.Context, changes ...FactChange) error {
	statement, err := f.mergeStatement(changes)
	if err != nil || len(changes) == 0 {
		return err
	}
	if _, err = f.client.Exec(ctx, statement); errors.Is(err, ErrNotFound) {
		if _, err = f.client.Exec(ctx, "CREATE FACTS IF NOT EXISTS "+f.table); err == nil {
			_, err = f.client.Exec(ctx, statement)
		}
	}
	return err
}

func scanFact(row pgx.CollectableRow) (fact Fact, err error) {
	var predicate, object string
	var from, to pgtype.Timestamptz
	var source, author pgtype.Text
	var milliseconds int64
	err = row.Scan(&predicate, &object, &fact.Removed, &from, &to, &source, &author, &milliseconds)
	fact.Attribute, fact.Value = strings.TrimSuffix(strings.TrimPrefix(predicate, "<"), ">"), decodeTerm(object)
	fact.ValidFrom, fact.ValidTo, fact.Source, fact.Author = from.Time, to.Time, source.String, author.String
	fact.Time = time.UnixMilli(milliseconds)
	return fact, err
}

// Entity returns an entity's facts, ordered by attribute. It fails with [ErrNotFound] if the table does not exist.
func (f Facts) Entity(ctx context.Context, entity string) ([]Fact, error) {
	query := "SELECT predicate, object, false, valid_from, valid_to, source, author, epoch_ms(_timestamp) FROM " +
		f.table + atClause(f.at) + " WHERE subject = $1"
	if !f.validAt.IsZero() {
		query += fmt.Sprintf(" AND coalesce(valid_from <= %s, true) AND coalesce(valid_to > %[1]s, true)",
			timeLiteral(f.validAt))
	}
	return lookUp(ctx, f.client, f.client.config.Timeout, scanFact, query+" ORDER BY predicate, object, graph",
		string(Entity(entity)))
}

// History returns every assertion and retraction of an attribute, oldest first. It scans the whole topic.
func (f Facts) History(ctx context.Context, entity, attribute string) ([]Fact, error) {
	predicate := string(Entity(attribute))
	prefix := "[" + quoteKeyPart(string(Entity(entity))) + "," + quoteKeyPart(predicate) + ","
	// Timestamps order the partitions against each other. Each keeps its own order if a clock goes back.
	return lookUp(ctx, f.client, f.client.config.QueryTimeout, scanFact, `
		SELECT `+literal(predicate)+`, json_extract_string(_key, '$[2]'), _value IS NULL,
			TRY_CAST(j->>'valid_from' AS TIMESTAMPTZ), TRY_CAST(j->>'valid_to' AS TIMESTAMPTZ),
			j->>'source', coalesce(j->>'author', _headers['author']), epoch_ms(_timestamp)
		FROM (SELECT *, TRY_CAST(_value AS JSON) AS j FROM dlog_records.`+f.table+`
			WHERE starts_with(_key, `+literal(prefix)+`))
		ORDER BY max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset), _partition, _offset`)
}
