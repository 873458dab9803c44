package web

import (
	"context"
	"net/http"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// User is somebody whom the console has let in. The console has checked the role, and the clients
// have the ACLs of the user or the service user, so pages check no rights themselves. The clients
// are shared among requests: no page closes them.
type User struct {
	// Principal is like "User:alice". State between requests is kept by principal.
	Principal string
	// KafkaPrincipal is whom brokers see. After single sign-on it can be the service user's.
	KafkaPrincipal string
	// Name and Role are for the frame. Role is empty without single sign-on.
	Name, Role string
	// HasSession is set if the user can log out.
	HasSession bool

	// Permit leaves out the buttons for routes that the console would refuse; nil: there are none.
	Permit Permit
	// IsRestricted is set for the roles below administrator.
	IsRestricted bool
	// HasOwnToken is set if the clients have the person's own access token.
	HasOwnToken bool
	// Masks apply to every record that a page reads. While there are any, pages also leave out texts
	// that can quote a record.
	Masks mask.Rules
	// ConnectTopics are those of Connect's workers that the operator has listed; nil: there is no
	// list, and names such as connect-offsets count.
	ConnectTopics []string
	// Audit gets each confirmed change with its result. It may be nil.
	Audit func(*http.Request, *Change, error)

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

// Permit has the routes of a role. Its values are comparable, and few.
type Permit interface {
	// Allows takes a path such as "/topics".
	Allows(path string) bool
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

// NoRegistry is User.Registry for a cluster without one.
func NoRegistry() (*rest.Client, error) { return nil, ErrNoRegistry }
