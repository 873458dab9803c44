package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// The seeds with a schema registry are firstSchemaSeed and every schemaSeedStride-th after it. So
// they can be run alone.
const firstSchemaSeed, schemaSeedStride = 16, 18

// drawSchemas adds clients of the schema registry, and aims some faults at the leader of _schemas.
func (s *Scenario) drawSchemas(r *rand.Rand) {
	if s.Seed%schemaSeedStride != firstSchemaSeed {
		return
	}
	s.Schemas = &Topic{}
	if r.IntN(8) > 0 { // other clients cost more time than they find here
		s.Clients = s.Clients[:1]
		s.Clients[0].PaceMillis *= 4
	}
	losesDisks := s.hasFault(Wipe, Replace, Rollback, MajorityRollback, LoseLogs)
	if losesDisks || r.IntN(4) > 0 {
		s.drawSchemasTopic(r, losesDisks)
	}
	used := r.Perm(s.nodes())[:max(1, s.nodes()-r.IntN(2))]
	for i := range pickInt(r, 2, 3, 5) {
		s.Clients = append(s.Clients, workload.Spec{Name: fmt.Sprint("registrant-", i), Kind: workload.Registrant, Lanes: used,
			Group: pick(r, "", "", fmt.Sprintf(":.own%d:", i)), PaceMillis: 1 + s.Millis/pickInt(r, 15, 40, 100), PatienceMillis: pickInt(r, 300, 1000, 5000)})
	}
	if r.IntN(2) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "schema-copier", Kind: workload.SchemaCopier,
			PaceMillis: 1 + s.Millis/pickInt(r, 20, 100), PatienceMillis: pickInt(r, 300, 1000)})
	}
	for i := range s.Faults {
		if f := &s.Faults[i]; s.nodes() > 1 && f.On == nil && f.Peer == 0 && r.IntN(2) == 0 {
			f.Who = LeaderOfSchemas
		}
	}
	// A real node compares the times of a record and a catalog by a clock that does not jump.
	if s.Seed/schemaSeedStride%4 == 3 && !losesDisks && !s.hasFault(Clock) {
		s.Clients = append(s.Clients, workload.Spec{Name: "validated-producer", Kind: workload.ValidatedProducer, Lanes: used,
			PaceMillis: 1 + s.Millis/pickInt(r, 20, 100), PatienceMillis: pickInt(r, 1000, 5000)})
	}
}

// drawSchemasTopic draws a topic that exists before the registry uses it.
func (s *Scenario) drawSchemasTopic(r *rand.Rand, losesDisks bool) {
	t := s.Schemas
	t.Configs = map[string]string{}
	t.compact(r)
	t.Configs["cleanup.policy"] = "compact" // the controller refuses any other
	t.Configs["segment.ms"] = pick(r, "100", "1000", "86400000")
	t.Replicas = min(s.nodes(), pickInt(r, 1, 2, 3, 3))
	if losesDisks {
		t.Replicas = min(s.nodes(), replicasMax)
		t.Configs["min.insync.replicas"] = "2"
	} else if r.IntN(8) == 0 {
		t.Configs["unclean.leader.election.enable"] = "true"
	}
	if s.Founders > 0 {
		t.Replicas = min(t.Replicas, s.Founders)
	}
	if s.Broker["log.cleaner.backoff.ms"] == "" {
		s.Broker["log.cleaner.backoff.ms"] = "50"
	}
}

// setUpSchemas creates _schemas, unless that is left to the registry, and the topic that validates
// records if a client needs it.
func (t *trial) setUpSchemas() bool {
	validates := slices.ContainsFunc(t.scenario.Clients, func(c workload.Spec) bool { return c.Kind == workload.ValidatedProducer })
	replicas := min(cmp.Or(t.scenario.Founders, t.scenario.nodes()), replicasMax)
	if validates && !t.createTopic(message.NewTopic{Name: workload.ValidatedTopic, Partitions: 1, ReplicationFactor: int16(replicas),
		Configs: []message.ConfigEntry{{Name: "schema.value.validation", Value: new("payload")}}}) {
		return false
	}
	of := t.scenario.Schemas
	if of == nil || of.Replicas == 0 {
		return true
	}
	topic := message.NewTopic{Name: message.SchemasTopic, Partitions: 1, ReplicationFactor: int16(of.Replicas)}
	for _, name := range slices.Sorted(maps.Keys(of.Configs)) {
		topic.Configs = append(topic.Configs, message.ConfigEntry{Name: name, Value: new(of.Configs[name])})
	}
	return t.createTopic(topic)
}

