package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// rulesMax is how many ACLs a request changes.
const rulesMax = 1000

// writer sends the requests of changes.
type writer struct {
	Cluster
	// validates makes it send only requests that change nothing.
	validates bool
	warn      func(at manifest.Place, format string, values ...any)
	// status gets the progress of a long change. It may be nil.
	status func(line string)
}

// report takes the result of a change, and returns whether to send further requests.
type report func(c *plan.Change, err error) bool

// send handles the changes of one phase. Its error concerns none of them in particular.
func (w writer) send(ctx context.Context, changes []*plan.Change, done report) error {
	one := w.change
	switch first := changes[0]; {
	case first.Phase == plan.CreateTopics:
		return sendBatches(ctx, changes, w.createTopics, done)
	case first.Phase == plan.AlterTopics, first.Phase == plan.AlterGroups, first.Phase == plan.ClearGroups:
		return sendBatches(ctx, changes, w.alterSettings, done)
	case first.Phase == plan.AddPartitions:
		return sendBatches(ctx, changes, w.addPartitions, done)
	case first.Phase == plan.AddReplicas, first.Phase == plan.RemoveReplicas:
		return w.changeReplicas(ctx, changes, done)
	case first.Phase == plan.PutConnectors:
		one = w.putConnector
	case first.Phase == plan.CreateQueues:
		one = w.createQueue
	case first.Phase == plan.DeleteQueues:
		one = w.deleteQueue
	case first.Kind == plan.Budget:
		one = w.changeBudget
	case first.Kind == plan.Quota:
		one = w.setQuota
	case w.validates && (first.Kind == plan.ACL || first.Kind == plan.User):
		return w.validateAccess(ctx, changes, done)
	case w.validates: // the remaining requests have no such form
		return nil
	case first.Phase == plan.DeleteTopics:
		return sendBatches(ctx, changes, w.deleteTopics, done)
	case first.Kind == plan.ACL:
		return w.changeRules(ctx, changes, done)
	}
	for _, c := range changes {
		if !done(c, repeat(ctx, 0, func() error { return one(ctx, c) })) {
			break
		}
	}
	return ctx.Err()
}

// change makes one that cannot be validated.
func (w writer) change(ctx context.Context, c *plan.Change) error {
	registry := transfer.Editor{Client: w.Registry}
	switch step := c.Step.(type) {
	case plan.NewPassword:
		user := security.User{Name: c.Name, Mechanisms: step.Has}
		_, err := security.SetPassword(ctx, w.Kafka, user, step.Value, step.Mechanisms...)
		return err
	case plan.OldMechanisms:
		return w.deletePasswords(ctx, c.Name, step)
	case plan.NewConfig:
		return registry.Configure(ctx, c.Name, step.Fields, step.Replaces)
	case plan.NewMode:
		return registry.SetMode(ctx, c.Name, string(step))
	case plan.NewVersion:
		number, err := registry.Register(ctx, c.Name, step.Version)
		if err == nil && number != step.Number { // later references would name the wrong version
			return fmt.Errorf("the registry has it as version %d, and the plan expected %d", number, step.Number)
		}
		return err
	}
	switch c.Phase {
	case plan.DeleteConnectors:
		return outlastRebalance(ctx, func() error { return w.Workers.Delete(ctx, c.Name) })
	case plan.DeleteSubjects:
		return registry.SoftDelete(ctx, c.Name)
	case plan.DeleteUsers:
		return security.DeleteUser(ctx, w.Kafka, c.Name)
	}
	return errors.ErrUnsupported
}

