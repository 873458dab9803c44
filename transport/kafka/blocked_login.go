package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A blocked client's connection ends at its next request or response, as a deleted user's does.

// presence is what blocks need to know of a connection whose client has logged in.
type presence struct {
	// names are the readable names in the client's last OAuth token.
	names []string
	// requester has created the client's delegation token, and so has its secret.
	requester string
	// checked has the last blocks that did not cover the client.
	checked image.LoginVersion
	// leave ends the connection's count in the roster; nil before the login.
	leave func()
}

// logIn records a login, unless a block covers it. img may be nil.
func (p *presence) logIn(k *connection, img *image.Image, names []string) error {
	*p = presence{names: names, leave: p.leave}
	if k.login != nil && k.login.ByToken() {
		if t := img.DelegationToken(k.login.Login(time.Time{}).Token); t != nil {
			p.requester = t.Requester
		}
	}
	if err := p.check(k, img); err != nil {
		return err
	}
	who := k.auditClient()
	if k.opts.direct == nil { // the console has logged its own
		k.opts.Audit.LoggedIn(who)
	}
	if p.leave == nil {
		p.leave = k.opts.Audit.Roster().Connected(who)
	}
	return nil
}

// check returns an error if the connection has to end because of a block.
func (p *presence) check(k *connection, img *image.Image) error {
	if k.principal == anonymous || img == nil || img.BlockCount() == 0 || p.checked == img.LoginVersion() {
		return nil
	}
	if err := k.opts.Audit.RefuseBlocked(img, k.auditClient()); err != nil {
		return err
	}
	if p.requester != "" && p.requester != k.principal {
		who := k.auditClient()
		who.Principal = p.requester
		if err := k.opts.Audit.RefuseBlocked(img, who); err != nil {
			return err
		}
	}
	p.checked = img.LoginVersion()
	return nil
}

// withhold refuses a request whose client was blocked while it waited, as a fetch does. A write
// still gets its outcome, and a refused login its reason.
func (p *presence) withhold(c stage.Context, r *Request) {
	k := r.conn
	if k.principal != anonymous && r.closeReason == nil && !r.thenClose && r.Key != produceKey {
		r.closeReason = p.check(k, k.latestImage(c, r.Image))
	}
}

func (p *presence) close() {
	if p.leave != nil {
		p.leave()
	}
}

// personOf returns who has sent a request, with the names in its token.
func personOf(r *Request) message.Person {
	return message.Person{Principal: r.Principal(), Names: r.conn.presence.names}
}
