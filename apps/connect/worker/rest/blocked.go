package rest

import (
	"context"
	"errors"
	"net/http"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// refuseBlocked refuses a user whom the cluster has blocked. The worker has to ask, because it
// remembers passwords for a while, and the brokers never see certificates and --rest-users.
func (s *Server) refuseBlocked(user string) error {
	if s.options.Client == nil || user == "ANONYMOUS" {
		return nil
	}
	who := protocol.Visitor{Principal: "User:" + user, Port: "Connect worker"}
	ask := func(ctx context.Context) (bool, error) {
		return blocks.Check(ctx, anynode.Of(link.ClientOf(s.options.Client).Kafka()), who)
	}
	switch err := (blocks.Watch{Cache: &s.blocked, Key: user, Ask: ask}).Await(); {
	case errors.Is(err, blocks.ErrBlocked):
		return refusal(http.StatusUnauthorized, "The user "+protocol.BlockedText)
	case err != nil:
		return refusal(http.StatusServiceUnavailable, "Logins cannot be checked without the brokers: %v", err)
	}
	return nil
}
