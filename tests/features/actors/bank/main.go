// Command bank asks the accounts of bank_test.py concurrently, and checks the history with porcupine. It reads one
// command per line, and prints one line of JSON when that is complete:
//
//	start      starts the callers
//	progress   waits until each account has confirmed a transfer that began after this command
//	stop       waits for the asks in progress
//	check      reads the final balances, and prints the verdicts
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dlog"
)

var (
	accounts = flag.Int("accounts", 8, "the number of accounts")
	opening  = flag.Int64("opening", 1_000_000, "each account's opening balance, which must be even")
	patience = flag.Duration("patience", 4*time.Minute, "the limit for anything that must succeed")
)

const (
	callers   = 6
	impatient = time.Second
)

type bank struct {
	client  *dlog.Client
	began   time.Time
	running atomic.Bool
	callers sync.WaitGroup
	mutex   sync.Mutex
	history []ask
}

func (b *bank) now() int64 { return int64(time.Since(b.began)) }

// ask completes and records a request. It reports whether the outcome is known.
func (b *bank) ask(request ask, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	message, body := "Balance", any(nil)
	if request.kind == transfer {
		message, body = "Transfer", map[string]any{"amount": request.amount, "to": fmt.Sprint(request.to)}
	}
	request.call = b.now()
	err := b.client.Actor("bank", fmt.Sprint(request.account)).Ask(ctx, message, body, &request.reply)
	request.end = b.now()
	failure, _ := errors.AsType[*dlog.Error](err)
	switch {
	case err == nil:
		request.outcome = confirmed
	case errors.Is(err, dlog.ErrRejected) && failure.Code == "rejected":
		request.outcome = rejected
	case errors.Is(err, dlog.ErrOutcomeUnknown) && timeout == impatient:
		request.outcome = unknown
	case errors.Is(err, dlog.ErrUnavailable) && timeout == impatient:
		return false // It was not sent. If it took effect anyway, the history is illegal.
	default:
		log.Fatal(err)
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.history = append(b.history, request)
	return request.outcome != unknown
}

func (b *bank) call() {
	for b.running.Load() {
		request := ask{kind: balance, account: rand.IntN(*accounts)}
		if rand.IntN(3) > 0 {
			// The amounts are even, so that no history can explain an odd balance.
			request.kind, request.to, request.amount = transfer, rand.IntN(*accounts), 2+2*rand.Int64N(*opening/2)
		}
		if !b.ask(request, impatient) {
			// The search is exponential in the number of open requests, so the caller now waits for the account.
			b.ask(ask{kind: balance, account: request.account}, *patience)
		}
	}
}

func (b *bank) await(since int64, wanted func(ask) bool) {
	for deadline := time.Now().Add(*patience); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		b.mutex.Lock()
		found := slices.ContainsFunc(b.history, func(each ask) bool { return each.call > since && wanted(each) })
		b.mutex.Unlock()
		if found {
			return
		}
	}
	log.Fatalf("the awaited ask did not happen within %v", *patience)
}

func (b *bank) run(command string) map[string]any {
	switch since := b.now(); command {
	case "start":
		b.running.Store(true)
		for range callers {
			b.callers.Go(b.call)
		}
	case "progress":
		for account := range *accounts {
			b.await(since, func(each ask) bool {
				return each.account == account && each.kind == transfer && each.outcome == confirmed
			})
		}
	case "stop":
		b.running.Store(false)
		b.callers.Wait()
	case "check":
		for account := range *accounts {
			b.ask(ask{kind: finalBalance, account: account}, *patience)
		}
		return verdicts(b.history)
	default:
		log.Fatalf("unknown command %q", command)
	}
	return nil
}

func main() {
	flag.Parse()
	client, err := dlog.Connect(context.Background(), dlog.Config{NoProfile: true, Timeout: *patience})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	b := &bank{client: client, began: time.Now()}
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		json.NewEncoder(os.Stdout).Encode(b.run(commands.Text()))
	}
}
