package message

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// An entry of the metadata log is, in msgpack: the format's version, the number of records as an
// array's length, and the records. A record is its tag and then its fields, in the order of the
// struct. Those of a record with a method fields are one string of bytes.

// metadataFormat is the version that this program writes, and the only one that it reads: an older
// program must not guess at a newer format.
const metadataFormat = 1

// EncodeMetadata encodes one entry.
func EncodeMetadata(records []MetadataRecord) []byte {
	var b bytes.Buffer
	e := metadataEncoder{msgpack.NewEncoder(&b)}
	e.int(metadataFormat)
	e.array(len(records))
	for _, r := range records {
		e.int(int64(r.metadataRecord()))
		e.record(r)
	}
	return b.Bytes()
}

// DecodeMetadata decodes one entry. Another format, an unknown record and leftover bytes are
// errors.
func DecodeMetadata(b []byte) ([]MetadataRecord, error) {
	r := bytes.NewReader(b)
	d := &metadataDecoder{Decoder: msgpack.NewDecoder(r), unread: r, lists: map[[1 + sharedListMax]NodeID][]NodeID{}}
	if format := d.int(math.MaxInt64); d.err == nil && format != metadataFormat {
		return nil, fmt.Errorf("metadata: the entry has format %d and this program reads only format %d: start the newer program that wrote it", format, metadataFormat)
	}
	var records []MetadataRecord
	n := d.array()
	for i := 0; i < n && d.err == nil; i++ {
		records = append(records, d.record())
	}
	if d.err == nil && r.Len() > 0 {
		d.err = fmt.Errorf("%d bytes are left over", r.Len())
	}
	if d.err != nil {
		return nil, fmt.Errorf("metadata: the entry cannot be read: %w", d.err)
	}
	return records, nil
}

// metadataEncoder encodes into memory, which cannot fail.
type metadataEncoder struct{ *msgpack.Encoder }

func (e metadataEncoder) must(err error) {
	if err != nil {
		panic(fmt.Sprintf("metadata: encoding into memory failed: %v", err))
	}
}

func (e metadataEncoder) array(n int)     { e.must(e.EncodeArrayLen(n)) }
func (e metadataEncoder) int(n int64)     { e.must(e.EncodeInt(n)) }
func (e metadataEncoder) bool(v bool)     { e.must(e.EncodeBool(v)) }
func (e metadataEncoder) string(s string) { e.must(e.EncodeString(s)) }
func (e metadataEncoder) id(id TopicID)   { e.must(e.EncodeBytes(id[:])) }
func (e metadataEncoder) node(n NodeID)   { e.int(int64(n)) }
func (e metadataEncoder) nullableString(s *string) {
	if s == nil {
		e.must(e.EncodeNil())
		return
	}
	e.string(*s)
}

func (e metadataEncoder) nodes(list []NodeID) {
	e.array(len(list))
	for _, n := range list {
		e.node(n)
	}
}

func (e metadataEncoder) record(r MetadataRecord) {
	switch r := r.(type) {
	case *ClusterRecord:
		e.string(r.ID)
	case *TopicRecord:
		e.string(r.Name)
		e.id(r.ID)
		e.bool(r.Internal)
	case *PartitionRecord:
		e.partition(r)
	case *TopicRemoved:
		e.id(r.ID)
	case *ConfigRecord:
		e.int(int64(r.Kind))
		e.string(r.Name)
		e.string(r.Key)
		e.nullableString(r.Value)
	case *BrokerRecord:
		e.broker(r)
	case *FenceRecord:
		e.node(r.Node)
		e.int(r.Epoch)
		e.bool(r.Fenced)
	case *DrainRecord:
		e.node(r.Node)
		e.int(r.Epoch)
		e.bool(r.Draining)
	case *DirectoryRecord:
		e.node(r.Node)
		e.int(r.Epoch)
		e.id(r.Directory)
	case *BrokerRemoved:
		e.node(r.Node)
	case *FeatureRecord:
		e.string(r.Name)
		e.int(int64(r.Level))
		e.bool(r.Gone)
	case *ProducerIDsRecord:
		e.int(r.Next)
	case *NodeIDsRecord:
		e.node(r.Next)
	case *ACLRecord:
		e.acl(&r.ACL)
		e.bool(r.Gone)
	case *SCRAMRecord:
		e.credential(r)
	case *QuotaRecord:
		e.quota(r)
	case *DelegationTokenRecord:
		e.token(r)
	case *TierRecord:
		e.tier(r)
	case *RestoreRecord:
		e.id(r.Topic)
		e.string(r.Source)
		e.bool(r.Restoring)
	case hasFields:
		c := new(codec)
		c.encode(nil, r)
		e.must(cmp.Or(c.err, e.EncodeBytes(c.out)))
	default:
		panic(fmt.Sprintf("metadata: no encoding for %T", r))
	}
}

