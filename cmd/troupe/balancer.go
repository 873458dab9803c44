package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// runBalancer is the automatic mode of a node: see node.Config.Balancer.
func runBalancer(ctx context.Context, port node.AdminPort) {
	kafka, err := kgo.NewClient(kgo.ClientID("troupe-balancer"), kgo.DisableClientMetrics(), kgo.MetadataMinAge(metadataAgeMin),
		kgo.RetryTimeout(5*time.Second), kgo.SeedBrokers(port.Seed()), kgo.Dialer(port.DialKafka))
	if err != nil {
		panic(err) // the options are valid
	}
	defer kafka.Close()
	client, log := admin.NewClient(kafka), balancerLog{log: port.Log}
	port.Log.Info("this node runs the automatic balance")
	client.KeepBalanced(ctx, log.report)
	if errors.Is(context.Cause(ctx), node.ErrBalanceOff) {
		log.reportFailure(cancelBalance(ctx, client))
	}
	port.Log.Info("this node no longer runs the automatic balance", "why", context.Cause(ctx))
}

// balancerLog writes a line for each change of the balancer's state.
type balancerLog struct {
	log     *slog.Logger
	last    admin.BalanceProgress
	failure string
}

func (l *balancerLog) report(p admin.BalanceProgress) {
	l.reportFailure(p.Err)
	switch {
	case p.Paused != "" && p.Paused != l.last.Paused:
		l.log.Info("the automatic balance pauses", "why", p.Paused)
	case p.Moves > l.last.Moves:
		l.log.Info("the automatic balance moves partitions", "partitions", p.Moves-p.Done, "bytes", text.Bytes(p.Bytes-p.Copied))
	case p.Moves > 0 && p.Done == p.Moves && l.last.Done < p.Done:
		l.log.Info("the automatic balance has moved partitions", "partitions", p.Done, "bytes", text.Bytes(p.Copied))
	}
	l.last = p
}

func (l *balancerLog) reportFailure(err error) {
	failure := ""
	if err != nil {
		failure = err.Error()
	}
	if failure != "" && failure != l.failure {
		l.log.Warn("a step of the automatic balance has failed", "err", err)
	}
	l.failure = failure
}
