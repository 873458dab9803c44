package workload

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// guest is a client that must log in and has the rights of its user, which change meanwhile. It
// tries everything and does one thing at a time. Any node refuses what the guest may not do before
// it looks for the partition, so the guest needs no leader.
type guest struct {
	connection
	spec   Spec
	topics []*check.Topic
	build  builder
	// logins has the number of the connection to each node on which it is logged in.
	logins map[*connection]int
	// sessions are its fetch sessions.
	sessions map[*connection]fetchSession
	healing  bool
	// served are the operations that were allowed since the faults are over.
	served map[kmsg.ACLOperation]bool
}

// fetchSession is a fetch session on one connection.
type fetchSession struct {
	connNumber int
	id, epoch  int32
	topic      *check.Topic
}

func newGuest(w World, h *check.History, s Spec, topics []*check.Topic) *guest {
	g := &guest{connection: newConnection(w, h, s.Name), spec: s, topics: topics, build: builder{chance: w.Rand("keys/" + s.Name)},
		logins: map[*connection]int{}, sessions: map[*connection]fetchSession{}, served: map[kmsg.ACLOperation]bool{}}
	g.secured = true
	return g
}

// Start is part of Client.
func (g *guest) Start() { g.scheduleNext() }

func (g *guest) scheduleNext() { g.later(g.pace(g.spec.PaceMillis), g.tryNext) }

func (g *guest) patience() time.Duration {
	return time.Duration(g.spec.PatienceMillis) * time.Millisecond
}

func (g *guest) tryNext() {
	to := g.anyNode()
	switch loggedIn := g.logins[to] == to.connNumber && to.conn != nil; {
	case !loggedIn && !g.healing && g.oneIn(4):
		g.tryWithoutLogin(to)
	case !loggedIn:
		g.logIn(to)
	case g.oneIn(30):
		to.disconnect(errShut)
		g.scheduleNext()
	default:
		topic := g.topics[g.chance.IntN(len(g.topics))]
		[]func(*connection, *check.Topic){g.produce, g.fetch, g.describe}[g.chance.IntN(3)](to, topic)
	}
}

// tryWithoutLogin sends a request that needs a login.
func (g *guest) tryWithoutLogin(to *connection) {
	if to.conn != nil {
		to.disconnect(errShut)
	}
	req := []kmsg.Request{metadataRequest(), g.fetchRequest(g.topics[0]), kmsg.NewPtrCreateACLsRequest()}[g.chance.IntN(3)]
	to.call(req, g.patience(), func(r kmsg.Response, err error) {
		if err == nil {
			g.history.Fail(check.LoginComesFirst, "%s got a response to %s.", g.name, kmsg.NameForKey(req.Key()))
		}
		g.scheduleNext()
	})
}

// logIn logs in with one of the passwords that the user has or had, or a wrong one. Once the faults
// are over it leaves out those that the user had.
func (g *guest) logIn(to *connection) {
	if to.conn != nil {
		to.disconnect(errShut)
	}
	index, incarnation := g.metadataOf(to)
	known := g.history.Access.Passwords(g.name)
	if g.healing {
		known = slices.DeleteFunc(known, func(p *check.Password) bool { return !p.Possible(index) })
	}
	password := "wrong"
	if len(known) > 0 && !g.oneIn(8) {
		password = known[len(known)-1].Text
		if g.oneIn(3) {
			password = known[g.chance.IntN(len(known))].Text
		}
	}
	nonce := binary.BigEndian.AppendUint64(nil, g.chance.Uint64())
	session, first, err := scram.Auth{User: g.name, Pass: password, Nonce: nonce}.AsSha256Mechanism().Authenticate(context.Background(), "")
	if err != nil {
		panic("workload: " + err.Error())
	}
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version = 1
	hello.Mechanism = "SCRAM-SHA-256"
	to.call(hello, g.patience(), func(_ kmsg.Response, err error) {
		if err != nil {
			g.scheduleNext()
			return
		}
		g.sendToken(to, session, first, func() {
			if _, now := g.metadataOf(to); now == incarnation && !g.history.Access.MayLogIn(g.name, password, index) {
				g.history.Fail(check.LoginNeedsThePassword, "%s has logged in with %q.", g.name, password)
			}
			g.logins[to] = to.connNumber
		})
	})
}