func (e metadataEncoder) acl(a *ACL) {
	e.int(int64(a.ResourceType))
	e.int(int64(a.Pattern))
	e.string(a.Name)
	e.string(a.Principal)
	e.string(a.Host)
	e.int(int64(a.Operation))
	e.int(int64(a.Permission))
}

func (e metadataEncoder) credential(r *SCRAMRecord) {
	e.string(r.User)
	e.int(int64(r.Mechanism))
	e.int(int64(r.Iterations))
	e.string(r.Salt)
	e.string(r.StoredKey)
	e.string(r.ServerKey)
	e.bool(r.Gone)
}

func (e metadataEncoder) quota(r *QuotaRecord) {
	e.array(len(r.Entity))
	for _, p := range r.Entity {
		e.string(p.Type)
		e.nullableString(p.Name)
	}
	e.string(r.Key)
	e.must(e.EncodeFloat64(r.Value))
	e.bool(r.Remove)
}

func (e metadataEncoder) token(r *DelegationTokenRecord) {
	e.string(r.ID)
	e.string(r.Owner)
	e.string(r.Requester)
	e.array(len(r.Renewers))
	for _, p := range r.Renewers {
		e.string(p)
	}
	e.int(r.Issued)
	e.int(r.Expires)
	e.int(r.MaxExpires)
	e.bool(r.Gone)
}

func (e metadataEncoder) partition(r *PartitionRecord) {
	e.id(r.Partition.Topic)
	e.int(int64(r.Partition.Index))
	e.node(r.Leader)
	e.int(int64(r.LeaderEpoch))
	e.int(int64(r.PartitionEpoch))
	for _, list := range [][]NodeID{r.Replicas, r.ISR, r.ELR, r.LastKnownELR, r.Adding, r.Removing} {
		e.nodes(list)
	}
	if r.metadataRecord() != tagPartition {
		e.array(len(r.Unclean))
		for _, u := range r.Unclean {
			e.int(int64(u.LeaderEpoch))
			e.int(u.Millis)
			e.bool(u.Base.Known)
			e.int(int64(u.Base.Epoch))
			e.int(u.Base.End)
		}
	}
	if r.metadataRecord() >= tagEmptiedPartition {
		e.nodes(r.Emptied)
	}
	if r.metadataRecord() == tagPlacedPartition {
		e.int(int64(r.Placement))
	}
}

func (e metadataEncoder) tier(r *TierRecord) {
	t := &r.Tier
	e.id(r.Partition.Topic)
	for _, n := range []int64{int64(r.Partition.Index), t.Version, t.Start, t.End, int64(t.LastEpoch), t.Bytes, t.OldestMillis} {
		e.int(n)
	}
	e.string(t.Manifest.Object)
	e.int(t.Manifest.Position)
	e.int(t.Manifest.Length)
	e.int(int64(int32(t.Manifest.CRC)))
}

