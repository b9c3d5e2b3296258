//go:build linux

package dlog_test

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dlog"
	"dlog/dlogtest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Only root can listen on this port.
const nowhere = "127.0.0.1:1"

func TestAMissingOrSilentListenerIsUnavailable(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	is(t, errorOf(dlog.Connect(ctx, dlog.Config{Address: nowhere, Timeout: patience})), dlog.ErrUnavailable)
	is(t, errorOf(dlog.Connect(ctx, dlog.Config{Address: silent.Addr().String(), Timeout: time.Second})),
		dlog.ErrUnavailable)
	postgres := must(node.Connect().Admin().Settings(ctx, "dlog:listeners"))["postgres"]
	node.Config.Address, node.Config.Postgres = nowhere+","+node.Config.Address, nowhere+","+postgres
	must(node.Connect().Exec(ctx, "SELECT 1"))
	node.Config.Postgres, node.Config.HTTP = nowhere, nowhere
	client := node.Connect()
	is(t, errorOf(client.Exec(ctx, "SELECT 1")), dlog.ErrUnavailable)
	is(t, errorOf(client.LogKeys(ctx, "t", 0)), dlog.ErrUnavailable)
}

func TestAListenerThatCannotBeDiscoveredIsAUsageError(t *testing.T) {
	client := start(t, map[string]string{"postgres": "off", "http": "off"}).Connect()
	is(t, errorOf(client.Exec(t.Context(), "SELECT 1")), dlog.ErrUsage)
	is(t, errorOf(client.LogKeys(t.Context(), "t", 0)), dlog.ErrUsage)
}

func TestDiscoveredAddressesAreRefreshedButNotToAnotherCluster(t *testing.T) {
	ctx, old := t.Context(), start(t, map[string]string{"postgres.advertise": nowhere})
	client := old.Connect()
	is(t, errorOf(client.Exec(ctx, "SELECT 1")), dlog.ErrUnavailable)
	old.Kill()
	start(t, map[string]string{"listen": old.Config.Address})
	for deadline := time.Now().Add(patience); ; {
		err := errorOf(client.Exec(ctx, "SELECT 1"))
		is(t, err, dlog.ErrUnavailable)
		if strings.Contains(err.Error(), "--postgres-advertise") {
			break
		}
		equal(t, time.Now().Before(deadline), true)
	}
	is(t, errorOf(client.LogKeys(ctx, "t", 0)), dlog.ErrUnavailable)
}

func TestAWriteWithoutItsReceiptReportsItsPosition(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	client := node.Connect()
	forbidding := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(403) }))
	defer forbidding.Close()
	node.Config.HTTP = forbidding.URL
	_, err := node.Connect().Notarize(ctx, "notary", dlog.ContentOf(nil))
	is(t, err, dlog.ErrReceiptUnavailable)
	must(client.Prove(ctx, err.(*dlog.Error).Position, dlog.ContentOf(nil)))
}

func TestAnInvalidConfigIsAUsageError(t *testing.T) {
	for _, config := range []dlog.Config{
		{Address: "localhost"}, {Profile: "../escape"}, {Profile: "no-such-profile"}, {User: "ann"}, {Timeout: 30},
		{CAFile: "no-such-file"}, {Postgres: "https://127.0.0.1:5432"}, {LogKeys: []string{}},
	} {
		is(t, errorOf(dlog.Connect(t.Context(), config)), dlog.ErrUsage)
	}
	for _, address := range []string{"postgres://ann:hunter2,@db:5432", "host=db password=hunter2"} {
		_, err := dlog.Connect(t.Context(), dlog.Config{Postgres: address})
		equal(t, strings.Contains(err.Error(), "hunter2"), false)
	}
}

// signalAll also signals the SQL engine, which holds the PostgreSQL sockets. It waits until the signal has acted.
func signalAll(node *dlogtest.Node, signal syscall.Signal) {
	ids := []string{strconv.Itoa(node.Process.Pid)}
	for _, file := range must(filepath.Glob("/proc/" + ids[0] + "/task/*/children")) {
		children, _ := os.ReadFile(file)
		ids = append(ids, strings.Fields(string(children))...)
	}
	for _, id := range ids {
		syscall.Kill(must(strconv.Atoi(id)), signal)
		threads, _ := filepath.Glob("/proc/" + id + "/task/*/stat")
		for _, file := range threads {
			for {
				state, err := os.ReadFile(file)
				if text := string(state); err != nil || strings.Contains(text, ") T ") || strings.Contains(text, ") Z ") {
					break
				}
				time.Sleep(time.Millisecond)
			}
		}
	}
}

