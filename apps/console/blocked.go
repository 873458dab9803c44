package console

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// BlockingCluster is a Cluster that can find out whether somebody with single sign-on is blocked.
type BlockingCluster interface {
	// WatchBlock asks with the person's own token if people log in as themselves, and otherwise as
	// the service user.
	WatchBlock(who protocol.Visitor, token func(context.Context) (string, error)) blocks.Watch
}

var errBlocked = errors.New("your account " + protocol.BlockedText)

// refuseBlocked refuses a login by single sign-on if the cluster has blocked its person. Otherwise
// it makes the login end when the cluster does.
func refuseBlocked(c Cluster, login *Login, p *sso.Person) error {
	cluster, hasBlocks := c.(BlockingCluster)
	if !hasBlocks {
		return nil
	}
	names := slices.DeleteFunc([]string{p.Name, p.Email, p.ObjectID}, func(name string) bool { return name == "" })
	who := protocol.Visitor{Principal: "User:" + p.Subject, Names: names, Port: "console with SSO"}
	watch, isValid := cluster.WatchBlock(who, login.grant.Token), login.IsValid
	if watch.IsBlocked() {
		return errBlocked
	}
	login.IsValid = func() bool { return isValid() && !watch.WasBlocked() }
	return nil
}
