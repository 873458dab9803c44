package image

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// Change is what some records changed, so that readers need not compare whole images.
type Change struct {
	// Topics were created, or have a new partition record or config; each once, in the order of the
	// records.
	Topics []message.TopicID
	// Removed are the purged topics as they were.
	Removed []*Topic
	// Brokers is set if a node was registered, fenced, unfenced, drained or removed.
	Brokers bool
	// Configs is set if a config of one broker, or of all, changed, or a budget filled or emptied.
	Configs bool
	// Groups is set if a config of a group changed.
	Groups bool
}

// Draft is an image under construction. It shares everything that it has not changed with the image
// from which it began, which stays as it was.
type Draft struct {
	image  Image
	change Change
	// touched are the topics in change.Topics. A topic that was copied in this draft may be changed
	// in place until Done; nil stands for one that was not copied.
	touched map[message.TopicID]*Topic
	copied  struct {
		topics, brokers, configs, features, removed, acls, credentials, quotas, tokens, mirrors bool
		blocks, blockTerms, people, streams, copies, queues, aclsByPrincipal, topicDenies       bool
	}
}

// Draft begins a new image.
func (i *Image) Draft() *Draft {
	return &Draft{image: *i, touched: map[message.TopicID]*Topic{}}
}

// Apply returns the image after the records, which stand at index in the metadata log. It fails
// only on records that no controller would have decided on this image.
func (i *Image) Apply(index int64, records ...message.MetadataRecord) (*Image, Change, error) {
	d := i.Draft()
	if err := d.Apply(index, records...); err != nil {
		return nil, Change{}, err
	}
	next, change := d.Done()
	return next, change, nil
}

// Done returns the finished image and what changed in it. The draft must not be used afterwards.
func (d *Draft) Done() (*Image, Change) {
	next := d.image
	return &next, d.change
}

// Image returns the draft as it is, to be read until the next Apply.
func (d *Draft) Image() *Image { return &d.image }

// Apply applies one entry of the metadata log.
func (d *Draft) Apply(index int64, records ...message.MetadataRecord) error {
	for n, r := range records {
		if err := d.apply(r); err != nil {
			return fmt.Errorf("image: record %d (%T) of the metadata entry at %d: %w", n, r, index, err)
		}
	}
	d.image.Index = index
	return nil
}

func (d *Draft) apply(r message.MetadataRecord) error {
	switch r := r.(type) {
	case *message.ClusterRecord:
		d.image.Cluster = r.ID
	case *message.TopicRecord, *message.PartitionRecord, *message.TierRecord, *message.FormerTierRecord,
		*message.RestoreRecord, *message.TopicRemoved, *message.TopicNameRecord, *message.IDNameRecord,
		*message.ShortLivedRecord, *message.AwaitsReplicasRecord:
		return d.applyToTopic(r)
	case *message.BrokerRecord, *message.FenceRecord, *message.DirectoryRecord, *message.DrainRecord,
		*message.BrokerRemoved, *message.ProbationRecord:
		return d.applyToBroker(r)
	case *message.MirrorRecord, *message.FormerMirrorRecord, *message.MirrorCutRecord,
		*message.MirroredTopicRecord, *message.MirroredPartitionRecord:
		return d.applyToMirror(r)
	case *message.DeletionClockRecord:
		d.image.deletionClock = r.Millis
	case *message.ConfigRecord:
		d.setConfig(r)
	case *message.FeatureRecord:
		d.setFeature(r)
	case *message.ProducerIDsRecord:
		d.image.nextProducerID = r.Next
	case *message.NodeIDsRecord:
		d.image.nextNodeID = r.Next
	case *message.ACLRecord:
		d.setACL(r)
	case *message.SCRAMRecord:
		d.setCredential(r)
	case *message.QuotaRecord:
		d.setQuota(r)
	case *message.DelegationTokenRecord:
		d.setDelegationToken(r)
	case *message.BlockRecord:
		d.setBlock(r)
	case *message.PersonRecord:
		d.setPerson(r)
	default:
		return fmt.Errorf("unknown type of record")
	}
	return nil
}

