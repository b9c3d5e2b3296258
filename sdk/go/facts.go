package dlog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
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
	// ValidFrom (inclusive) and ValidTo (exclusive) are the period in the world that the change affects. Zero means
	// unbounded.
	ValidFrom, ValidTo time.Time
	// Source is the fact's provenance.
	Source                string
	op, entity, attribute string
	value                 any
}

// AddFact adds a value, and keeps the attribute's other values.
func AddFact(entity, attribute string, value any) FactChange {
	return FactChange{op: "add", entity: entity, attribute: attribute, value: value}
}

// SetFact replaces all values of the attribute in the period.
func SetFact(entity, attribute string, value any) FactChange {
	return FactChange{op: "set", entity: entity, attribute: attribute, value: value}
}

// RemoveFact retracts one value in the period. It remains in the history.
func RemoveFact(entity, attribute string, value any) FactChange {
	return FactChange{op: "remove", entity: entity, attribute: attribute, value: value}
}

// Fact is a stored fact about an entity, in one period.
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
func (c *Client) Facts(name string) Facts { return Facts{client: c, table: name} }

// At makes Entity return the facts that were known at a time.
func (f Facts) At(at time.Time) Facts { f.at = at; return f }

// ValidAt makes Entity return only the facts that held in the world at a time.
func (f Facts) ValidAt(at time.Time) Facts { f.validAt = at; return f }

func encodeChanges(changes []FactChange) (string, error) {
	type members struct {
		Op        string    `json:"op"`
		Subject   Term      `json:"subject"`
		Predicate Term      `json:"predicate"`
		Object    string    `json:"object"`
		ValidFrom time.Time `json:"valid_from,omitzero"`
		ValidTo   time.Time `json:"valid_to,omitzero"`
		Source    string    `json:"source,omitzero"`
	}
	var all []members
	for _, change := range changes {
		object, err := encodeTerm(change.value)
		if err != nil {
			return "", err
		}
		all = append(all, members{change.op, Entity(change.entity), Entity(change.attribute), object,
			change.ValidFrom.UTC(), change.ValidTo.UTC(), change.Source})
	}
	encoded, err := json.Marshal(all)
	if err != nil {
		return "", newError(ErrUsage, "cannot encode the changes: %v", err)
	}
	return string(encoded), nil
}

// Transact applies all changes in order, or none, with the errors of [Client.Exec]. It creates the table if necessary.
func (f Facts) Transact(ctx context.Context, changes ...FactChange) error {
	encoded, err := encodeChanges(changes)
	if err != nil || len(changes) == 0 {
		return err
	}
	call := "CALL facts_transact(" + literal(f.table) + ", $1)"
	if _, err = f.client.Exec(ctx, call, encoded); errors.Is(err, ErrNotFound) {
		if _, err = f.client.Exec(ctx, "CREATE FACTS IF NOT EXISTS "+identifier(f.table)); err == nil {
			_, err = f.client.Exec(ctx, call, encoded)
		}
	}
	return err
}

func scanFact(row pgx.CollectableRow) (fact Fact, err error) {
	var predicate, object string
	var from, to pgtype.Timestamptz
	var source, author pgtype.Text
	err = row.Scan(&predicate, &object, &fact.Removed, &from, &to, &source, &author, &fact.Time, nil)
	fact.Attribute, fact.Value = strings.TrimSuffix(strings.TrimPrefix(predicate, "<"), ">"), decodeTerm(object)
	fact.ValidFrom, fact.ValidTo, fact.Source, fact.Author = from.Time, to.Time, source.String, author.String
	return fact, err
}

// Entity returns an entity's facts, ordered by attribute. It fails with [ErrNotFound] if the table does not exist.
func (f Facts) Entity(ctx context.Context, entity string) ([]Fact, error) {
	call := "CALL facts_entity(" + literal(f.table) + ", $1" + timeArgument("at", f.at) +
		timeArgument("valid_at", f.validAt) + ")"
	return lookUp(ctx, f.client, f.client.config.Timeout, scanFact, call, string(Entity(entity)))
}

// History returns every assertion and retraction of an attribute, oldest first. It scans the whole topic.
func (f Facts) History(ctx context.Context, entity, attribute string) ([]Fact, error) {
	return lookUp(ctx, f.client, f.client.config.QueryTimeout, scanFact,
		"CALL facts_history("+literal(f.table)+", $1, $2)", string(Entity(entity)), string(Entity(attribute)))
}
