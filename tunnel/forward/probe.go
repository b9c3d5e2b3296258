package forward

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"dlog/tunnel/conf"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrUnsafe means that peers would get access that they have not authenticated for.
var ErrUnsafe = errors.New("it is not safe to forward to")

const responseBytesMax = 64 << 10

// A prober reports whether the server demands authentication. It fails if the response proves neither.
type prober func(stream io.ReadWriter) (bool, error)

var probers = map[conf.Protocol]prober{conf.Kafka: probeKafka, conf.Postgres: probePostgres, conf.HTTP: probeHTTP}

func (t Target) probe(stream net.Conn) (err error) {
	if t.IsTLS {
		if stream, err = t.startTLS(stream); err != nil {
			return fmt.Errorf("cannot start TLS: %w", err)
		}
	}
	isDemanded, err := probers[t.Protocol](struct {
		io.Reader
		io.Writer
	}{io.LimitReader(stream, responseBytesMax), stream})
	switch {
	case err != nil:
		return fmt.Errorf("cannot verify that it demands authentication: %w; check the protocol, and write tls:// "+
			"before the address if it uses TLS", err)
	case !isDemanded:
		return fmt.Errorf("%w: it accepts clients without authentication, and would trust peers as local clients; "+
			"give the node's listener the scheme sasl://", ErrUnsafe)
	}
	return nil
}

func (t Target) startTLS(stream net.Conn) (net.Conn, error) {
	if t.Protocol == conf.Postgres {
		response, err := exchange(stream, []byte{0, 0, 0, 8, 4, 210, 22, 47}, 1) // SSLRequest
		if err != nil || response[0] != 'S' {
			return nil, errors.Join(errors.New("the server declines it"), err)
		}
	}
	// The probe sends no secret, and each client verifies the certificate in its own TLS session.
	secured := tls.Client(stream, &tls.Config{InsecureSkipVerify: true})
	return secured, secured.Handshake()
}

func exchange(stream io.ReadWriter, request []byte, responseBytes int) ([]byte, error) {
	if _, err := stream.Write(request); err != nil {
		return nil, err
	}
	response := make([]byte, responseBytes)
	_, err := io.ReadFull(stream, response)
	return response, err
}

// probeKafka uses SaslHandshake, to which a listener without SASL responds with ILLEGAL_SASL_STATE (KIP-43).
func probeKafka(stream io.ReadWriter) (bool, error) {
	const correlation = 0x646c6f67
	request := &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("dlog-tunnel"))
	response, err := exchange(stream, formatter.AppendRequest(nil, request, correlation), 10)
	if err != nil {
		return false, err
	}
	if binary.BigEndian.Uint32(response[4:]) != correlation {
		return false, errors.New("the response is not Kafka's")
	}
	// Closing with unread bytes would reset the connection.
	io.CopyN(io.Discard, stream, int64(binary.BigEndian.Uint32(response))-6)
	code := int16(binary.BigEndian.Uint16(response[8:]))
	return code == 0 || code == kerr.UnsupportedSaslMechanism.Code, nil
}

func probePostgres(stream io.ReadWriter) (bool, error) {
	const startup = "\x00\x03\x00\x00user\x00dlog-tunnel-probe\x00\x00"
	response, err := exchange(stream, append(binary.BigEndian.AppendUint32(nil, uint32(4+len(startup))), startup...), 9)
	if err != nil {
		return false, err
	}
	if response[0] != 'R' {
		return false, errors.New("the response is no PostgreSQL authentication request")
	}
	io.CopyN(io.Discard, stream, int64(binary.BigEndian.Uint32(response[1:]))-8)
	return binary.BigEndian.Uint32(response[5:]) != 0, nil // 0 is AuthenticationOk.
}

func probeHTTP(stream io.ReadWriter) (bool, error) {
	const request = "GET /v1/whoami HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
	if _, err := io.WriteString(stream, request); err != nil {
		return false, err
	}
	response, err := http.ReadResponse(bufio.NewReader(stream), nil)
	if err != nil {
		return false, err
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusUnauthorized {
		return false, fmt.Errorf("/v1/whoami returns the status %d", response.StatusCode)
	}
	return response.StatusCode == http.StatusUnauthorized, nil
}