func (d *Draft) applyToTopic(r message.MetadataRecord) error {
	switch r := r.(type) {
	case *message.TopicRecord:
		return d.makeTopic(r)
	case *message.PartitionRecord:
		return d.setPartition(r)
	case *message.TierRecord:
		return d.setTier(r)
	case *message.FormerTierRecord:
		return d.setFormerTier(r)
	case *message.RestoreRecord:
		return d.setRestore(r)
	case *message.TopicRemoved:
		d.removeTopic(r.ID)
	case *message.TopicNameRecord:
		return d.renameTopic(r)
	case *message.IDNameRecord:
		return d.setIDName(r)
	case *message.ShortLivedRecord:
		return d.setShortLived(r)
	case *message.AwaitsReplicasRecord:
		return d.setAwaitsReplicas(r)
	}
	return nil
}

func (d *Draft) applyToBroker(r message.MetadataRecord) error {
	switch r := r.(type) {
	case *message.BrokerRecord:
		d.registerBroker(r)
	case *message.FenceRecord:
		return d.fence(r)
	case *message.DirectoryRecord:
		return d.alterBroker(r.Node, r.Epoch, func(b *Broker) { b.Directory = r.Directory })
	case *message.DrainRecord:
		return d.drain(r)
	case *message.BrokerRemoved:
		d.unshareBrokers()
		d.image.brokers.Delete(numberKey(int64(r.Node)))
		d.listProbations()
	case *message.ProbationRecord:
		return d.setProbation(r)
	}
	return nil
}

func (d *Draft) applyToMirror(r message.MetadataRecord) error {
	switch r := r.(type) {
	case *message.MirrorRecord:
		d.setMirror(r)
	case *message.FormerMirrorRecord:
		d.setFormerMirror(r)
	case *message.MirrorCutRecord:
		return d.setMirrorCut(r)
	case *message.MirroredTopicRecord:
		return d.setMirroredTopic(r)
	case *message.MirroredPartitionRecord:
		return d.setMirroredPartition(r)
	}
	return nil
}

func (d *Draft) makeTopic(r *message.TopicRecord) error {
	if other := d.image.Topic(r.Name); other != nil {
		return fmt.Errorf("the topic %q is there already, with the id %s", r.Name, other.ID)
	}
	if other := d.image.StoredTopic(r.ID); other != nil {
		return fmt.Errorf("the id %s is taken by the topic %q", r.ID, other.Name)
	}
	d.listTopic(&Topic{Name: r.Name, ID: r.ID, Internal: r.Internal})
	return nil
}

// topic returns a topic that may be changed in place.
func (d *Draft) topic(id message.TopicID) (*Topic, error) {
	if t := d.touched[id]; t != nil {
		return t, nil
	}
	t := d.image.StoredTopic(id)
	if t == nil {
		return nil, fmt.Errorf("there is no topic with the id %s", id)
	}
	next := *t
	next.Partitions = slices.Clone(t.Partitions)
	d.putTopic(&next)
	return &next, nil
}

func (d *Draft) putTopic(t *Topic) {
	d.unshareTopics()
	if t.IsDeleted() {
		d.image.deleted.Set(deletedKey(t), t)
	} else {
		d.image.topics.Set(t.Name, t)
	}
	for _, former := range t.Deletions {
		d.image.formerNames.Set(t.Alias(former.Name), t)
	}
	d.image.topicsByID.Set(string(t.ID[:]), t)
	if t.HasOtherID() {
		d.image.otherIDs.Set(string(t.otherID[:]), t)
	}
	d.markTopicChanged(t.ID, t)
}

// markTopicChanged adds a topic to the change. own is the draft's copy of it; nil if there is none
// yet.
func (d *Draft) markTopicChanged(id message.TopicID, own *Topic) {
	before, known := d.touched[id]
	if !known {
		d.change.Topics = append(d.change.Topics, id)
	}
	if own == nil {
		own = before
	}
	d.touched[id] = own
}

