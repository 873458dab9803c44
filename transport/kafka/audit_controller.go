package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// The changes that the controller makes, as the audit log has them.

// auditControllerRequest adds a change for each item of a request to the controller, in the order
// of the results in its answer.
func auditControllerRequest(r *Request, ask any) {
	switch m := ask.(type) {
	case *message.CreateTopics:
		auditEach(m.Topics, m.ValidateOnly, r.auditNewTopic)
	case *message.BeginRestore:
		auditEach(m.Topics, m.ValidateOnly, func(t message.RestoredTopic) {
			r.auditTopic(kmsg.ACLOperationCreate, t.Name, "begin to restore the topic from "+t.Source)
		})
	case *message.FinishRestore:
		auditEach(m.Topics, false, func(t message.RestoredTopic) { r.auditCluster("open the restored topic %s", t.Name) })
	case *message.SetMirror:
		auditMirror(r, m)
	case *message.AlterMirrorTopics:
		auditMirrorTopics(r, m)
	case *message.DeleteTopics:
		auditEach(m.Topics, false, func(ref message.TopicRef) { auditTopicDeletion(r, ref, m.Purge) })
	case *message.UndeleteTopic:
		if !m.ValidateOnly {
			r.auditTopic(kmsg.ACLOperationCreate, m.Name, "undelete the topic "+m.ID.String())
		}
	case *message.CreatePartitions:
		auditEach(m.Topics, m.ValidateOnly, func(t message.NewPartitions) {
			r.auditTopic(kmsg.ACLOperationAlter, t.Name, fmt.Sprintf("raise the partitions to %d", t.Count))
		})
	case *message.AlterConfigs:
		auditEach(m.Resources, m.ValidateOnly, func(a message.AlterResource) { auditSettings(r, a, m.Replace) })
	case *message.CreateACLs:
		auditEach(m.ACLs, false, func(a message.ACL) { r.auditCluster("add the rule %s", access.Text(&a)) })
	case *message.DeleteACLs:
		auditEach(m.Filters, false, r.auditACLFilter)
	case *message.AlterSCRAMCredentials:
		auditCredentials(r, m)
	case *message.MarkUsersDeleted:
		r.auditCluster("end the initial passwords of %d deleted users", len(m.Names))
	case *message.AlterBlock:
		auditBlock(r, m)
	case *message.AlterDelegationToken:
		auditToken(r, m)
	case *message.AlterClientQuotas:
		auditEach(m.Entries, m.ValidateOnly, r.auditQuota)
	case *message.ElectLeaders:
		r.auditCluster("elect leaders, unclean=%t", m.Unclean)
	case *message.ReassignPartitions:
		auditEach(m.Partitions, false, func(a message.Reassignment) { auditReassignment(r, a, m.Placement) })
	case *message.UpdateFeatures:
		auditEach(m.Updates, m.ValidateOnly, func(u message.FeatureUpdate) { r.auditCluster("set the feature %s to %d", u.Name, u.Level) })
	case *message.UnregisterBroker:
		r.auditCluster("remove the node %d", m.Node)
	}
}

func auditEach[T any](items []T, validateOnly bool, audit func(T)) {
	for i := 0; i < len(items) && !validateOnly; i++ {
		audit(items[i])
	}
}

// auditControllerAnswer writes the changes that an answer confirms.
func auditControllerAnswer(r *Request, answer any) {
	if len(r.changes) == 0 {
		return
	}
	result := func(i int, p message.Problem) {
		if i < len(r.changes) {
			*r.changes[i].code = int16(p.Code)
		}
	}
	answered := true
	switch m := answer.(type) {
	case *message.Results:
		for i, p := range m.Problems {
			result(i, p)
		}
	case *message.TopicsCreated:
		for i, t := range m.Results {
			result(i, t.Problem)
		}
	case *message.TopicsDeleted:
		for i, t := range m.Results {
			result(i, t.Problem)
		}
	case *message.TopicUndeleted:
		result(0, m.Problem)
	case *message.ACLsDeleted:
		for i, d := range m.Results {
			result(i, auditDeletedACLs(r, d))
		}
	case *message.LeadersElected:
		auditElections(r, m.Results)
	default:
		answered = false
	}
	r.logChanges(answered)
}

func (r *Request) auditCluster(format string, values ...any) {
	r.auditChange(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource, fmt.Sprintf(format, values...), new(int16))
}

func (r *Request) auditTopic(op kmsg.ACLOperation, name, text string) {
	r.auditChange(op, kmsg.ACLResourceTypeTopic, name, text, new(int16))
}

func (r *Request) auditNewTopic(t message.NewTopic) {
	text := fmt.Sprintf("create the topic with %d partitions", r.newPartitionCount(&t))
	if t.ReplicationFactor > 0 {
		text += fmt.Sprintf(" of %d replicas", t.ReplicationFactor)
	}
	if len(t.Configs) > 0 {
		text += ": " + settingsText(settingsOf(&t))
	}
	r.auditTopic(kmsg.ACLOperationCreate, t.Name, text)
}

func auditTopicDeletion(r *Request, ref message.TopicRef, purge message.Purge) {
	text := "delete the topic"
	if purge != message.NoPurge {
		text = "purge the topic"
	}
	if t := r.Image.TopicByPublicID(ref.ID); t != nil && ref.Name == "" {
		ref.Name = t.Name
	}
	r.auditTopic(kmsg.ACLOperationDelete, cmp.Or(ref.Name, ref.ID.String()), text)
}