func TestACrashMakesASQLCommitUnknownAndReadsUnavailable(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	client := node.Connect()
	must(client.Exec(ctx, "CREATE TABLE t (n INT); INSERT INTO t VALUES (1)"))
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	next := puller(t, client.StreamSQL(limited, "SELECT * FROM t"))
	must(next())
	rows := must(client.QuerySQL(ctx, "SELECT * FROM range(1000000000000)"))
	is(t, client.TransactSQL(ctx, func(tx *dlog.SQLTx) error {
		must(tx.Exec(ctx, "INSERT INTO t VALUES (2)"))
		must(client.Exec(ctx, "SELECT 'this leaves an idle connection in the pool'"))
		signalAll(node, syscall.SIGKILL)
		return nil
	}), dlog.ErrOutcomeUnknown)
	for rows.Next() {
	}
	is(t, rows.Err(), dlog.ErrUnavailable)
	time.AfterFunc(100*time.Millisecond, cancel) // The subscription tries to resume until then.
	is(t, errorOf(next()), dlog.ErrUnavailable)
	is(t, errorOf(client.Exec(ctx, "INSERT INTO t VALUES (3)")), dlog.ErrUnavailable)
}

func TestACommitInsideATransactionIsUnknownAfterACrash(t *testing.T) {
	for _, asQuery := range []bool{false, true} {
		ctx, node := t.Context(), start(t, nil)
		is(t, node.Connect().TransactSQL(ctx, func(tx *dlog.SQLTx) error {
			signalAll(node, syscall.SIGKILL)
			if asQuery {
				return errorOf(tx.QuerySQL(ctx, "end"))
			}
			return errorOf(tx.Exec(ctx, "SELECT 1; /* now */ commit;"))
		}), dlog.ErrOutcomeUnknown)
	}
}

// lossyConnection drops the response to an EndTxn request if lose returns true.
type lossyConnection struct {
	net.Conn
	ending atomic.Bool
	lose   func() bool
}

func (c *lossyConnection) Write(request []byte) (int, error) {
	c.ending.Store(int16(binary.BigEndian.Uint16(request[4:])) == kmsg.EndTxn.Int16())
	return c.Conn.Write(request)
}

func (c *lossyConnection) Read(buffer []byte) (int, error) {
	count, err := c.Conn.Read(buffer)
	if c.ending.Load() && c.lose() {
		return 0, io.EOF
	}
	return count, err
}

func TestACommitThatIsFencedAfterALostResponseIsUnknown(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	var lost atomic.Bool
	lose := func() bool { return !lost.Swap(true) && must(client.NewTransactionalProducer(ctx, "id")) != nil }
	producer := must(client.NewTransactionalProducer(ctx, "id",
		kgo.Dialer(func(_ context.Context, network, address string) (net.Conn, error) {
			connection, err := net.Dial(network, address)
			return &lossyConnection{Conn: connection, lose: lose}, err
		})))
	is(t, producer.Transact(ctx, func(tx *dlog.Tx) error { return tx.Send(record("t", "a")) }), dlog.ErrOutcomeUnknown)
	equal(t, values(t, client, "t"), "a")
}

func TestAClientCertificateAuthenticatesAllThreeProtocols(t *testing.T) {
	const secure = "tls://127.0.0.1:0"
	ctx, directory := t.Context(), t.TempDir()
	key, certificate := directory+"/key", directory+"/crt"
	run(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
		"/CN=ann", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
	node := start(t, map[string]string{"listen": secure, "postgres": secure, "http": secure,
		"ssl.keystore.location": certificate, "ssl.key.location": key, "ssl.truststore.location": certificate,
		"ssl.client.auth": "required", "super.users": "User:CN=ann"})
	t.Setenv("XDG_CONFIG_HOME", directory)
	profile := fmt.Sprintf("ssl.ca.location=%s\nssl.certificate.location=%[1]s\nssl.key.location=%s\n", certificate, key)
	is(t, errors.Join(os.Mkdir(directory+"/dlog", 0o700),
		os.WriteFile(directory+"/dlog/ann.conf", []byte(profile), 0o600)), nil)
	node.Config.Profile = "ann"
	ann := node.Connect()
	must(ann.Notarize(ctx, "notary", dlog.ContentOf([]byte("x"))))
	equal(t, scalar(t, ann, "SELECT current_user::VARCHAR"), any("CN=ann"))
}

// The preparation has a context with a deadline, so the short Timeout applies almost only after the fault.
func TestNoCallWaitsForeverForAFailedNode(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for timeouts")
	}
	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			ctx, node := t.Context(), start(t, nil)
			patient, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			must(node.Connect().Produce(ctx, record("t", "x")))
			node.Config.Timeout, node.Config.QueryTimeout = 3*time.Second, 3*time.Second
			client := must(dlog.Connect(patient, node.Config))
			defer client.Close()
			member := must(client.NewConsumer(patient, dlog.ConsumerConfig{Topics: []string{"t"}, Group: "g"}))
			records, producer := must(member.Poll(patient)), must(client.NewProducer())
			for errors.Join(producer.Send(patient, record("t", "x")), producer.Flush(patient)) != nil {
				is(t, patient.Err(), nil)
			}
			transactor := must(client.NewTransactionalProducer(patient, "id", kgo.RecordDeliveryTimeout(patience)))
			is(t, transactor.Transact(patient, func(tx *dlog.Tx) error {
				is(t, errors.Join(tx.Send(record("t", "y")), tx.Flush()), nil)
				signalAll(node, signal)
				return nil
			}), dlog.ErrOutcomeUnknown)
			is(t, producer.Send(ctx, record("t", "y")), nil)
			is(t, producer.Flush(ctx), dlog.ErrOutcomeUnknown)
			is(t, member.Commit(ctx, records...), dlog.ErrOutcomeUnknown)
			is(t, errorOf(client.Produce(ctx, record("t", "y"))), dlog.ErrUnavailable)
			is(t, errorOf(client.Exec(ctx, "SELECT 1")), dlog.ErrUnavailable)
			is(t, errorOf(client.Table(ctx, "t")), dlog.ErrUnavailable)
			is(t, errorOf(client.LogKeys(ctx, "t", 0)), dlog.ErrUnavailable)
			is(t, errorOf(collect(client.StreamSQL(ctx, "SELECT 1"))), dlog.ErrUnavailable)
			is(t, client.Transact(ctx, nil), dlog.ErrUnavailable)
		})
	}
}

