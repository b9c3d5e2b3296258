package dlog

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Each [Error] matches exactly one of these kinds with errors.Is.
var (
	// ErrUnavailable means that no node responded in time. The operation had no effect and can be retried.
	ErrUnavailable = errors.New("unavailable")
	// ErrOutcomeUnknown means that a write or commit was not acknowledged. Check its effect before retrying it.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrConflict means that another client changed the same data first, or that a group rebalanced. Nothing was
	// written: read again and retry.
	ErrConflict = errors.New("conflict")
	// ErrFenced means that a newer producer has taken the transactional ID, that the transaction has timed out, or that
	// a lease has expired.
	ErrFenced = errors.New("fenced")
	// ErrAuthentication means that the node rejected the credentials.
	ErrAuthentication = errors.New("authentication failed")
	// ErrTLS means that the TLS handshake failed, usually because the node's certificate is not trusted.
	ErrTLS = errors.New("TLS handshake failed")
	// ErrPermissionDenied means that the user lacks a privilege.
	ErrPermissionDenied = errors.New("permission denied")
	// ErrNotFound means that the topic, table, group or offset does not exist.
	ErrNotFound = errors.New("not found")
	// ErrAlreadyExists means that the name of the topic, table or user is taken.
	ErrAlreadyExists = errors.New("already exists")
	// ErrRejected means that the node rejected a statement, record or request for another reason, or that an
	// actor did not accept a message.
	ErrRejected = errors.New("rejected")
	// ErrCannotResume means that a subscription would have a gap. Discard its rows, and subscribe without a token.
	ErrCannotResume = errors.New("cannot resume")
	// ErrVerification means that a receipt is malformed, forged, signed by an untrusted key, or for other content.
	ErrVerification = errors.New("verification failed")
	// ErrReceiptUnavailable means that the record was written, but that its receipt could not be fetched. Pass
	// [Error.Position] to [Client.Prove].
	ErrReceiptUnavailable = errors.New("receipt unavailable")
	// ErrUsage means that an argument or setting is invalid, or that the object is closed.
	ErrUsage = errors.New("invalid use")
)

// Error is the type of the errors that this package creates. errors.Is and errors.As also find its cause, such as
// context.Canceled, a *kerr.Error or a *pgconn.PgError.
type Error struct {
	Kind     error    // One of the Err variables.
	Code     string   // The SQLSTATE, Kafka error name, HTTP status or actor's error code, if there is one.
	Position Position // The written record, if Kind is ErrReceiptUnavailable.
	message  string
	cause    error
}

func (e *Error) Error() string { return fmt.Sprintf("dlog: %v: %s", e.Kind, e.message) }

// Is reports whether target is the error's kind.
func (e *Error) Is(target error) bool { return target == e.Kind }

// Unwrap returns the error of the underlying library, or nil.
func (e *Error) Unwrap() error { return e.cause }

func newError(kind error, format string, arguments ...any) *Error {
	return &Error{Kind: kind, message: fmt.Sprintf(format, arguments...)}
}

// reclassify gives a translated error another kind, and hides the old kind from errors.Is.
func reclassify(err, kind error, prefix string) *Error {
	copied := *translate(err, "", reads).(*Error)
	copied.Kind, copied.message = kind, prefix+": "+copied.message
	return &copied
}

func errorCode(err error) string {
	if own, ok := errors.AsType[*Error](err); ok {
		return own.Code
	}
	return ""
}

// effect says whether a request may have changed something although no response arrived.
type effect bool

const reads, writes effect = false, true

// The keys are Kafka error names, SQLSTATEs and SQLSTATE classes.
var kindsByCode = func() map[string]error {
	kinds := map[string]error{}
	for kind, codes := range map[error]string{
		ErrUnavailable:    "08 53300 57 UNKNOWN_SERVER_ERROR",
		ErrOutcomeUnknown: "08007 40003",
		ErrAuthentication: "28 SASL_AUTHENTICATION_FAILED UNSUPPORTED_SASL_MECHANISM ILLEGAL_SASL_STATE",
		ErrConflict:       "40001 40P01 REBALANCE_IN_PROGRESS ILLEGAL_GENERATION UNKNOWN_MEMBER_ID STALE_MEMBER_EPOCH",
		ErrFenced:         "55D03 PRODUCER_FENCED INVALID_PRODUCER_EPOCH",
		ErrPermissionDenied: `42501 TOPIC_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
			TRANSACTIONAL_ID_AUTHORIZATION_FAILED`,
		ErrNotFound: `42P01 UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_ID OFFSET_OUT_OF_RANGE GROUP_ID_NOT_FOUND
			RESOURCE_NOT_FOUND`,
		ErrAlreadyExists: "42710 42P07 TOPIC_ALREADY_EXISTS",
		ErrRejected:      "57014 CORRUPT_MESSAGE",
	} {
		for code := range strings.FieldsSeq(codes) {
			kinds[code] = kind
		}
	}
	return kinds
}()

func classify(err error) (kind error, code string) {
	if sql, ok := errors.AsType[*pgconn.PgError](err); ok && len(sql.Code) == 5 {
		return cmp.Or(kindsByCode[sql.Code], kindsByCode[sql.Code[:2]], ErrRejected), sql.Code
	}
	if kafka, ok := errors.AsType[*kerr.Error](err); ok {
		if kafka.Retriable {
			return cmp.Or(kindsByCode[kafka.Message], ErrUnavailable), kafka.Message
		}
		return cmp.Or(kindsByCode[kafka.Message], ErrRejected), kafka.Message
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	// Neither a peer's alert nor pgx's error has an exported type.
	if text := err.Error(); untrusted || notTLS || strings.Contains(text, "remote error: tls:") ||
		strings.Contains(text, "server refused TLS") {
		return ErrTLS, ""
	}
	return ErrUnavailable, ""
}

// translate returns nil or an *Error. An unknown cause counts as a lost connection, which is the safe assumption.
func translate(err error, action string, effect effect) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	kind, code := classify(err)
	message := fmt.Sprintf("cannot %s: %v", action, err)
	if effect == writes && (kind == ErrUnavailable || kind == ErrTLS) {
		kind = ErrOutcomeUnknown
		message = fmt.Sprintf("the request to %s was not acknowledged and may have taken effect: %v", action, err)
	}
	return &Error{Kind: kind, Code: code, message: message, cause: err}
}

// translateSQL also recognizes the errors that pgx raises for invalid arguments, which leave the connection open.
func translateSQL(err error, connection *pgconn.PgConn, effect effect) error {
	if err == nil {
		return nil
	}
	_, fromNode := errors.AsType[*pgconn.PgError](err)
	_, fromNetwork := errors.AsType[net.Error](err)
	if !fromNode && !fromNetwork && !connection.IsClosed() && !errors.Is(err, context.Canceled) {
		return &Error{Kind: ErrUsage, message: err.Error(), cause: err}
	}
	return translate(err, "run the statement", effect)
}

// connectionHint explains a node that closes the connection, as it does if the client lacks TLS or a password.
func connectionHint(err error) error {
	if _, closed := errors.AsType[*kgo.ErrFirstReadEOF](err); closed || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w; check whether the node requires TLS or a password", err)
	}
	return err
}
