package web

import (
	"context"
	"net/http"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/connect/rest/client"
	"github.com/troupe-broker/troupe/internal/registry/rest"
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
	// Connect is nil if no worker is set. A worker may check no rights, so its pages do.
	Connect *Connect
	// CutOff returns the node that serves the console, and whether it refuses the user for lack of
	// contact with the controller. It is nil in a console that runs alone.
	CutOff func() (node int32, isCutOff bool)

	// These flags let a command in a terminal reach the same cluster. They have no password.
	KafkaFlags, RegistryFlags, NATSFlags []string
}

// Connect is a user's client of Kafka Connect's workers.
type Connect struct {
	*client.Client
	// HasLogin is set if its requests have the user's name and password.
	HasLogin bool
	// Flags let a command in a terminal reach the same workers.
	Flags []string
}

// CutOffAdvice explains a node for which User.CutOff is true.
const CutOffAdvice = "This node has no contact with the controller: it is cut off, or a majority of the nodes is down. " +
	"Since its access rules may be out of date, it refuses most requests of all but super users."

// Errors for parts of a cluster that are switched off.
var (
	ErrNoRegistry = Errorf(http.StatusNotImplemented, "There is no schema registry. Start the node or the console with --registry.")
	ErrNoNATS     = Errorf(http.StatusNotImplemented, "There is no port for NATS clients. Start the node or the console with --nats.")
)
