package console

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/apps/console/web"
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
// it makes the login end when the cluster does, and useless until the cluster has answered.
func refuseBlocked(c Cluster, login *Login, p *sso.Person) error {
	cluster, hasBlocks := c.(BlockingCluster)
	if !hasBlocks {
		return nil
	}
	names := slices.DeleteFunc([]string{p.Name, p.Email, p.ObjectID}, func(name string) bool { return name == "" })
	who := protocol.Visitor{Principal: "User:" + p.Subject, Names: names, Port: "console with SSO"}
	watch, isValid := cluster.WatchBlock(who, login.grant.Token), login.IsValid
	if errors.Is(watch.Await(), blocks.ErrBlocked) {
		return errBlocked
	}
	login.IsValid = func() bool { return isValid() && !errors.Is(watch.Last(), blocks.ErrBlocked) }
	login.checkBlock = watch.Last
	return nil
}

// refuseUnchecked responds if the cluster has not confirmed that a login's person is not blocked.
// The cause can name brokers, so the caller has checked the person's role.
func (c *Console) refuseUnchecked(w http.ResponseWriter, r *http.Request, login *Login) (isRefused bool) {
	if login.checkBlock == nil {
		return false
	}
	err := login.checkBlock()
	if err != nil {
		cause := web.Problem("", err)
		c.writeUnready(w, r, cause.Text+" "+cause.Detail)
	}
	return err != nil
}
