//go:build integration

// Package kinds runs every kind of workload through every operation on a cluster, on real
// processes, and writes the result as docs/design/survival.md. A kind knows no operation, and
// an operation knows no kind. They meet in a site and its ledgers.
package kinds

import (
	"context"
	"testing"
	"time"
)

const (
	// pace is the pause between two steps of a workload.
	pace = 500 * time.Millisecond
	// shortRetention is for records that are meant to expire. A pause in an operation outlasts it.
	shortRetention = 5 * time.Second
)

// workload is one use of a cluster, as its user would write it.
//
// Its methods are never called at the same time, and each context ends with its call. They return
// errors and never fail the test, so that one cell does not hide the others.
type workload interface {
	// create makes the topics and whatever else the workload needs. It is called once.
	create(ctx context.Context) error
	// start connects clients to the site's current addresses, and starts background work such as
	// consumers. It creates nothing. After an error, stop is called and start is tried again.
	start(ctx context.Context) error
	// step does one piece of work and enters it in a ledger. It may fail during an operation, but
	// must succeed again afterwards.
	step(ctx context.Context) error
	// stop ends all that start began, within seconds even if the cluster is dead.
	stop()
	// check compares what the user sees with the ledger. The workload is started, but takes no
	// steps. A check is repeated until it passes, unless its error is final.
	check(ctx context.Context) error
	// remove deletes what create made. The workload is stopped. A new one then uses the same names.
	remove(ctx context.Context) error
	// plantLoss destroys acknowledged work in the cluster, so that check must fail. The workload is
	// stopped, and is started again before the check.
	plantLoss(ctx context.Context) error
}

// kind is a row of the table.
type kind struct {
	// name is one word, for flags and subtests.
	name string
	// title heads the row, and promise is a sentence about what the check proves.
	title, promise string
	// topics are those to which a user may try to add partitions. The cluster may refuse.
	topics []string
	// needsNewestLevel is set if the last release cannot store the kind.
	needsNewestLevel bool
	// setUp, unless it is nil, starts a server that all runs of a test share.
	setUp func(*testing.T)
	// build returns the workload. It does no I/O.
	build func(*site) workload
}

// allKinds has the kinds in the order of their files.
var allKinds []kind

// register adds kinds to the table. Call it from the init function of their file.
func register(kinds ...kind) { allKinds = append(allKinds, kinds...) }

// final marks the error of a check that waiting cannot fix.
type final struct{ error }

// provisioner is a workload with things that the manual has users maintain on both clusters.
type provisioner interface {
	// provision is called with a new standby before a mirror that does not copy users is created.
	provision(ctx context.Context, standby *site) error
}

// limiter is a workload with limits that no mirror copies.
type limiter interface {
	// setLimits is called with each new standby.
	setLimits(ctx context.Context, standby *site) error
}

// resumer is a workload for which the manual has steps after the cluster went back in time.
type resumer interface {
	// resume is called between stop and start, when the site has its new addresses.
	resume(ctx context.Context, after setback) error
}