// sendToken continues a login until it succeeds or fails.
func (g *guest) sendToken(to *connection, session sasl.Session, token []byte, succeeded func()) {
	req := kmsg.NewPtrSASLAuthenticateRequest()
	req.Version = 2
	req.SASLAuthBytes = token
	to.call(req, g.patience(), func(r kmsg.Response, err error) {
		if err != nil || r.(*kmsg.SASLAuthenticateResponse).ErrorCode != 0 {
			g.scheduleNext()
			return
		}
		done, next, err := session.Challenge(r.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes)
		switch {
		case err != nil:
			g.history.Fail(check.AnswersParse, "%s cannot log in: %v.", g.name, err)
		case done:
			succeeded()
			g.scheduleNext()
		default:
			g.sendToken(to, session, next, succeeded)
		}
	})
}

func (g *guest) metadataOf(to *connection) (index int64, incarnation uint64) {
	return g.world.Metadata(max(to.node, firstNode))
}

// request sends a request that needs a right on a topic. result returns the code for the topic; ok
// is false if there is none.
func (g *guest) request(to *connection, req kmsg.Request, op kmsg.ACLOperation, topic string, result func(kmsg.Response) (code message.Code, ok bool)) {
	index, incarnation := g.metadataOf(to)
	to.call(req, g.patience(), func(r kmsg.Response, err error) {
		defer g.scheduleNext()
		if err != nil {
			return
		}
		code, ok := result(r)
		_, now := g.metadataOf(to)
		if !ok || now != incarnation || incarnation == 0 {
			return
		}
		may, must := g.history.Access.Decide("User:"+g.name, op, topic, index)
		refused := code == message.TopicAuthorizationFailed
		switch {
		case !refused && !may:
			g.history.Fail(check.AccessNeedsARule, "%s could %s %s, with code %d from node %d.", g.name, op, topic, code, max(to.node, firstNode))
		case refused && must:
			g.history.Fail(check.RulesAreObeyed, "%s could not %s %s at node %d.", g.name, op, topic, max(to.node, firstNode))
		}
		g.served[op] = g.served[op] || g.healing && !refused
	})
}

func (g *guest) produce(to *connection, t *check.Topic) {
	p := t.Partitions[g.chance.IntN(len(t.Partitions))]
	s := g.build.build(g.history, check.Batch{Client: g.name, Partition: p, Count: 1, Time: g.world.Millis(), Producer: -1, Epoch: -1, Sequence: -1}, 20, 0)
	req := batchProduce(t, p.Index, s.bytes, g.spec.PatienceMillis)
	g.request(to, req, kmsg.ACLOperationWrite, t.Name, func(r kmsg.Response) (message.Code, bool) {
		code, base := produceResult(r.(*kmsg.ProduceResponse), p.Index)
		if code == message.OK {
			g.history.Acked(s.Batch, base)
		}
		return code, true
	})
}

func (g *guest) fetchRequest(t *check.Topic) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxWaitMillis = int32(g.chance.IntN(100))
	req.MinBytes = 1
	req.MaxBytes = 1 << 10
	topic, part := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	topic.Topic = t.Name
	part.PartitionMaxBytes = 1 << 10
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	return req
}

// fetch reads the beginning of a partition. A fetch session goes on without naming its partitions.
func (g *guest) fetch(to *connection, t *check.Topic) {
	req := g.fetchRequest(t)
	s := g.sessions[to]
	if s.connNumber == to.connNumber && s.id != 0 && !g.oneIn(5) {
		req.SessionID = s.id
		req.SessionEpoch = s.epoch
		req.Topics = nil
		t = s.topic
	} else {
		req.SessionEpoch = 0
	}
	g.request(to, req, kmsg.ACLOperationRead, t.Name, func(r kmsg.Response) (message.Code, bool) {
		a := r.(*kmsg.FetchResponse)
		g.sessions[to] = fetchSession{connNumber: to.connNumber, id: a.SessionID, epoch: req.SessionEpoch + 1, topic: t}
		if a.ErrorCode != 0 {
			g.sessions[to] = fetchSession{}
		}
		for _, topic := range a.Topics {
			for _, p := range topic.Partitions {
				if topic.Topic == t.Name {
					return message.Code(p.ErrorCode), true
				}
			}
		}
		return 0, false
	})
}

func (g *guest) describe(to *connection, t *check.Topic) {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 9
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = &t.Name
	req.Topics = append(req.Topics, topic)
	g.request(to, req, kmsg.ACLOperationDescribe, t.Name, func(r kmsg.Response) (message.Code, bool) {
		for _, topic := range r.(*kmsg.MetadataResponse).Topics {
			return message.Code(topic.ErrorCode), true
		}
		return 0, false
	})
}

// Heal is part of Client.
func (g *guest) Heal() { g.healing = true }

// Waiting is part of Client.
func (g *guest) Waiting() string {
	for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe} {
		if !g.served[op] {
			return g.name + " may not " + op.String()
		}
	}
	return ""
}