func (d *Draft) setPartition(r *message.PartitionRecord) error {
	t, err := d.topic(r.Partition.Topic)
	if err != nil {
		return err
	}
	at := int(r.Partition.Index)
	if at < 0 || at > len(t.Partitions) {
		return fmt.Errorf("the topic %q has %d partitions, %d cannot be the next", t.Name, len(t.Partitions), at)
	}
	if at == len(t.Partitions) {
		t.Partitions = append(t.Partitions, Partition{})
		d.countPartitions(t, 1)
	}
	t.Partitions[at] = Partition{
		Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.PartitionEpoch,
		Replicas: r.Replicas, ISR: r.ISR, ELR: r.ELR, LastKnownELR: r.LastKnownELR, Adding: r.Adding, Removing: r.Removing,
		Unclean: r.Unclean, Emptied: r.Emptied, Placement: r.Placement, Tier: t.Partitions[at].Tier, Mirror: t.Partitions[at].Mirror,
		FormerTier: t.Partitions[at].FormerTier,
	}
	return nil
}

// partition returns a partition that may be changed in place.
func (d *Draft) partition(id message.PartitionID) (*Partition, error) {
	t, err := d.topic(id.Topic)
	if err != nil {
		return nil, err
	}
	p := t.Partition(id.Index)
	if p == nil {
		return nil, fmt.Errorf("the topic %q has no partition %d", t.Name, id.Index)
	}
	return p, nil
}

func (d *Draft) setTier(r *message.TierRecord) error {
	p, err := d.partition(r.Partition)
	if err == nil {
		p.Tier = new(r.Tier)
	}
	return err
}

func (d *Draft) setFormerTier(r *message.FormerTierRecord) error {
	p, err := d.partition(r.Partition)
	if err == nil {
		p.FormerTier = new(r.FormerTier)
	}
	return err
}

func (d *Draft) setRestore(r *message.RestoreRecord) error {
	t, err := d.topic(r.Topic)
	if err != nil {
		return err
	}
	t.RestoredFrom = r.Source
	t.Restoring = r.Restoring
	return nil
}

// removedMax is how many deleted topics are remembered: more than a node misses during an absence.
const removedMax = 10_000

// removeTopic deletes a topic and remembers its id. In a snapshot the record stands for a topic
// that was deleted earlier.
func (d *Draft) removeTopic(id message.TopicID) {
	d.addRemovedTopic(id)
	t := d.image.StoredTopic(id)
	if t == nil {
		return
	}
	d.unlistTopic(t)
	if _, known := d.touched[id]; known {
		delete(d.touched, id)
		d.change.Topics = slices.DeleteFunc(d.change.Topics, func(other message.TopicID) bool { return other == id })
	}
	d.change.Removed = append(d.change.Removed, t)
}

func (d *Draft) addRemovedTopic(id message.TopicID) {
	unshare(&d.image.removed, &d.copied.removed)
	d.image.removals++
	d.image.removed.Set(numberKey(d.image.removals), id)
	d.image.removed.Delete(numberKey(d.image.removals - removedMax))
}

func (d *Draft) setConfig(r *message.ConfigRecord) {
	before, _ := d.image.configs.Get(configKey(r.Kind, r.Name))
	d.setOverrides(r.Kind, r.Name, before.With(r.Key, r.Value))
	if r.Kind == message.ResourceQueue {
		unshare(&d.image.queues.pairs, &d.copied.queues)
		d.image.queues.set(r.Key, r.Name, r.Value != nil)
	}
	switch t := d.image.Topic(r.Name); {
	case r.Kind == message.ResourceBroker, r.Kind == message.ResourceBudget && r.Key == message.BudgetFullAt:
		d.change.Configs = true
	case r.Kind == message.ResourceGroup:
		d.change.Groups = true
	case r.Kind == message.ResourceTopic && t != nil:
		d.markTopicChanged(t.ID, nil)
	}
}

// setOverrides replaces all overrides of a resource.
func (d *Draft) setOverrides(kind message.ResourceKind, name string, o Overrides) {
	unshare(&d.image.configs, &d.copied.configs)
	key := configKey(kind, name)
	if kind == message.ResourceTopic {
		before, _ := d.image.configs.Get(key)
		d.indexStream(name, before, o)
	}
	if len(o) == 0 {
		d.image.configs.Delete(key)
	} else {
		d.image.configs.Set(key, o)
	}
}

