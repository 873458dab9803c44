// Package mirrors asks a cluster about its mirrors, and runs jobs on them, for commands, the
// console and the doctor. It is no stable API.
package mirrors

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	requestTimeout = 3 * time.Second
	// patience is how long the cluster may be without a leader that answers.
	patience = 30 * time.Second
	// freshWait bounds the wait for a new status.
	freshWait = 8 * time.Second
)

var polling = delay.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond}

// ErrUnsupported is the error for a broker that does not know the queries.
var ErrUnsupported = errors.New("this broker has no mirrors: it is not Troupe")

// Client asks the leader of the metadata quorum. It is for one goroutine.
type Client struct {
	kafka *kgo.Client
	// leader is the node to ask next; nil: any.
	leader kmsg.Requestor
	// reached: a broker has replied, so an error of the network can pass.
	reached bool
	// turn counts the calls of nextNode.
	turn int
}

// NewClient returns a client that uses a connection.
func NewClient(kafka *kgo.Client) *Client { return &Client{kafka: kafka} }

// LastStatus returns the status of a mirror, or of all for an empty name. It can be a few seconds
// old.
func (c *Client) LastStatus(ctx context.Context, name string) ([]protocol.MirrorStatus, error) {
	reply, err := c.ask(ctx, protocol.MirrorQuery{Status: &protocol.MirrorStatusQuery{Name: name}})
	return reply.Mirrors, err
}

// Status is LastStatus, but waits a while for one that is taken after the call.
func (c *Client) Status(ctx context.Context, name string) ([]protocol.MirrorStatus, error) {
	query := protocol.MirrorQuery{Status: &protocol.MirrorStatusQuery{Name: name}}
	reply, err := c.ask(ctx, query)
	asked := reply.Now
	isOld := func(m protocol.MirrorStatus) bool { return m.At.Before(asked) }
	for began, n := time.Now(), 1; err == nil && slices.ContainsFunc(reply.Mirrors, isOld) && time.Since(began) < freshWait && polling.Wait(ctx, n); n++ {
		reply, err = c.ask(ctx, query)
	}
	return reply.Mirrors, err
}

// Run runs a job to its end. If the leader changes, the next one begins it again. A job that fails
// can have a result too. progress may be nil.
func (c *Client) Run(ctx context.Context, job protocol.MirrorJob, progress func(protocol.MirrorProgress)) (protocol.MirrorResult, error) {
	_, _ = rand.Read(job.ID[:]) // it never fails
	for n := 1; ; n++ {
		reply, err := c.ask(ctx, protocol.MirrorQuery{Job: &job})
		switch state := reply.Job; {
		case err != nil && (n > 1 || mayHaveArrived(err)):
			return protocol.MirrorResult{}, MayTakeEffect(&job, err)
		case err != nil:
			return protocol.MirrorResult{}, err
		case state == nil:
			return protocol.MirrorResult{}, ErrUnsupported
		case state.Done && state.Error != "":
			return state.Result, errors.New(state.Error)
		case state.Done:
			return state.Result, nil
		case progress != nil:
			progress(state.Progress)
		}
		if !polling.Wait(ctx, n) {
			return protocol.MirrorResult{}, ctx.Err()
		}
	}
}

// ask follows the leader.
func (c *Client) ask(ctx context.Context, query protocol.MirrorQuery) (protocol.MirrorReply, error) {
	for began, n := time.Now(), 0; ; n++ {
		reply, err := c.askOnce(ctx, query)
		c.reached = c.reached || err == nil
		if err == nil {
			err = fault.OfResponse(reply.Code, &reply.Message)
		}
		_, hasCode := errors.AsType[*kerr.Error](err)
		passes := fault.IsOneOf(err, kerr.NotController, kerr.BrokerNotAvailable) || c.reached && !hasCode && !errors.Is(err, ErrUnsupported)
		if err == nil || !passes || time.Since(began) > patience {
			return reply, err
		}
		c.leader = nil
		if errors.Is(err, kerr.NotController) && reply.Leader >= 0 {
			c.leader = c.kafka.Broker(int(reply.Leader))
		} else if errors.Is(err, kerr.NotController) {
			c.leader = c.nextNode(ctx)
		}
		if n > 0 && !polling.Wait(ctx, n) {
			return reply, err
		}
	}
}

// nextNode returns the nodes in turn; nil if they are unknown. A node that knows no leader may be
// cut off from the others, so asking it again would not help.
func (c *Client) nextNode(ctx context.Context) kmsg.Requestor {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	r, err := q.RequestWith(ctx, c.kafka)
	if err != nil || len(r.Brokers) == 0 {
		return nil
	}
	c.turn++
	return c.kafka.Broker(int(r.Brokers[c.turn%len(r.Brokers)].NodeID))
}

func (c *Client) askOnce(ctx context.Context, query protocol.MirrorQuery) (reply protocol.MirrorReply, err error) {
	to := c.leader
	if to == nil {
		to = anynode.Of(c.kafka)
	} else {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, requestTimeout)
		defer cancel()
	}
	err = tagged.Field{Tag: protocol.MirrorTag, Unsupported: ErrUnsupported}.Ask(ctx, to, query, &reply)
	return reply, err
}
