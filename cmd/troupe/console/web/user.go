package web

import (
	"context"
	"net/http"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/schema/rest"
)

// User is somebody whom the console has let in. All clients here have this user's rights and no
// others, so pages check none themselves. They are shared among requests: no page closes them.
type User struct {
	// Principal is like "User:alice". State between requests is kept by principal.
	Principal string
	// HasSession is set if the user has logged in with a form, and can log out.
	HasSession bool

	// Kafka consumes nothing and creates no topic by naming it. Its Opts open another client.
	Kafka *kgo.Client
	// Registry returns the client of the schema registry, or ErrNoRegistry.
	Registry func() (*rest.Client, error)
	// NATS returns a connection to the port for NATS clients, or ErrNoNATS.
	NATS func(context.Context) (*nats.Conn, error)

	// These flags let a command in a terminal reach the same cluster. They have no password.
	KafkaFlags, RegistryFlags, NATSFlags []string
}

// Errors for parts of a cluster that are switched off.
var (
	ErrNoRegistry = Errorf(http.StatusNotImplemented, "There is no schema registry. Start the node or the console with --registry.")
	ErrNoNATS     = Errorf(http.StatusNotImplemented, "There is no port for NATS clients. Start the node or the console with --nats.")
)
