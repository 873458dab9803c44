package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	// A node that is slow delays a block by quickSearch at most, if another one knows the name.
	quickSearch = 500 * time.Millisecond
	// nodePatience is how long a node has to answer, or to apply a change.
	nodePatience = 5 * time.Second
	nodePoll     = 20 * time.Millisecond
)

// BlockOptions are the arguments of BlockUser.
type BlockOptions struct {
	Name, Reason string
	// InAdvance accepts a name that matches nobody.
	InAdvance bool
}

// BlockResult is what a change of a block has reached.
type BlockResult struct {
	Name    string    `json:"name"`
	Reached []Reached `json:"reached,omitempty"`
	// Unconfirmed are the nodes that have not reported the change.
	Unconfirmed []int32  `json:"unconfirmed_nodes,omitempty"`
	Warnings    []string `json:"warnings,omitempty"`
}

// Reached is one principal that a block covers.
type Reached struct {
	Principal string `json:"principal"`
	Name      string `json:"name,omitempty"`
	// KnownBy lists where the cluster stores the principal, such as "password" or "ACL".
	KnownBy []string `json:"known_by,omitempty"`
	// Logins has the listeners at which it has logged in since the nodes started, each with the
	// number of connections that were open.
	Logins    map[string]int `json:"logins,omitempty"`
	LastLogin time.Time      `json:"last_login,omitzero"`
}

// ReachedHead is the head of the table that BlockResult.Rows fills.
const ReachedHead = "PRINCIPAL NAME KNOWN-BY LOGINS CONNECTIONS"

// Rows calls row for each principal.
func (r BlockResult) Rows(row func(...any)) {
	for _, who := range r.Reached {
		connections := 0
		for _, n := range who.Logins {
			connections += n
		}
		row(who.Principal, cmp.Or(who.Name, "-"), joined(who.KnownBy), joined(slices.Sorted(maps.Keys(who.Logins))),
			connections)
	}
}

func joined(all []string) string { return cmp.Or(strings.Join(all, ", "), "-") }

// Err returns an error if a node has not confirmed the change.
func (r BlockResult) Err() error {
	if len(r.Unconfirmed) == 0 {
		return nil
	}
	return fmt.Errorf("the change is stored, but the nodes %v have not confirmed it: they apply it when they reach "+
		"the controller, so run 'troupe doctor'", r.Unconfirmed)
}

// BlockUser blocks everybody who has a name, and waits until the nodes have applied that.
func BlockUser(ctx context.Context, client *kgo.Client, o BlockOptions) (r BlockResult, err error) {
	r.Name = o.Name
	s, err := newBlockSearch(ctx, client, o.Name)
	if err != nil {
		return r, err
	}
	s.ask(ctx, quickSearch, nil)
	if !s.isKnown() {
		s.ask(ctx, nodePatience, nil)
	}
	if !s.isKnown() && !o.InAdvance {
		return r, s.errUnknown()
	}
	set := protocol.Block{Name: o.Name, Reason: o.Reason, Principals: s.otherPrincipals()}
	if _, err := blocks.Ask(ctx, client, protocol.BlockQuery{Set: &set}); err != nil {
		return r, err
	}
	r.Unconfirmed = s.ask(ctx, nodePatience, func(reply protocol.BlockReply) bool { return len(reply.Blocks) > 0 })
	r.Reached = s.reached()
	r.Warnings = s.warnings()
	return r, nil
}

// UnblockUser lifts the block with a name, and waits until the nodes have applied that.
func UnblockUser(ctx context.Context, client *kgo.Client, name string) (r BlockResult, err error) {
	r.Name = name
	s, err := newBlockSearch(ctx, client, name)
	if err != nil {
		return r, err
	}
	all, err := ListBlocks(ctx, client)
	if err != nil {
		return r, err
	}
	others := overlapping(all, name)
	if len(others) > 0 && !slices.ContainsFunc(all, func(b protocol.Block) bool { return b.Name == name }) {
		return r, fmt.Errorf("the block has another name: run 'troupe user unblock %s'", text.Quote(others[0]))
	}
	if _, err := blocks.Ask(ctx, client, protocol.BlockQuery{Lift: name}); err != nil {
		return r, err
	}
	r.Unconfirmed = s.ask(ctx, nodePatience, func(reply protocol.BlockReply) bool { return len(reply.Blocks) == 0 })
	for _, other := range others {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the block %s covers the same user, and stays", text.Quote(other)))
	}
	return r, nil
}