// registerBroker registers a node and, for a new incarnation, raises the epochs of its partitions.
//
// A new incarnation may have lost the unsynced tail of its logs. Partitions that it leads continue
// in a new leader epoch. Those that it replicates get a new partition epoch, which voids in-sync
// sets that leaders propose on the assumption that the node still has its records (as in KIP-903).
// This one rule takes the place of a record for each partition, so a node with 10,000 of them
// starts as fast as one with ten.
func (d *Draft) registerBroker(r *message.BrokerRecord) {
	d.unshareBrokers()
	before := d.image.Broker(r.Node)
	key := numberKey(int64(r.Node))
	next := &Broker{ID: r.Node, Epoch: r.Epoch, Incarnation: r.Incarnation, Rack: r.Rack,
		Fenced: r.Fenced, Endpoints: r.Endpoints, Release: message.ReleaseOf(r.Endpoints)}
	if before != nil {
		next.Probation = before.Probation
	}
	d.image.brokers.Set(key, next)
	if before == nil || before.Incarnation != r.Incarnation {
		d.alterReplicated(r.Node, func(p *Partition) { p.raiseEpochs(r.Node) })
	}
}

// alterReplicated changes every partition with a replica on a node.
func (d *Draft) alterReplicated(n message.NodeID, alter func(*Partition)) {
	var kept []message.TopicID
	for t := range d.image.StoredTopics() {
		if slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.IsReplica(n) }) {
			kept = append(kept, t.ID)
		}
	}
	for _, id := range kept {
		t, err := d.topic(id)
		if err != nil {
			panic("image: " + err.Error() + ", though it was there a moment ago")
		}
		for i := range t.Partitions {
			if t.Partitions[i].IsReplica(n) {
				alter(&t.Partitions[i])
			}
		}
	}
}

func (p *Partition) raiseEpochs(n message.NodeID) {
	if p.IsLeader(n) {
		p.LeaderEpoch++
	}
	p.PartitionEpoch++
}

func (d *Draft) fence(r *message.FenceRecord) error {
	return d.alterBroker(r.Node, r.Epoch, func(b *Broker) { b.Fenced = r.Fenced })
}

func (d *Draft) drain(r *message.DrainRecord) error {
	return d.alterBroker(r.Node, r.Epoch, func(b *Broker) { b.Draining = r.Draining })
}

func (d *Draft) alterBroker(n message.NodeID, epoch int64, alter func(b *Broker)) error {
	b := d.image.Broker(n)
	if b == nil || b.Epoch != epoch {
		return fmt.Errorf("node %d is not registered with the epoch %d", n, epoch)
	}
	d.unshareBrokers()
	next := *b
	alter(&next)
	d.image.brokers.Set(numberKey(int64(n)), &next)
	return nil
}

func (d *Draft) setFeature(r *message.FeatureRecord) {
	unshare(&d.image.features, &d.copied.features)
	if r.Gone {
		d.image.features.Delete(r.Name)
		return
	}
	d.image.features.Set(r.Name, r.Level)
}

func (d *Draft) unshareTopics() {
	if d.copied.topics {
		return
	}
	d.copied.topics = true
	d.image.topics = d.image.topics.Copy()
	d.image.topicsByID = d.image.topicsByID.Copy()
	d.image.otherIDs = d.image.otherIDs.Copy()
	d.image.deleted = d.image.deleted.Copy()
	d.image.formerNames = d.image.formerNames.Copy()
	d.image.collisionNames = d.image.collisionNames.Copy()
}

func (d *Draft) unshareBrokers() {
	d.change.Brokers = true
	unshare(&d.image.brokers, &d.copied.brokers)
}

// unshare copies a map before its first change in a draft. The copy costs nothing until nodes of
// the tree change.
func unshare[V any](m *sorted.Map[V], copied *bool) {
	if !*copied {
		*m, *copied = m.Copy(), true
	}
}

func (d *Draft) setAwaitsReplicas(r *message.AwaitsReplicasRecord) error {
	t, err := d.topic(r.ID)
	if err == nil {
		t.AwaitsReplicas = r.IsSet
	}
	return err
}