// createTopic creates a topic that no check of logs knows, and waits for it.
func (t *trial) createTopic(topic message.NewTopic) bool {
	asking := false
	return t.runUntil(startBound, func() bool {
		exists := t.hosts[0].Image().Topic(topic.Name) != nil
		if !exists && !asking {
			asking = true
			t.AskActor(message.ControllerAt(1), &message.CreateTopics{Topics: []message.NewTopic{topic}}, time.Second, func(any) { asking = false })
		}
		return exists
	})
}

// mayLoseSchemas reports whether _schemas may lose acknowledged records.
func (s *Scenario) mayLoseSchemas() bool {
	return s.Schemas != nil && (s.Schemas.Configs["unclean.leader.election.enable"] == "true" || s.hasFault(MajorityRollback))
}

// AskActor is part of workload.World.
func (t *trial) AskActor(to message.Address, request any, timeout time.Duration, then func(answer any)) {
	answered := false
	once := func(answer any) {
		if !answered {
			answered = true
			then(answer)
		}
	}
	h := t.hosts[to.Node-1]
	if !h.Up() {
		t.After(time.Millisecond, func() { once(nil) })
		return
	}
	t.After(timeout, func() { once(nil) })
	h.Stage.Ask(to, request, timeout, once)
}

// Catalog is part of workload.World.
func (t *trial) Catalog(node message.NodeID) (view *catalogview.View, isCurrent, isRecent bool) {
	h := t.hosts[node-1]
	if h.Up() {
		view = catalogview.Of(h.Stage, node)
	}
	if view == nil {
		return nil, false, false
	}
	if isLocal, isCurrent := view.CompareWithLog(h.Stage, node); isLocal {
		return view, isCurrent, isCurrent
	}
	// A real node measures the age with a clock that does not jump.
	return view, false, h.Stage.Now().Sub(view.Confirmed) <= catalogview.RecentAge && !t.scenario.hasFault(Clock, Drift)
}

// SchemasLeader is part of workload.World.
func (t *trial) SchemasLeader(node message.NodeID) message.Address {
	topic := t.hosts[node-1].Image().Topic(message.SchemasTopic)
	if topic == nil || topic.Partitions[0].Leader == message.NoNode {
		return message.Address{}
	}
	return message.PartitionAt(topic.Partitions[0].Leader, topic.PartitionID(0))
}

// schemasLeader returns the leader of _schemas in the newest image; 1 if there is none.
func (o *clusterChecker) schemasLeader() message.NodeID {
	if topic := o.newestImage.Topic(message.SchemasTopic); topic != nil && topic.Partitions[0].Leader > 0 {
		return topic.Partitions[0].Leader
	}
	return 1
}

// auditSchemas reads the catalog of every node. Changes without a response may still arrive, so it
// reads until all are at one offset.
func (t *trial) auditSchemas() {
	if t.scenario.Schemas == nil || t.ended() {
		return
	}
	began, asking, last := t.Now(), 0, any(nil)
	views := make([]*catalogview.View, len(t.hosts))
	differs := func(v *catalogview.View) bool {
		return v == nil || v.Offset != views[0].Offset || v.LeaderEpoch != views[0].LeaderEpoch
	}
	if !t.runUntil(auditBound, func() bool {
		if asking > 0 || !slices.ContainsFunc(views, differs) {
			return asking == 0
		}
		for i, h := range t.hosts {
			asking++
			t.AskActor(message.RegistryAt(h.ID), &message.SyncSchemas{Patience: time.Second}, auditBound, func(answer any) {
				asking--
				views[i] = nil
				if synced, ok := answer.(*message.SchemasSynced); ok && synced.Code == message.OK {
					views[i], _, _ = t.Catalog(h.ID)
				} else {
					last = answer
				}
			})
		}
		return false
	}) {
		t.fail(check.EveryoneIsServed, "Not every node has read the schemas within %v: %+v.", auditBound, last)
		return
	}
	var all []*catalog.Catalog
	for i, v := range views {
		t.history.CheckCatalog(fmt.Sprint("In the audit, node ", i+1), v.Catalog, began)
		all = append(all, v.Catalog)
	}
	t.history.CompareCatalogs(all)
}
