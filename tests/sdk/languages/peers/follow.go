// The Go side of subscriptions_test.py, which describes the arguments and the output.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"dlog"
)

func main() {
	ctx := context.Background()
	timeout, _ := time.ParseDuration(os.Args[4] + "s")
	client, err := dlog.Connect(ctx, dlog.Config{Address: os.Args[1], Timeout: timeout, NoProfile: true})
	if err != nil {
		panic(err)
	}
	from := dlog.Resume{Token: os.Args[3], OnIdle: func(token string) { fmt.Println("idle", token) }}
	for change, err := range client.ResumeSQL(ctx, from, os.Args[2]) {
		switch {
		case errors.Is(err, dlog.ErrCannotResume):
			fmt.Println("gap")
		case errors.Is(err, dlog.ErrUnavailable):
			fmt.Println("unavailable")
		case err != nil:
			fmt.Println(err)
		case change.Deleted:
			fmt.Println("delete", change.Row["n"], change.Token)
		default:
			fmt.Println("upsert", change.Row["n"], change.Token)
		}
	}
}
