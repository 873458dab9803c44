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

	"github.com/twmb/franz-go/pkg/kerr"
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
	Unconfirmed []int32 `json:"unconfirmed_nodes,omitempty"`
	// Fenced are the nodes that were not asked, since they are down or cut off from the controller.
	Fenced   []int32  `json:"fenced_nodes,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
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
	set, warnings, err := s.setBlock(ctx, o.Reason)
	if err != nil {
		return r, err
	}
	r.Unconfirmed = s.ask(ctx, nodePatience, func(reply protocol.BlockReply) bool { return hasBlock(reply, set) })
	r.Reached = s.reached()
	r.Warnings = slices.Concat(warnings, s.warnings(), s.uncoveredPasswords(ctx, r.Reached))
	r.noteFenced(s.fenced)
	return r, nil
}

// setBlock stores the block with all principals that were found. If the cluster refuses that, it
// leaves out those that only a console has reported: a false report must not prevent a block.
func (s *blockSearch) setBlock(ctx context.Context, reason string) (set protocol.Block, warnings []string, err error) {
	set = protocol.Block{Name: s.name, Reason: reason, Principals: s.otherPrincipals(true)}
	_, err = blocks.Ask(ctx, s.client, protocol.BlockQuery{Set: &set})
	proven := s.otherPrincipals(false)
	if _, isRefusal := errors.AsType[*kerr.Error](err); !isRefusal || len(proven) == len(set.Principals) {
		return set, nil, err
	}
	left := slices.DeleteFunc(set.Principals, func(principal string) bool { return slices.Contains(proven, principal) })
	warnings = []string{fmt.Sprintf("%s has this name at a console, but is not blocked: %v", joined(left), err)}
	set.Principals = proven
	_, err = blocks.Ask(ctx, s.client, protocol.BlockQuery{Set: &set})
	return set, warnings, err
}

// uncoveredPasswords warns of the users with a password that have the readable name of somebody who
// was reached. They are not blocked too, since people can often choose that name.
func (s *blockSearch) uncoveredPasswords(ctx context.Context, reached []Reached) (warnings []string) {
	for _, who := range reached {
		if who.Name == "" || strings.EqualFold(who.Name, s.name) {
			continue
		}
		reply, _ := blocks.Ask(ctx, anynode.Of(s.client), protocol.BlockQuery{Find: who.Name})
		for _, m := range reply.Matches {
			isReached := slices.ContainsFunc(reached, func(r Reached) bool { return r.Principal == m.Principal })
			if user := ShortPrincipal(m.Principal); m.Source == "password" && !isReached && len(reply.Blocks) == 0 {
				warnings = append(warnings, fmt.Sprintf("the user %s has a password, and is not blocked: "+
					"if that is the same person, run 'troupe user block %s'", user, text.Quote(user)))
			}
		}
	}
	return warnings
}

// hasBlock reports whether a node has a block with all its principals. It may have had that block
// with fewer before.
func hasBlock(reply protocol.BlockReply, b protocol.Block) bool {
	isMissing := func(principal string) bool {
		return !slices.Contains(reply.Blocks[0].Principals, principal)
	}
	return len(reply.Blocks) > 0 && !slices.ContainsFunc(b.Principals, isMissing)
}

func (r *BlockResult) noteFenced(nodes []int32) {
	r.Fenced = nodes
	if len(nodes) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the nodes %v are down or cut off, and apply the change only "+
			"when they reach the controller: run 'troupe doctor'", nodes))
	}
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
	r.noteFenced(s.fenced)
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

// NameWarning returns a sentence if rules for a principal may miss the user whom they are meant
// for. It is empty if the client cannot find that out.
func NameWarning(ctx context.Context, client *kgo.Client, principal string) string {
	name, isUser := strings.CutPrefix(principal, message.UserPrefix)
	if !isUser || name == "" || name == "*" {
		return ""
	}
	reply, _ := blocks.Ask(ctx, anynode.Of(client), protocol.BlockQuery{Find: name})
	hasLoggedIn := func(m protocol.BlockMatch) bool { return m.Principal == principal && m.Listener != "" }
	isReversed := strings.HasPrefix(name, "C=") && strings.Contains(name, ",CN=")
	if isReversed && !slices.ContainsFunc(reply.Matches, hasLoggedIn) {
		return "The principals of most certificates begin with CN and end with C. Check the order with " +
			"'openssl x509 -noout -subject -nameopt RFC2253'."
	}
	s := blockSearch{name: name, replies: map[int32]protocol.BlockReply{0: reply}}
	others := s.otherPrincipals(true)
	if len(others) == 0 || len(reply.Blocks) > 0 {
		return ""
	}
	return fmt.Sprintf("%s is the readable name of %s, to whom the ACLs and quotas of %s do not apply: "+
		"use that ID, or end all access with 'troupe user block'.", name, joined(others), principal)
}

// blockSearch collects what each node knows about a name.
type blockSearch struct {
	client *kgo.Client
	name   string
	// nodes are asked, and fenced are not.
	nodes, fenced []int32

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
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	about, err := q.RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return nil, err
	}
	s := &blockSearch{client: client, name: name, replies: map[int32]protocol.BlockReply{}}
	for _, b := range about.Brokers {
		if b.IsFenced {
			s.fenced = append(s.fenced, b.NodeID)
		} else {
			s.nodes = append(s.nodes, b.NodeID)
		}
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

// otherPrincipals returns the principals that have the name as a readable one, or in another case.
func (s *blockSearch) otherPrincipals(withVisitors bool) (all []string) {
	for _, m := range s.matches() {
		isTyped := m.Principal == s.name || m.Principal == message.UserPrefix+s.name
		if !isTyped && (withVisitors || !m.IsVisitor) && strings.HasPrefix(m.Principal, message.UserPrefix) {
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