// overlapping returns the names of the other blocks that cover somebody whom a name covers.
func overlapping(all []protocol.Block, name string) (names []string) {
	own := message.Block{Name: name}
	if i := slices.IndexFunc(all, func(b protocol.Block) bool { return b.Name == name }); i >= 0 {
		own.Principals = all[i].Principals
	}
	isOwn := func(term string) bool { return slices.Contains(own.Terms(), term) }
	for _, b := range all {
		other := message.Block{Name: b.Name, Principals: b.Principals}
		if b.Name != name && slices.ContainsFunc(other.Terms(), isOwn) {
			names = append(names, b.Name)
		}
	}
	return names
}

// Blocks are ordered by name.
type Blocks []protocol.Block

// BlocksHead is the head of the table that Blocks.Rows fills.
const BlocksHead = "NAME ALSO SINCE BY REASON"

// Rows calls row for each block.
func (all Blocks) Rows(row func(...any)) {
	for _, b := range all {
		row(b.Name, joined(b.Principals), b.At.Format(time.RFC3339), b.By, cmp.Or(b.Reason, "-"))
	}
}

// ListBlocks returns all blocks.
func ListBlocks(ctx context.Context, client *kgo.Client) (Blocks, error) {
	reply, err := blocks.Ask(ctx, anynode.Of(client), protocol.BlockQuery{List: true})
	return append(Blocks{}, reply.Blocks...), err
}

// blockedAnswers returns the answers for a target whose user is blocked, and else none. It ignores
// errors, since other brokers than Troupe may not know the request.
func blockedAnswers(ctx context.Context, client *kgo.Client, t Target) (answers []Answer) {
	if isBlocked, _ := blocks.Check(ctx, anynode.Of(client), protocol.Visitor{Principal: t.Principal}); !isBlocked {
		return nil
	}
	reason := access.Decision{Reason: access.Blocked}.String()
	for _, op := range t.Operations {
		answers = append(answers, Answer{Operation: access.Word(op), Reason: reason})
	}
	return answers
}

// readableNameNote warns if a target's user is the readable name of other principals. It is empty
// if the client cannot find that out.
func readableNameNote(ctx context.Context, client *kgo.Client, t Target) string {
	name, isUser := strings.CutPrefix(t.Principal, message.UserPrefix)
	if !isUser {
		return ""
	}
	reply, _ := blocks.Ask(ctx, anynode.Of(client), protocol.BlockQuery{Find: name})
	s := blockSearch{name: name, replies: map[int32]protocol.BlockReply{0: reply}}
	others := s.otherPrincipals()
	if len(others) == 0 || len(reply.Blocks) > 0 {
		return ""
	}
	return fmt.Sprintf("%s is the readable name of %s, to whom the ACLs of %s do not apply: "+
		"test that ID, or end all access with 'troupe user block'.", name, joined(others), t.Principal)
}

// blockSearch collects what each node knows about a name.
type blockSearch struct {
	client *kgo.Client
	name   string
	nodes  []int32

	// mu guards the fields below while ask runs.
	mu sync.Mutex
	// replies has each node's first reply, which counts the connections before they end.
	replies map[int32]protocol.BlockReply
	// err is the last failure of a node.
	err error
}

func newBlockSearch(ctx context.Context, client *kgo.Client, name string) (*blockSearch, error) {
	if name == "" {
		return nil, errors.New("the name is empty")
	}
	about, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return nil, err
	}
	s := &blockSearch{client: client, name: name, replies: map[int32]protocol.BlockReply{}}
	for _, b := range about.Brokers {
		s.nodes = append(s.nodes, b.NodeID)
	}
	return s, nil
}

