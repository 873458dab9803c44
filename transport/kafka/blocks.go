package kafka

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The handlers of protocol.BlockQuery.

const (
	blockQueryBytesMax = 128 << 10
	// visitorBytesMax bounds the texts of a visitor that the roster keeps.
	visitorBytesMax = 1 << 10
)

func refuseBlockQuery(c stage.Context, q ownRequest, p message.Problem) {
	q.envelope.respondLarge(c, q.Request, protocol.BlockReply{Code: int16(p.Code), Message: p.Message})
}

func onSetBlock(q ownRequest, c stage.Context, query *protocol.BlockQuery) {
	given := query.Set
	b := message.Block{Name: given.Name, Principals: given.Principals, Spared: given.Spared, Reason: given.Reason,
		By: cmp.Or(given.By, q.Principal()), Millis: cmp.Or(given.At, c.Now()).UnixMilli()}
	alterBlock(c, q, &message.AlterBlock{Block: b})
}

func onLiftBlock(q ownRequest, c stage.Context, query *protocol.BlockQuery) {
	alterBlock(c, q, &message.AlterBlock{Block: *blockNamed(q.Image, query.Lift), Lift: true})
}

// blockNamed returns the stored block with a name, or else a new one.
func blockNamed(img *image.Image, name string) *message.Block {
	return cmp.Or(img.Block(name), &message.Block{Name: name})
}

func alterBlock(c stage.Context, q ownRequest, m *message.AlterBlock) {
	m.Client = personOf(q.Request)
	p := q.Image.Require(message.MessageLevel(m), "A block")
	if p.Code == message.OK {
		p = protectSuperUsers(q.Request, &m.Block)
	}
	if p.Code != message.OK {
		refuseBlockQuery(c, q, p)
		return
	}
	askController(c, q.Request, m, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		refuseBlockQuery(c, q, problems(results, p, 1)[0])
	})
}

// protectSuperUsers refuses a block that covers a super user, unless the client is one. Such a
// client's block also spares the other super users, since a later token can reveal further names.
func protectSuperUsers(r *Request, b *message.Block) message.Problem {
	for _, principal := range setting.SuperUsers(r.Layers().Text("super.users")) {
		if !b.Covers(r.Image.Person(principal)) {
			if r.outrankedBy(principal) {
				b.Spare(principal)
			}
			continue
		}
		if code := r.checkActsFor(principal, access.OnCluster(kmsg.ACLOperationAlter)); code != message.OK {
			return message.Problem{Code: code,
				Message: principal + " is in super.users: only a super user may block or unblock it."}
		}
	}
	return message.Problem{}
}

// auditBlock adds the change of a request to the controller.
func auditBlock(r *Request, m *message.AlterBlock) {
	switch {
	case m.Lift:
		r.auditCluster("lift the block of %s", m.Block.Name)
	case m.Block.Reason != "":
		r.auditCluster("block %s: %s", m.Block.Name, m.Block.Reason)
	default:
		r.auditCluster("block %s", m.Block.Name)
	}
}

func describeBlock(b *message.Block) protocol.Block {
	return protocol.Block{Name: b.Name, Principals: b.Principals, Spared: b.Spared, Reason: b.Reason, By: b.By,
		At: time.UnixMilli(b.Millis).UTC()}
}

func onListBlocks(q ownRequest, c stage.Context, _ *protocol.BlockQuery) {
	var reply protocol.BlockReply
	for b := range q.Image.Blocks() {
		reply.Blocks = append(reply.Blocks, describeBlock(b))
	}
	q.envelope.respondLarge(c, q.Request, reply)
}

// onCheckBlock needs no right, since consoles and workers must be able to ask with any service
// user. Only one that may describe the cluster can add a visitor to the roster.
func onCheckBlock(q ownRequest, c stage.Context, query *protocol.BlockQuery) {
	v := *query.Check
	size := len(v.Principal) + len(v.Port)
	for _, name := range v.Names {
		size += len(name) + 16
	}
	if v.Port != "" && size <= visitorBytesMax && q.mayCluster(kmsg.ACLOperationDescribe) {
		q.conn.opts.Audit.Roster().NoteVisitor(v)
	}
	b := q.Image.BlockOf(message.Person{Principal: v.Principal, Names: v.Names})
	q.envelope.respondLarge(c, q.Request, protocol.BlockReply{IsBlocked: b != nil})
}

// onFindBlocked searches off the actor, since it reads all users and rules.
func onFindBlocked(q ownRequest, c stage.Context, query *protocol.BlockQuery) {
	img, opts, layers := q.Image, q.conn.opts, q.Layers()
	search := func() any {
		b := *blockNamed(img, query.Find)
		var reply protocol.BlockReply
		if img.Block(b.Name) != nil {
			reply.Blocks = []protocol.Block{describeBlock(&b)}
		}
		b.Principals = slices.Clone(b.Principals)
		b.Spared = nil // a super user's block of this name would reach them
		for p := range img.People() {
			if b.Covers(p) {
				b.Principals = append(b.Principals, p.Principal)
			}
		}
		reply.Matches = opts.Audit.Roster().Covered(&b)
		for principal, source := range storedPrincipals(img, layers, opts.ConfiguredUsers) {
			m := protocol.BlockMatch{Principal: principal, Source: source}
			isOtherCase := source == "password" && strings.EqualFold(principal, message.UserPrefix+b.Name)
			if (isOtherCase || b.Covers(message.Person{Principal: principal})) && !slices.Contains(reply.Matches, m) {
				reply.Matches = append(reply.Matches, m)
			}
		}
		for i := range reply.Matches {
			m := &reply.Matches[i]
			m.Name = cmp.Or(m.Name, img.NameOf(m.Principal))
		}
		if opts.policy == nil {
			reply.OpenListeners = listenersWithoutLogin(img.Broker(opts.Node))
		}
		return reply
	}
	respond := func(c stage.Context, reply any) { q.envelope.respondLarge(c, q.Request, reply) }
	q.Offload(c, time.Millisecond, search, respond)
}

// storedPrincipals returns every principal that the metadata or the settings name, with the place.
func storedPrincipals(img *image.Image, layers setting.Layers, configured []string) iter.Seq2[string, string] {
	return func(yield func(principal, source string) bool) {
		goOn := true
		add := func(principal, source string) { goOn = goOn && yield(principal, source) }
		for c := range img.Credentials() {
			add(message.UserPrefix+c.User, "password")
		}
		for _, user := range configured {
			add(message.UserPrefix+user, "password")
		}
		for p := range img.People() {
			add(p.Principal, "OAuth token")
		}
		for t := range img.DelegationTokens() {
			add(t.Owner, "delegation token")
			add(t.Requester, "delegation token")
		}
		for _, principal := range setting.SuperUsers(layers.Text("super.users")) {
			add(principal, "super.users")
		}
		for a := range img.ACLs() {
			add(a.Principal, "ACL")
		}
		for quota := range img.Quotas() {
			if last := quota.Entity[len(quota.Entity)-1]; last.Type == "user" && last.Name != nil {
				add(message.UserPrefix+*last.Name, "quota")
			}
		}
	}
}

// listenersWithoutLogin returns the names of a node's listeners that cannot ask for a login.
func listenersWithoutLogin(b *image.Broker) (names []string) {
	if b == nil {
		return nil
	}
	for _, e := range b.Endpoints {
		if e.Protocol == "PLAINTEXT" {
			names = append(names, e.Listener)
		}
	}
	return names
}