func (e metadataEncoder) broker(r *BrokerRecord) {
	e.node(r.Node)
	e.int(r.Epoch)
	e.id(r.Incarnation)
	e.string(r.Rack)
	e.bool(r.Fenced)
	e.array(len(r.Endpoints))
	for _, p := range r.Endpoints {
		e.string(p.Listener)
		e.string(p.Host)
		e.int(int64(p.Port))
		e.string(p.Protocol)
	}
}

// metadataDecoder decodes until the first error, which it keeps.
type metadataDecoder struct {
	*msgpack.Decoder
	unread *bytes.Reader
	err    error
	// lists are the short lists of nodes so far, by their length and elements. Equal ones share
	// their memory, since a large entry has few that differ.
	lists map[[1 + sharedListMax]NodeID][]NodeID
}

var (
	errLength = errors.New("a length is larger than the entry")
	errRange  = errors.New("a number is out of its range")
	errID     = errors.New("an id has not 16 bytes")
)

// readValue reads one value, unless there was an error.
func readValue[T any](d *metadataDecoder, read func() (T, error)) T {
	var v T
	if d.err == nil {
		v, d.err = read()
	}
	return v
}

// array reads a length. Every element takes at least a byte, so a length beyond what is left is
// invalid.
func (d *metadataDecoder) array() int {
	n := readValue(d, d.DecodeArrayLen)
	if d.err == nil && (n < 0 || n > d.unread.Len()) {
		d.err = errLength
		return 0
	}
	return n
}

// int reads a number from -1-limit to limit.
func (d *metadataDecoder) int(limit int64) int64 {
	n := readValue(d, d.DecodeInt64)
	if d.err == nil && (n > limit || n < -1-limit) {
		d.err = errRange
	}
	return n
}

// float reads a finite number.
func (d *metadataDecoder) float() float64 {
	f := readValue(d, d.DecodeFloat64)
	if d.err == nil && (math.IsNaN(f) || math.IsInf(f, 0)) {
		d.err = errRange
	}
	return f
}

func (d *metadataDecoder) bool() bool     { return readValue(d, d.DecodeBool) }
func (d *metadataDecoder) node() NodeID   { return NodeID(d.int(math.MaxInt32)) }
func (d *metadataDecoder) string() string { return readValue(d, d.DecodeString) }

func (d *metadataDecoder) id() (id TopicID) {
	b := readValue(d, d.DecodeBytes)
	if d.err == nil && len(b) != len(id) {
		d.err = errID
	}
	copy(id[:], b)
	return id
}

func (d *metadataDecoder) nullableString() *string {
	const null = 0xc0
	if code := readValue(d, d.PeekCode); d.err == nil && code == null {
		d.err = d.DecodeNil()
		return nil
	}
	s := d.string()
	return &s
}

// sharedListMax is the length up to which decoded lists of nodes are shared.
const sharedListMax = 3

func (d *metadataDecoder) nodes() []NodeID {
	n := d.array()
	if n == 0 {
		return nil
	}
	if n > sharedListMax {
		list := make([]NodeID, n)
		for i := range list {
			list[i] = d.node()
		}
		return list
	}
	key := [1 + sharedListMax]NodeID{NodeID(n)}
	for i := range n {
		key[1+i] = d.node()
	}
	list := d.lists[key]
	if list == nil {
		list = make([]NodeID, n) // an append to it copies it
		copy(list, key[1:])
		d.lists[key] = list
	}
	return list
}

