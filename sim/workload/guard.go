package workload

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// guard is an administrator who changes the access rules and passwords of the guests, one after the
// other.
type guard struct {
	connection
	spec   Spec
	topics []*check.Topic
	// rules are those that may be in force. lost are those whose creation got no response: it may
	// happen at any later time. passwords are the last of each guest.
	rules     []*check.Rule
	lost      []*check.Rule
	passwords map[string]*check.Password
	changes   int
	healing   bool
	done      bool
	// hasLeaver is set once a user without a client is blocked for good.
	hasLeaver bool
}

func newGuard(w World, h *check.History, s Spec, topics []*check.Topic) *guard {
	return &guard{connection: newConnection(w, h, s.Name), spec: s, topics: topics, passwords: map[string]*check.Password{}}
}

// Start is part of Client.
func (g *guard) Start() { g.changeNext() }

func (g *guard) scheduleNext() { g.later(g.pace(g.spec.PaceMillis), g.changeNext) }

// changeNext makes one change. Once the faults are over it allows the guests everything.
func (g *guard) changeNext() {
	if g.spec.Blocks && !g.hasLeaver { // without any block, a node looks none up
		g.change(blockOf("User:leaver"), func(resp kmsg.Response, index int64) {
			g.hasLeaver = index > 0 && hasChanged(resp)
		})
		return
	}
	for _, user := range guestNames {
		if g.passwords[user] == nil || g.healing && g.lostPassword(user) || !g.healing && g.oneIn(20) {
			g.setPassword(user)
			return
		}
	}
	if g.healing {
		g.allowAll()
		return
	}
	if len(g.rules) > 0 && g.oneIn(2) {
		g.deleteRule(g.rules[g.chance.IntN(len(g.rules))])
		return
	}
	rule := g.drawRule()
	for _, r := range g.rules {
		if r.ACL == rule {
			g.deleteRule(r)
			return
		}
	}
	g.createRule(rule)
}

// lostPassword reports whether the last change of a password got no response. After many of those,
// a guest would hardly guess which one is in force.
func (g *guard) lostPassword(user string) bool {
	all := g.history.Access.Passwords(user)
	return all[len(all)-1] != g.passwords[user]
}

// guestNames are the names of the guests' users.
var guestNames = []string{"guest-0", "guest-1"}

func (g *guard) drawRule() message.ACL {
	if g.spec.Blocks && g.oneIn(3) {
		return guestBlock
	}
	rule := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: g.topics[g.chance.IntN(len(g.topics))].Name,
		Principal: "User:" + guestNames[g.chance.IntN(len(guestNames))], Host: "*", Permission: kmsg.ACLPermissionTypeAllow}
	rule.Operation = []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationAll}[g.chance.IntN(4)]
	switch g.chance.IntN(6) {
	case 0:
		rule.Name = "*"
	case 1:
		rule.Pattern = kmsg.ACLResourcePatternTypePrefixed
		rule.Name = "topic-"
	case 2:
		rule.Principal = "User:*"
	}
	if g.oneIn(4) {
		rule.Permission = kmsg.ACLPermissionTypeDeny
	}
	return rule
}

// allowAll deletes what denies something, and then allows everything.
func (g *guard) allowAll() {
	all := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "*", Principal: "User:*", Host: "*",
		Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeAllow}
	allowed := false
	for _, r := range g.rules {
		if r.Permission == kmsg.ACLPermissionTypeDeny {
			g.deleteRule(r)
			return
		}
		allowed = allowed || r.ACL == all
	}
	switch {
	case !allowed:
		g.createRule(all)
	case len(g.lost) > 0 && g.oneIn(2):
		g.deleteRule(g.lost[g.chance.IntN(len(g.lost))])
	case len(g.lost) > 0:
		g.createRule(all) // its deletion may have been late
	}
	g.done = allowed
}

// change sends a change. answered gets the index of the metadata that has it; 0 if the request may
// have been lost.
func (g *guard) change(req kmsg.Request, answered func(r kmsg.Response, index int64)) {
	to := g.anyNode()
	node := max(to.node, firstNode)
	_, before := g.world.Metadata(node)
	to.call(req, time.Duration(g.spec.PatienceMillis)*time.Millisecond, func(r kmsg.Response, err error) {
		index, now := g.world.Metadata(node)
		if err != nil || before != now {
			index = 0
		}
		answered(r, index)
		g.scheduleNext()
	})
}

func (g *guard) createRule(rule message.ACL) {
	r := g.history.Access.Creating(rule)
	g.rules = append(g.rules, r)
	g.change(creationOf(rule), func(resp kmsg.Response, index int64) {
		if index == 0 || !hasChanged(resp) {
			r.Lost()
			g.forget(r)
			if r.Permission == kmsg.ACLPermissionTypeDeny {
				g.lost = append(g.lost, r)
			}
			return
		}
		r.Acked(index)
		g.world.Note("%s: %s may %s %s: %s", g.name, rule.Principal, rule.Operation, rule.Name, rule.Permission)
	})
}

func (g *guard) forget(r *check.Rule) {
	g.rules = slices.DeleteFunc(g.rules, func(known *check.Rule) bool { return known == r })
}

func (g *guard) deleteRule(r *check.Rule) {
	r.Ending()
	g.change(deletionOf(r.ACL), func(resp kmsg.Response, index int64) {
		if index == 0 || !hasChanged(resp) {
			g.history.Access.DeletionLost(r.ACL)
			return
		}
		r.Ended(index)
		g.forget(r)
		g.world.Note("%s: no rule any more that %s may %s %s: %s", g.name, r.Principal, r.Operation, r.Name, r.Permission)
	})
}

// setPassword gives a guest a new password.
func (g *guard) setPassword(user string) {
	g.changes++
	old := g.passwords[user]
	next := g.history.Access.Setting(user, fmt.Sprintf("password %d", g.changes))
	if old != nil {
		old.Ending()
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	salt := []byte(next.Text)
	salted, err := pbkdf2.Key(sha256.New, next.Text, salt, iterations, sha256.Size)
	if err != nil {
		panic("workload: " + err.Error())
	}
	req.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: user, Mechanism: int8(message.SCRAMSHA256), Iterations: iterations, Salt: salt, SaltedPassword: salted}}
	g.change(req, func(resp kmsg.Response, index int64) {
		if index == 0 || resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode != 0 {
			next.Lost()
			return
		}
		next.Acked(index)
		if old != nil {
			old.Ended(index)
		}
		g.passwords[user] = next
	})
}

// iterations is how often a password is hashed: Kafka's smallest number.
const iterations = 4096

// Heal is part of Client.
func (g *guard) Heal() { g.healing = true }

// Waiting is part of Client.
func (g *guard) Waiting() string {
	if g.done {
		return ""
	}
	return g.name + " has not allowed the guests everything"
}