func TestAProfileSecuresAllThreeProtocols(t *testing.T) {
	const password, secure = "it's a=secret\\ ", "sasl+tls://127.0.0.1:0"
	ctx, directory := t.Context(), t.TempDir()
	key, certificate, keystore, passwordFile := directory+"/key", directory+"/crt", directory+"/pem", directory+"/password"
	run(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
		"/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
	is(t, os.WriteFile(keystore, append(must(os.ReadFile(certificate)), must(os.ReadFile(key))...), 0o600), nil)
	is(t, os.WriteFile(passwordFile, []byte(password+"\n"), 0o600), nil)
	node := start(t, map[string]string{"listen": secure, "postgres": secure, "http": secure,
		"ssl.keystore.location": keystore, "super.users": "User:ann"})
	run(t, "dlog", "user", "add", "ann", "--password-file", passwordFile, "--bootstrap",
		fmt.Sprintf("unix:%s/dlog.sock", node.DataDir))
	t.Setenv("XDG_CONFIG_HOME", directory)
	run(t, "dlog", "profile", "add", "prod", "--bootstrap", node.Config.Address, "--ca", certificate, "--user", "ann",
		"--password-file", passwordFile)
	address := node.Config.Address
	node.Config.Address, node.Config.Profile = "", "prod"
	ann := node.Connect()
	must(ann.Notarize(ctx, "notary", dlog.ContentOf([]byte("x"))))
	equal(t, scalar(t, ann, "SELECT current_user::VARCHAR"), any("ann"))

	changed := func(change func(*dlog.Config)) error {
		config := node.Config
		change(&config)
		return errorOf(dlog.Connect(ctx, config))
	}
	is(t, changed(func(c *dlog.Config) { c.Password = "hunter2" }), dlog.ErrAuthentication)
	is(t, changed(func(c *dlog.Config) { c.User = "bob" }), dlog.ErrUsage)
	is(t, changed(func(c *dlog.Config) { c.Profile, c.Address, c.TLS = "", address, &tls.Config{} }), dlog.ErrTLS)
	is(t, changed(func(c *dlog.Config) { c.Address = strings.Replace(address, "127.0.0.1", "localhost", 1) }), dlog.ErrTLS)
	config := node.Config
	listeners := must(ann.Admin().Settings(ctx, "dlog:listeners"))
	config.Postgres = strings.Replace(listeners["postgres"], "127.0.0.1", "localhost", 1)
	config.HTTP = strings.Replace(listeners["https"], "127.0.0.1", "localhost", 1)
	renamed := must(dlog.Connect(ctx, config))
	defer renamed.Close()
	is(t, errorOf(renamed.Exec(ctx, "SELECT 1")), dlog.ErrTLS)
	is(t, errorOf(renamed.LogKeys(ctx, "notary", 0)), dlog.ErrTLS)

	is(t, ann.Admin().CreateUser(ctx, "bob", password), nil)
	must(ann.Exec(ctx, "GRANT SELECT ON notary TO ann; GRANT INSERT ON notary TO bob"))
	node.Config.User, node.Config.Password = "bob", password
	bob, former := node.Connect(), node.Connect()
	equal(t, scalar(t, bob, "SELECT current_user::VARCHAR"), any("bob"))
	is(t, errorOf(bob.Exec(ctx, "SELECT * FROM notary")), dlog.ErrPermissionDenied)
	is(t, errorOf(collect(bob.Consume(ctx, "notary", dlog.Beginning()))), dlog.ErrPermissionDenied)
	member := must(bob.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"notary"}, Group: "g"}))
	is(t, errorOf(member.Poll(ctx)), dlog.ErrPermissionDenied)
	must(ann.Exec(ctx, "REVOKE ALL ON notary FROM bob"))
	is(t, ann.Admin().DeleteUser(ctx, "bob"), nil)
	is(t, errorOf(former.Exec(ctx, "SELECT 1")), dlog.ErrAuthentication)
	is(t, errorOf(former.LogKeys(ctx, "notary", 0)), dlog.ErrAuthentication)
}
