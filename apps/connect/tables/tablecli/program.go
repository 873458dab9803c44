// Package tablecli has the commands "table sync", "table status" and "table reread". A sync is two
// connectors in the foreground, on a cluster or on a broker in a folder. It has no stable API.
package tablecli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// Program is what the commands need from the program that has them.
type Program struct {
	// Connectors, Brokers and StopOnSignal are as in a [cli.Program].
	Connectors   func() []*connect.Connector
	Brokers      func(c *cobra.Command, patience time.Duration) cli.Dial
	StopOnSignal func(*cobra.Command) context.Context
	// NamesCluster reports whether the user has named brokers. Otherwise no broker is dialed.
	NamesCluster func(*cobra.Command) (bool, error)
	StartBroker  func(ctx context.Context, settings map[string]string, logs io.Writer) (Broker, error)
	// Lock locks a directory by its file "lock", or returns [ErrLocked].
	Lock func(path string) (io.Closer, error)
}

// Broker is a broker in this process.
type Broker interface {
	// Kafka returns its address.
	Kafka() string
	// Failed is closed after a failure, which Close returns.
	Failed() <-chan struct{}
	Close() error
}

// ErrLocked is the error for a folder in which a sync runs.
var ErrLocked = errors.New("another troupe table sync runs in it: stop that process first")

// place has the flags that locate the state of a sync.
type place struct {
	Program
	name, dir, group string
	isJSON           bool
	dial             cli.Dial
}

func (p *place) addFlags(c *cobra.Command, nameUsage string) {
	c.Flags().StringVar(&p.name, "name", "", nameUsage)
	c.Flags().StringVar(&p.dir, "dir", "", "the `folder` of the embedded broker; defaults to ./"+usualParent+"/NAME")
	c.Flags().BoolVar(&p.isJSON, "json", false, "write JSON")
}

func (p *place) addClusterFlags(c *cobra.Command, patience time.Duration) {
	p.dial = p.Brokers(c, patience)
	c.Flags().StringVar(&p.group, "group", worker.DefaultGroup, "the `name` of the group of workers on a cluster")
}

// usesCluster reports whether the state is on a cluster instead of in a folder.
func (p *place) usesCluster(c *cobra.Command) (bool, error) {
	isNamed, err := p.NamesCluster(c)
	if err == nil && !isNamed && p.group != worker.DefaultGroup {
		err = usagef("--group is for a cluster, which needs -b HOST:PORT")
	}
	return isNamed, err
}

func usagef(format string, values ...any) error { return cli.Usage(fmt.Errorf(format, values...)) }

func printJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}
