// Package forward copies between connections, and writes the PROXY header that identifies a peer to a node.
package forward

import (
	"context"
	"io"
	"net"
)

// Stream is a connection that can be half closed.
type Stream interface {
	net.Conn
	CloseWrite() error
}

// A Copier copies one direction of a connection until its reader ends.
type Copier func(to io.Writer, from io.Reader) error

// Copy is the Copier that changes nothing.
func Copy(to io.Writer, from io.Reader) error {
	_, err := io.Copy(to, from)
	return err
}

// Splice copies in both directions, passes on half closes, and closes both streams. It ends early on the first error,
// which it returns, or with the context.
func Splice(ctx context.Context, client, server Stream, requests, responses Copier) error {
	abort := func() {
		for _, stream := range []Stream{client, server} {
			if resettable, ok := stream.(interface{ Abort() }); ok {
				resettable.Abort()
			}
			stream.Close()
		}
	}
	defer context.AfterFunc(ctx, abort)()
	results := make(chan error, 2)
	run := func(copier Copier, to, from Stream) {
		err := copier(to, from)
		if err == nil || err == io.EOF {
			to.CloseWrite()
			err = nil
		}
		results <- err
	}
	go run(requests, server, client)
	go run(responses, client, server)
	defer server.Close()
	defer client.Close()
	for range 2 {
		// A plain close still delivers what the server sent before it failed, such as an error response.
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}