// deletePasswords sends a request for each mechanism, since Kafka takes one change of a user.
func (w writer) deletePasswords(ctx context.Context, user string, mechanisms []string) error {
	codes := map[string]kadm.ScramMechanism{manifest.SCRAM256: kadm.ScramSha256, manifest.SCRAM512: kadm.ScramSha512}
	for _, m := range mechanisms {
		old := []kadm.DeleteSCRAM{{User: user, Mechanism: codes[m]}}
		altered, err := kadm.NewClient(w.Kafka).AlterUserSCRAMs(ctx, old, nil)
		if err := cmp.Or(err, altered[user].Err); err != nil && !errors.Is(err, kerr.ResourceNotFound) {
			return err
		}
	}
	return nil
}

// lacks reads a broker's bit field of rights, which is negative if it reports none.
func lacks(rights int32, operation kmsg.ACLOperation) bool {
	return rights >= 0 && rights&(1<<operation) == 0
}

func (w writer) checkAlter(ctx context.Context, resources string) error {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	r, err := q.RequestWith(ctx, anynode.Of(w.Kafka))
	if err == nil && r.ErrorCode == 0 && lacks(r.ClusterAuthorizedOperations, kmsg.ACLOperationAlter) {
		return errors.New("changing " + resources + " needs the right ALTER on the cluster")
	}
	return nil
}

func (w writer) changeRules(ctx context.Context, changes []*plan.Change, done report) error {
	for some := range slices.Chunk(changes, rulesMax) {
		var rules []security.Rule
		var filters []security.Filter
		for _, c := range some {
			rules = append(rules, c.Step.(security.Rule))
			filters = append(filters, security.Exactly(c.Step.(security.Rule)))
		}
		err := repeat(ctx, 0, func() error {
			if some[0].Action == plan.Create {
				return security.CreateRules(ctx, w.Kafka, rules)
			}
			_, err := security.RemoveRules(ctx, w.Kafka, filters...)
			return err
		})
		if err != nil {
			return err
		}
		for _, c := range some {
			done(c, nil)
		}
	}
	return nil
}

func (w writer) setQuota(ctx context.Context, c *plan.Change) error {
	step := c.Step.(plan.NewLimits)
	if w.validates {
		return security.ValidateQuota(ctx, w.Kafka, step.Entity, step.Limits, step.Remove)
	}
	return security.AlterQuota(ctx, w.Kafka, step.Entity, step.Limits, step.Remove)
}

func (w writer) createQueue(ctx context.Context, c *plan.Change) error {
	step := c.Step.(plan.NewQueue)
	if len(step.First) > 0 {
		all, err := w.alterSettings(ctx, []*plan.Change{{Kind: plan.Group, Name: c.Name, Step: step.First}})
		if err := cmp.Or(err, all[c.Name]); err != nil {
			return err
		}
	}
	made, err := admin.NewClient(w.Kafka).CreateQueue(ctx, c.Name, admin.CreateQueueOptions{DryRun: w.validates,
		Partitions: step.Topic.Partitions, Replicas: step.Topic.Replicas,
		Settings: step.Settings, TopicSettings: step.Topic.Settings})
	for i := 0; err == nil && w.validates && i < len(made.Warnings); i++ {
		w.warn(c.Place, "%s: %s", c, made.Warnings[i])
	}
	return err
}

func (w writer) deleteQueue(ctx context.Context, c *plan.Change) error {
	if !w.validates {
		deleted, err := kadm.NewClient(w.Kafka).DeleteGroup(ctx, c.Name)
		if err := cmp.Or(err, deleted.Err); !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		return nil
	}
	q := &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{c.Name}, IncludeAuthorizedOperations: true}
	described, err := q.RequestWith(ctx, w.Kafka)
	for i := 0; err == nil && i < len(described.Groups); i++ {
		switch g := described.Groups[i]; {
		case g.ErrorCode != 0:
			return refusal(g.ErrorCode, g.ErrorMessage, "DESCRIBE")
		case len(g.Members) > 0:
			return errors.New("it cannot be pruned while it has workers: stop them first")
		case lacks(g.AuthorizedOperations, kmsg.ACLOperationDelete):
			return errors.New("the user lacks the right DELETE on its group")
		}
	}
	return err
}
