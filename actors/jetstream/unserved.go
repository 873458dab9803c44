package jetstream

import (
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// unservedRequests begin the requests that operate a cluster of NATS servers, after $JS.API.
var unservedRequests = []string{
	"STREAM.PEER.REMOVE", "STREAM.PEER.EVACUATE", "STREAM.CANCEL_MOVE", "STREAM.LEADER.STEPDOWN",
	"CONSUMER.PEER.REMOVE", "CONSUMER.PEER.EVACUATE", "CONSUMER.LEADER.STEPDOWN",
	"META.LEADER.STEPDOWN", "META.RESCUE", "SERVER.REMOVE", "SERVER.EVACUATE",
	"ACCOUNT.PURGE", "ACCOUNT.STREAM.MOVE", "ACCOUNT.STREAM.CANCEL_MOVE",
}

// refuseUnserved returns an error that names such a request; nil for any other.
func refuseUnserved(subject string) *server.ApiError {
	for _, name := range unservedRequests {
		rest, ok := strings.CutPrefix(strings.TrimPrefix(subject, "$JS.API."), name)
		if ok && (rest == "" || rest[0] == '.') {
			err := *server.NewJSBadRequestError()
			err.Description = "Troupe does not serve $JS.API." + name +
				": use troupe node, troupe partition or troupe topic"
			return &err
		}
	}
	return nil
}
