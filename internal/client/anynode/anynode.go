// Package anynode sends requests that every broker can answer. It is no stable API.
package anynode

import (
	"context"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// seedTimeout is how long the seed has before another broker is asked.
const seedTimeout = 2 * time.Second

// Of returns a requestor for requests that change nothing. It asks the client's first seed, which
// for the console of a node is that node. The client itself takes the brokers in turn, and would
// wait for a frozen one.
func Of(client *kgo.Client) kmsg.Requestor { return requestor{client} }

type requestor struct{ client *kgo.Client }

func (r requestor) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	soon, cancel := context.WithTimeout(ctx, seedTimeout)
	defer cancel()
	forSeed := Copy(q)
	response, err := r.client.SeedBrokers()[0].Request(soon, forSeed)
	if err == nil {
		q.SetVersion(forSeed.GetVersion())
	}
	if err == nil || ctx.Err() != nil {
		return response, err
	}
	return r.client.Request(ctx, q)
}

// Copy returns a shallow copy, for a request that may go to a second broker while the first has it.
// franz-go writes a version into the request, and can still hold the request after a timeout.
// With a shared one, the second broker could get the version that was meant for the first.
func Copy(q kmsg.Request) kmsg.Request {
	fields := reflect.ValueOf(q).Elem() // every request of kmsg is a pointer to a struct
	copied := reflect.New(fields.Type())
	copied.Elem().Set(fields)
	return copied.Interface().(kmsg.Request)
}