func (d *metadataDecoder) record() MetadataRecord {
	switch tag := recordTag(d.int(math.MaxUint8)); tag {
	case tagCluster:
		return &ClusterRecord{ID: d.string()}
	case tagTopic:
		return &TopicRecord{Name: d.string(), ID: d.id(), Internal: d.bool()}
	case tagPartition:
		return d.partition()
	case tagUncleanPartition, tagEmptiedPartition, tagPlacedPartition:
		r := d.partition()
		r.Unclean = d.uncleanElections()
		if tag >= tagEmptiedPartition {
			r.Emptied = d.nodes()
		}
		if tag == tagPlacedPartition {
			r.Placement = Placement(d.int(int64(MovingForRepair)))
		}
		return r
	case tagTier:
		return d.tier()
	case tagRestore:
		return &RestoreRecord{Topic: d.id(), Source: d.string(), Restoring: d.bool()}
	case tagTopicRemoved:
		return &TopicRemoved{ID: d.id()}
	case tagConfig:
		return &ConfigRecord{Resource: Resource{Kind: ResourceKind(d.int(math.MaxInt8)), Name: d.string()}, Key: d.string(), Value: d.nullableString()}
	case tagBroker:
		return d.broker()
	case tagFence:
		return &FenceRecord{Node: d.node(), Epoch: d.int(math.MaxInt64), Fenced: d.bool()}
	case tagDrain:
		return &DrainRecord{Node: d.node(), Epoch: d.int(math.MaxInt64), Draining: d.bool()}
	case tagDirectory:
		return &DirectoryRecord{Node: d.node(), Epoch: d.int(math.MaxInt64), Directory: d.id()}
	case tagBrokerRemoved:
		return &BrokerRemoved{Node: d.node()}
	case tagFeature:
		return &FeatureRecord{Name: d.string(), Level: int16(d.int(math.MaxInt16)), Gone: d.bool()}
	case tagProducerIDs:
		return &ProducerIDsRecord{Next: d.int(math.MaxInt64)}
	case tagNodeIDs:
		return &NodeIDsRecord{Next: d.node()}
	case tagACL:
		return &ACLRecord{ACL: d.acl(), Gone: d.bool()}
	case tagSCRAM:
		return &SCRAMRecord{SCRAMCredential: SCRAMCredential{User: d.string(), Mechanism: SCRAMMechanism(d.int(math.MaxInt8)), Iterations: int32(d.int(math.MaxInt32)),
			Salt: d.string(), StoredKey: d.string(), ServerKey: d.string()}, Gone: d.bool()}
	case tagQuota:
		return &QuotaRecord{Entity: d.quotaEntity(), QuotaOp: QuotaOp{Key: d.string(), Value: d.float(), Remove: d.bool()}}
	case tagDelegationToken:
		return &DelegationTokenRecord{DelegationToken: DelegationToken{ID: d.string(), Owner: d.string(), Requester: d.string(), Renewers: d.strings(),
			Issued: d.int(math.MaxInt64), Expires: d.int(math.MaxInt64), MaxExpires: d.int(math.MaxInt64)}, Gone: d.bool()}
	default:
		return d.recordWithFields(tag)
	}
}

// newRecordWithFields makes an empty record for each tag whose record has a method fields.
var newRecordWithFields = map[recordTag]func() MetadataRecord{
	tagMirror:            func() MetadataRecord { return new(MirrorRecord) },
	tagMirrorCut:         func() MetadataRecord { return new(MirrorCutRecord) },
	tagMirroredTopic:     func() MetadataRecord { return new(MirroredTopicRecord) },
	tagMirroredPartition: func() MetadataRecord { return new(MirroredPartitionRecord) },
	tagFormerMirror:      func() MetadataRecord { return new(FormerMirrorRecord) },
	tagRejoinedPartition: newRejoinedPartition,
	tagTopicName:         func() MetadataRecord { return new(TopicNameRecord) },
	tagDeletionClock:     func() MetadataRecord { return new(DeletionClockRecord) },
	tagIDName:            func() MetadataRecord { return new(IDNameRecord) },
	tagShortLived:        func() MetadataRecord { return new(ShortLivedRecord) },
	tagAwaitsReplicas:    func() MetadataRecord { return new(AwaitsReplicasRecord) },
	tagFormerTier:        func() MetadataRecord { return new(FormerTierRecord) },
	tagBlock:             func() MetadataRecord { return new(BlockRecord) },
	tagPerson:            func() MetadataRecord { return new(PersonRecord) },
	tagProbation:         func() MetadataRecord { return new(ProbationRecord) },
	tagMirrorWithReports: func() MetadataRecord { return &MirrorRecord{Mirror: Mirror{Reports: []string{}}} },
	tagMirrorWithGroups:  func() MetadataRecord { return &MirrorRecord{Mirror: Mirror{CopiedGroups: []string{}}} },
}

