package kafka

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Some settings of a share group have the broker copy or keep the records of its topics. A change
// of them is checked against the present topics, and stored with its author, whose rights the
// leaders check from then on (actors/share/permit).

// Limits of what is stored about the authors of one setting.
const (
	authorTopicsMax = 64
	authorsBytesMax = 30_000
)

// authoredChange is a client's change of one group's settings.
type authoredChange struct {
	r *Request
	*message.AlterResource
	replaces bool
	author   access.Author
}

// check calls then with the refusal, or after it has added the authors to the change.
func (a authoredChange) check(c stage.Context, then func(c stage.Context, p message.Problem)) {
	r := a.r
	if direct := r.conn.opts.direct; direct != nil && direct.IsNode { // a mirror copies the authors
		then(c, message.Problem{})
		return
	}
	if a.isTrusted() || !slices.ContainsFunc(setting.Authored, a.changes) {
		then(c, a.addAuthors())
		return
	}
	client := r.conn.currentAccess(r.Image).client
	a.author = access.Author{Principal: client.Principal, Address: client.Address, Groups: client.Groups.Encode()}
	a.lookUpTopics(c, func(c stage.Context, found *message.ShareTopicsLookedUp, code message.Code) {
		p := message.Problem{Code: message.CoordinatorNotAvailable,
			Message: "The rights to the group's topics cannot be checked without its coordinator. Try again."}
		if code == message.OK {
			p = a.checkTopics(c, found.Topics)
		}
		if p.Code == message.OK {
			a.author.Topics = a.readable(found.Topics)
			p = a.addAuthors()
		}
		then(c, p)
	})
}

func (a authoredChange) isTrusted() bool {
	policy := a.r.conn.opts.policy
	return policy == nil || policy.IsSuperUser(a.r.Principal())
}

func (a authoredChange) own() map[string]string { return a.r.Image.Config(a.Kind, a.Name) }

// changes reports whether a setting is set or removed.
func (a authoredChange) changes(name string) bool {
	_, has := a.own()[name]
	return (a.replaces && has) || slices.ContainsFunc(a.Ops, func(op message.ConfigOp) bool { return op.Name == name })
}

func (a authoredChange) lookUpTopics(c stage.Context,
	then func(stage.Context, *message.ShareTopicsLookedUp, message.Code)) {
	r, none := a.r, &message.ShareTopicsLookedUp{}
	switch id, leader, code := coordinatorPartition(r.Image, message.OffsetsTopic, a.Name); {
	case code != message.OK: // the cluster has no groups
		then(c, none, message.OK)
	case leader == message.NoNode:
		then(c, none, message.CoordinatorNotAvailable)
	default:
		askCoordinator(c, r, message.CoordinatorAt(leader, id), &message.LookUpShareTopics{Group: a.Name},
			commitTimeout(r), message.CoordinatorNotAvailable, then)
	}
}

// checkTopics refuses a change that needs the right to read topics which the client may not read.
func (a authoredChange) checkTopics(c stage.Context, topics []string) message.Problem {
	r, next := a.r, map[string]string{}
	if !a.replaces {
		maps.Copy(next, a.own())
	}
	for _, op := range a.Ops {
		next[op.Name] = stringOrEmpty(op.Value)
		if setting.Op(op.Op) == setting.Delete {
			delete(next, op.Name)
		}
	}
	at := slices.IndexFunc(setting.Authored, func(name string) bool {
		return a.changes(name) && r.conn.opts.policy.AuthorMustRead(r.Image, a.author, name, next)
	})
	for i := 0; at >= 0 && i < len(topics); i++ {
		if refused := r.checkTopic(c, kmsg.ACLOperationRead, topics[i]); refused != message.OK {
			text := "Changing " + setting.Authored[at] + " needs the right to read all topics of the group"
			if !r.hidesTopic(topics[i]) {
				text += ", including " + topics[i]
			}
			return message.Problem{Code: refused, Message: text + "."}
		}
	}
	return message.Problem{}
}

// readable returns the topics that the client may read. A new queue is configured before it has
// its topic, which has the group's name.
func (a authoredChange) readable(topics []string) []string {
	r := a.r
	if r.Image.Topic(a.Name) != nil && !slices.Contains(topics, a.Name) {
		topics = append([]string{a.Name}, topics...)
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(name string) bool {
		return !r.viewer().may(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, name)
	})
	return topics[:min(len(topics), authorTopicsMax)]
}

// addAuthors sets or removes the authors of each changed setting. A restore sends a setting with
// its earlier authors. They stay beside the client, so that a restore grants nothing.
func (a authoredChange) addAuthors() message.Problem {
	earlier := map[string]string{}
	a.Ops = slices.DeleteFunc(a.Ops, func(op message.ConfigOp) bool {
		if setting.IsAuthor(op.Name) {
			earlier[strings.TrimPrefix(op.Name, setting.AuthorPrefix)] = stringOrEmpty(op.Value)
		}
		return setting.IsAuthor(op.Name)
	})
	for _, name := range setting.Authored {
		at := slices.IndexFunc(a.Ops, func(op message.ConfigOp) bool { return op.Name == name })
		if at < 0 {
			continue
		}
		if len(earlier[name]) > authorsBytesMax {
			return message.Problem{Code: message.InvalidConfig, Message: setting.AuthorPrefix + name + " is too long."}
		}
		authors := access.DecodeAuthors(earlier[name])
		if !a.isTrusted() {
			authors = append(authors, a.author)
		}
		op := message.ConfigOp{Name: setting.AuthorPrefix + name, Op: int8(setting.Delete)}
		if len(authors) > 0 && setting.Op(a.Ops[at].Op) != setting.Delete {
			op = message.ConfigOp{Name: op.Name, Value: new(access.EncodeAuthors(authors))}
		}
		if p := a.checkGroupsFit(op); p.Code != message.OK {
			return p
		}
		a.Ops = append(a.Ops, op)
	}
	return message.Problem{}
}

// checkGroupsFit refuses authors whose groups cannot be stored. None may be left out, since a later
// deny can be for any of them.
func (a authoredChange) checkGroupsFit(op message.ConfigOp) message.Problem {
	if op.Value == nil || len(a.author.Groups) == 0 || len(*op.Value) <= authorsBytesMax {
		return message.Problem{}
	}
	return message.Problem{Code: message.InvalidConfig, Message: fmt.Sprintf("The groups of your token are stored "+
		"with %s, and exceed %d bytes: use a login with fewer.", op.Name, authorsBytesMax)}
}
