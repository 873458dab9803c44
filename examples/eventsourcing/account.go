package main

import "errors"

var errInsufficientFunds = errors.New("insufficient funds")

// command asks for a deposit, or for a withdrawal if its amount is negative.
type command struct {
	// id is unique within the account, and stays the same when the command is sent again.
	id      string
	account string
	amount  int64
}

// event records an accepted command.
type event struct {
	Command string `json:"command"`
	Amount  int64  `json:"amount"`
}

// account is the state that results from an account's events.
type account struct {
	name string
	// version is the stream sequence of the last event, or 0 for a new account.
	version uint64
	balance int64
	// applied has the amounts of the accepted commands, by their IDs.
	applied map[string]int64
}

// decide checks a command against the business rule, and returns its event.
func (a *account) decide(c command) (event, error) {
	if a.balance+c.amount < 0 {
		return event{}, errInsufficientFunds
	}
	return event{Command: c.id, Amount: c.amount}, nil
}

// apply updates the account with a stored event.
func (a *account) apply(e event, sequence uint64) {
	a.version = sequence
	a.balance += e.Amount
	a.applied[e.Command] = e.Amount
}