// ask asks all nodes at once, each until its reply satisfies isDone, which may be nil. It returns
// the nodes that have not got that far.
func (s *blockSearch) ask(ctx context.Context, patience time.Duration,
	isDone func(protocol.BlockReply) bool) (late []int32) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var all sync.WaitGroup
	for _, node := range s.nodes {
		all.Go(func() {
			reply, err := s.askNode(ctx, node)
			for isDone != nil && (err != nil || !isDone(reply)) && ctx.Err() == nil {
				time.Sleep(nodePoll)
				reply, err = s.askNode(ctx, node)
			}
			if err != nil || (isDone != nil && !isDone(reply)) {
				s.mu.Lock()
				defer s.mu.Unlock()
				late = append(late, node)
			}
		})
	}
	all.Wait()
	slices.Sort(late)
	return late
}

func (s *blockSearch) askNode(ctx context.Context, node int32) (protocol.BlockReply, error) {
	reply, err := blocks.Ask(ctx, s.client.Broker(int(node)), protocol.BlockQuery{Find: s.name})
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, hasReplied := s.replies[node]; err != nil {
		s.err = fmt.Errorf("node %d: %w", node, err)
	} else if !hasReplied {
		s.replies[node] = reply
	}
	return reply, err
}

func (s *blockSearch) matches() (all []protocol.BlockMatch) {
	for _, node := range slices.Sorted(maps.Keys(s.replies)) {
		all = append(all, s.replies[node].Matches...)
	}
	return all
}

func (s *blockSearch) isKnown() bool {
	for _, reply := range s.replies {
		if len(reply.Matches)+len(reply.Blocks) > 0 {
			return true
		}
	}
	return false
}

func (s *blockSearch) errUnknown() error {
	if len(s.replies) == 0 && s.err != nil {
		return s.err
	}
	who := "the cluster knows"
	if len(s.replies) < len(s.nodes) {
		who = fmt.Sprintf("the %d of %d nodes that answer know", len(s.replies), len(s.nodes))
	}
	return fmt.Errorf("%s nobody named %s, so nobody was blocked: check the name in the audit log or with "+
		"'troupe user list', or add --in-advance", who, text.Quote(s.name))
}

// otherPrincipals returns the principals that have the name as a readable one.
func (s *blockSearch) otherPrincipals() (all []string) {
	for _, m := range s.matches() {
		isTyped := m.Principal == s.name || m.Principal == message.UserPrefix+s.name
		if !isTyped && !m.IsVisitor && strings.HasPrefix(m.Principal, message.UserPrefix) {
			all = append(all, m.Principal)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (s *blockSearch) reached() (all []Reached) {
	for _, m := range s.matches() {
		i := slices.IndexFunc(all, func(r Reached) bool { return r.Principal == m.Principal })
		if i < 0 {
			i = len(all)
			all = append(all, Reached{Principal: m.Principal, Logins: map[string]int{}})
		}
		r := &all[i]
		r.Name = cmp.Or(r.Name, m.Name)
		if m.Source != "" && !slices.Contains(r.KnownBy, m.Source) {
			r.KnownBy = append(r.KnownBy, m.Source)
		}
		if m.Listener != "" {
			r.Logins[m.Listener] += m.Connections
		}
		if m.LastLogin.After(r.LastLogin) {
			r.LastLogin = m.LastLogin
		}
	}
	slices.SortFunc(all, func(a, b Reached) int { return cmp.Compare(a.Principal, b.Principal) })
	return all
}

func (s *blockSearch) warnings() (all []string) {
	var open []string
	for _, reply := range s.replies {
		open = append(open, reply.OpenListeners...)
	}
	slices.Sort(open)
	if len(open) > 0 {
		all = append(all, fmt.Sprintf("anybody can do everything without a login at the listener %s, also lift the "+
			"block: require a login there, or set authorizer.class.name", joined(slices.Compact(open))))
	}
	return all
}