func auditSettings(r *Request, a message.AlterResource, replace bool) {
	isAuthor := func(op message.ConfigOp) bool { return setting.IsAuthor(op.Name) }
	text := settingsText(slices.DeleteFunc(slices.Clone(a.Ops), isAuthor))
	if replace {
		text = "replace all settings: " + text
	}
	kind, name := kmsg.ACLResourceTypeCluster, message.ClusterResource
	switch a.Kind {
	case message.ResourceTopic:
		kind, name = kmsg.ACLResourceTypeTopic, a.Name
	case message.ResourceGroup:
		kind, name = kmsg.ACLResourceTypeGroup, a.Name
	case message.ResourceBudget:
		text = fmt.Sprintf("budget %s: %s", a.Name, text)
	default:
		text = fmt.Sprintf("%s %s: %s", access.Word(kmsg.ConfigResourceType(a.Kind)), cmp.Or(a.Name, "default"), text)
	}
	r.auditChange(kmsg.ACLOperationAlterConfigs, kind, name, text, new(int16))
}

// settingsText returns changes of settings without their secrets: "set a=1, delete b".
func settingsText(ops []message.ConfigOp) string {
	all := make([]string, len(ops))
	for i, op := range ops {
		all[i] = access.Word(kmsg.IncrementalAlterConfigOp(op.Op)) + " " + op.Name
		if op.Value != nil && setting.Op(op.Op) != setting.Delete {
			all[i] += "=" + setting.Shown(op.Name, *op.Value)
		}
	}
	return strings.Join(all, ", ")
}

func (r *Request) auditACLFilter(f message.ACLFilter) {
	orAny := func(text *string) string { return cmp.Or(stringOrEmpty(text), "any") }
	r.auditCluster("remove the rules that match %s", access.Text(&message.ACL{ResourceType: f.ResourceType, Pattern: f.Pattern,
		Name: orAny(f.Name), Principal: orAny(f.Principal), Host: orAny(f.Host), Operation: f.Operation, Permission: f.Permission}))
}

// auditDeletedACLs adds a change for each rule that a filter has removed. It returns the result of
// the filter, which is no change of its own once its rules are known.
func auditDeletedACLs(r *Request, d message.DeletedACLs) message.Problem {
	for i := range d.ACLs {
		r.auditCluster("remove the rule %s", access.Text(&d.ACLs[i]))
	}
	return message.Problem{Code: cmp.Or(d.Code, message.ResourceNotFound)}
}

func auditCredentials(r *Request, m *message.AlterSCRAMCredentials) {
	names := map[message.SCRAMMechanism]string{message.SCRAMSHA256: "SCRAM-SHA-256", message.SCRAMSHA512: "SCRAM-SHA-512"}
	for _, u := range m.Deletions {
		r.auditCluster("delete the %s password of User:%s", names[u.Mechanism], u.User)
	}
	for _, u := range m.Upsertions {
		r.auditCluster("set the %s password of User:%s", names[u.Mechanism], u.User)
	}
}

func auditToken(r *Request, m *message.AlterDelegationToken) {
	text := fmt.Sprintf("the delegation token %s until %s", m.Token.ID, time.UnixMilli(m.Token.Expires).UTC().Format(time.RFC3339))
	switch {
	case m.Remove:
		text = "end the delegation token " + m.Token.ID
	case m.Create:
		text = "create " + text
	default:
		text = "keep " + text
	}
	r.auditChange(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, m.Token.Owner, text, new(int16))
}

func (r *Request) auditQuota(e message.AlterQuotaEntry) {
	var of, ops []string
	for _, part := range e.Entity {
		of = append(of, part.Type+"="+cmp.Or(stringOrEmpty(part.Name), "<default>"))
	}
	for _, op := range e.Ops {
		if op.Remove {
			ops = append(ops, "delete "+op.Key)
		} else {
			ops = append(ops, fmt.Sprintf("set %s=%s", op.Key, strconv.FormatFloat(op.Value, 'f', -1, 64)))
		}
	}
	text := "quota of " + strings.Join(of, " ") + ": " + strings.Join(ops, ", ")
	r.auditChange(kmsg.ACLOperationAlterConfigs, kmsg.ACLResourceTypeCluster, message.ClusterResource, text, new(int16))
}

// auditElections replaces the request for elections by those that were held.
func auditElections(r *Request, results []message.LeaderElected) {
	asked := r.changes[0].text
	r.changes = nil
	for _, e := range results {
		r.auditCluster("%s: partition %d of %s", asked, e.Index, e.Topic)
		*r.changes[len(r.changes)-1].code = int16(e.Code)
	}
}

func auditReassignment(r *Request, m message.Reassignment, change message.PlacementChange) {
	if change == message.ReleasePlacement {
		r.auditCluster("release the placement of partition %d of %s", m.Index, m.Topic)
		return
	}
	if m.Replicas == nil {
		r.auditCluster("cancel the move of partition %d of %s", m.Index, m.Topic)
		return
	}
	r.auditCluster("move partition %d of %s to the nodes %v", m.Index, m.Topic, m.Replicas)
}