func (d *metadataDecoder) recordWithFields(tag recordTag) MetadataRecord {
	create := newRecordWithFields[tag]
	if create == nil {
		d.err = cmp.Or(d.err, fmt.Errorf("unknown kind of record %d: start the newer program that other nodes run", tag))
		return nil
	}
	r, c := create(), new(codec)
	c.decode(readValue(d, d.DecodeBytes), r.(hasFields))
	d.err = cmp.Or(d.err, c.err)
	return r
}

func (d *metadataDecoder) strings() (all []string) {
	n := d.array()
	for i := 0; i < n && d.err == nil; i++ {
		all = append(all, d.string())
	}
	return all
}

func (d *metadataDecoder) acl() ACL {
	return ACL{ResourceType: kmsg.ACLResourceType(d.int(math.MaxInt8)), Pattern: kmsg.ACLResourcePatternType(d.int(math.MaxInt8)), Name: d.string(),
		Principal: d.string(), Host: d.string(), Operation: kmsg.ACLOperation(d.int(math.MaxInt8)), Permission: kmsg.ACLPermissionType(d.int(math.MaxInt8))}
}

func (d *metadataDecoder) quotaEntity() (e QuotaEntity) {
	n := d.array()
	for i := 0; i < n && d.err == nil; i++ {
		e = append(e, QuotaPart{Type: d.string(), Name: d.nullableString()})
	}
	return e
}

func (d *metadataDecoder) partition() *PartitionRecord {
	r := &PartitionRecord{Partition: PartitionID{Topic: d.id(), Index: int32(d.int(math.MaxInt32))}}
	r.Leader = d.node()
	r.LeaderEpoch = int32(d.int(math.MaxInt32))
	r.PartitionEpoch = int32(d.int(math.MaxInt32))
	for _, list := range []*[]NodeID{&r.Replicas, &r.ISR, &r.ELR, &r.LastKnownELR, &r.Adding, &r.Removing} {
		*list = d.nodes()
	}
	return r
}

func (d *metadataDecoder) uncleanElections() (all UncleanElections) {
	n := d.array()
	for i := 0; i < n && d.err == nil; i++ {
		all = append(all, UncleanElection{LeaderEpoch: int32(d.int(math.MaxInt32)), Millis: d.int(math.MaxInt64),
			Base: ElectionBase{Known: d.bool(), Epoch: int32(d.int(math.MaxInt32)), End: d.int(math.MaxInt64)}})
	}
	return all
}

func (d *metadataDecoder) tier() *TierRecord {
	long := func() int64 { return d.int(math.MaxInt64) }
	return &TierRecord{Partition: PartitionID{Topic: d.id(), Index: int32(d.int(math.MaxInt32))},
		Tier: logview.Tier{Version: long(), Start: long(), End: long(), LastEpoch: int32(d.int(math.MaxInt32)), Bytes: long(),
			OldestMillis: long(),
			Manifest:     logview.Section{Object: d.string(), Position: long(), Length: long(), CRC: uint32(d.int(math.MaxInt32))}}}
}

func (d *metadataDecoder) broker() *BrokerRecord {
	r := &BrokerRecord{Node: d.node(), Epoch: d.int(math.MaxInt64), Incarnation: d.id(), Rack: d.string(), Fenced: d.bool()}
	n := d.array()
	for i := 0; i < n && d.err == nil; i++ {
		r.Endpoints = append(r.Endpoints, Endpoint{Listener: d.string(), Host: d.string(), Port: int32(d.int(math.MaxInt32)), Protocol: d.string()})
	}
	return r
}
