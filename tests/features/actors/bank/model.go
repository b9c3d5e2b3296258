package main

import (
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

type kind int

const (
	balance kind = iota
	finalBalance
	transfer
	credit // The second half of a transfer, which the payer sends to the payee.
)

type outcome string

const confirmed, rejected, unknown outcome = "confirmed", "rejected", "unknown"

// state is an account, and the reply to each ask. Changes counts its transfers and credits.
type state struct{ Balance, Changes int64 }

type ask struct {
	kind        kind
	account, to int
	amount      int64
	call, end   int64
	outcome     outcome
	reply       state
}

// operations returns the operations on one account. A credit commits with its transfer's reply, and mailboxes are
// ordered, so it takes effect within the transfer's interval. A request that timed out stays open forever.
func operations(history []ask, account int) (all []porcupine.Operation) {
	for _, each := range history {
		if each.outcome == unknown {
			each.end = math.MaxInt64
		}
		if each.account == account && (each.kind == transfer || each.outcome != unknown) {
			all = append(all, porcupine.Operation{Input: each, Call: each.call, Return: each.end})
		}
		if each.kind == transfer && each.to == account && each.outcome != rejected {
			each.kind = credit
			all = append(all, porcupine.Operation{Input: each, Call: each.call, Return: each.end})
		}
	}
	return all
}

// model specifies one account. A request that timed out either takes effect, or is ordered after the final balance,
// where it has none.
func model(all []porcupine.Operation) porcupine.Model {
	type account struct {
		state
		closed bool
	}
	// This only prunes the search: a confirmed transfer has reported which change it was, so no other can be that one.
	taken := map[int64]bool{}
	for _, operation := range all {
		if each := operation.Input.(ask); each.kind == transfer && each.outcome == confirmed {
			taken[each.reply.Changes] = true
		}
	}
	return porcupine.Model{
		Init: func() any { return account{state: state{Balance: *opening}} },
		Step: func(current, input, _ any) (bool, any) {
			before, each := current.(account), input.(ask)
			switch {
			case before.closed:
				return each.outcome == unknown, before
			case each.kind == balance || each.kind == finalBalance:
				return each.reply == before.state, account{before.state, each.kind == finalBalance}
			case each.kind == credit:
				after := state{before.Balance + each.amount, before.Changes + 1}
				return !taken[after.Changes], account{state: after}
			case each.outcome == rejected:
				return before.Balance < each.amount, before
			}
			after := state{before.Balance - each.amount, before.Changes + 1}
			fits := each.outcome == confirmed && each.reply == after || each.outcome == unknown && !taken[after.Changes]
			return fits && after.Balance >= 0, account{state: after}
		},
	}
}

func check(history []ask) porcupine.CheckResult {
	for account := range *accounts {
		all := operations(history, account)
		if result := porcupine.CheckOperationsTimeout(model(all), all, *patience); result != porcupine.Ok {
			return result
		}
	}
	return porcupine.Ok
}

// withStaleRead returns the history of a fenced host that still replies: a read returns the state from before a
// transfer that was confirmed earlier. That state did exist, so only the order in real time is wrong.
func withStaleRead(history []ask) []ask {
	history = slices.Clone(history)
	for _, earlier := range history {
		read := slices.IndexFunc(history, func(each ask) bool {
			return each.kind == balance && each.outcome == confirmed && each.account == earlier.account &&
				each.call > earlier.end
		})
		if earlier.kind == transfer && earlier.outcome == confirmed && read >= 0 {
			history[read].reply = state{earlier.reply.Balance + earlier.amount, earlier.reply.Changes - 1}
			break
		}
	}
	return history
}

// verdicts checks the history and two corrupted copies, and counts the outcomes of its transfers.
func verdicts(history []ask) map[string]any {
	transfers := map[outcome]int{}
	for _, each := range history {
		if each.kind == transfer {
			transfers[each.outcome]++
		}
	}
	inflated := slices.Clone(history)
	inflated[len(inflated)-1].reply.Balance++
	return map[string]any{"asks": len(history), "transfers": transfers, "history": check(history),
		"stale read": check(withStaleRead(history)), "created money": check(inflated)}
}
