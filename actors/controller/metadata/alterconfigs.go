package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// alterConfigs changes overrides. Each resource is changed on its own, entirely or not at all
// (S107, S108).
func (t *task) alterConfigs(m *message.AlterConfigs) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.Resources))}
	count := map[message.Resource]int{}
	for i := range m.Resources {
		count[m.Resources[i].Resource]++
	}
	for i := range m.Resources {
		r := &m.Resources[i]
		answer.Problems[i] = t.attempt(!m.ValidateOnly, func(t *task) message.Problem {
			if count[r.Resource] > 1 {
				return refuse(message.InvalidRequest, "Each resource must appear at most once.")
			}
			return t.alterResource(r, m.Replace)
		})
	}
	t.recheckElections()
	completeAfterSettings(t)
	return answer
}

// recheckElections completes partitions again whose state depends on a setting or feature that has
// changed (KIP-966).
//
// With a lower min.insync.replicas, records are committed that eligible replicas lack. Without the
// feature no replica is eligible. A partition without a leader may get one if loss is allowed.
func (t *task) recheckElections() {
	if slices.ContainsFunc(t.records, affectsElections) {
		t.changePartitions(func(p *image.Partition) bool { return p.Leader == message.NoNode || len(p.ELR)+len(p.LastKnownELR) > 0 }, func(*partitionChange) {})
	}
}

func affectsElections(r message.MetadataRecord) bool {
	switch r := r.(type) {
	case *message.ConfigRecord:
		return r.Key == minISRSetting || r.Key == setting.MinInsyncRacks || r.Key == "unclean.leader.election.enable"
	case *message.BrokerRemoved: // the default of min.insync.replicas follows the number of nodes
		return true
	case *message.FeatureRecord:
		return r.Name == elrFeature
	}
	return false
}

func (t *task) alterResource(r *message.AlterResource, replace bool) message.Problem {
	if r.Kind == message.ResourceBrokerLogger {
		return alterLogger(t, r, replace)
	}
	if r.Kind == message.ResourceBudget {
		return alterBudget(t, r, replace)
	}
	scope, p := t.scope(r.Resource)
	if p.Code == message.OK {
		p = checkOps(r.Ops)
	}
	if p.Code != message.OK {
		return p
	}
	own := t.image().Config(r.Kind, r.Name)
	if r.Kind == message.ResourceGroup { // else a setting that is deleted would return from an edition
		t.collect(configChanges(r.Resource, t.image().StoredGroupConfig(r.Name), own)...)
	}
	next := own
	if replace {
		next = own.KeptByReplace()
	}
	for _, op := range r.Ops {
		value, err := t.alterValue(scope, r.Resource, next, op)
		if err != nil {
			return refuse(invalidValueCode(scope), "%s", err)
		}
		next = next.With(op.Name, value)
	}
	if prefix := keptKeyPrefix(r, own, next); prefix != nil {
		next = next.With("nats.prefix", prefix)
		r = &message.AlterResource{Resource: r.Resource, Ops: append(slices.Clip(r.Ops), message.ConfigOp{Name: "nats.prefix", Value: prefix})}
	}
	if err := t.checkCombined(r, next); err != nil {
		return refuse(invalidValueCode(scope), "%s", err)
	}
	p = cmp.Or(checkSettingLimits(t, r.Resource, next), checkSettingBudgets(t, r.Resource, next))
	if p.Code != message.OK {
		return p
	}
	if r.Kind == message.ResourceTopic {
		if p := refuseWhileMirrored(t.image().Topic(r.Name)); p.Code != message.OK && config.IsStream(next) {
			return p
		}
		next = t.keepHistory(r.Name, own, next)
		if topic := t.image().Topic(r.Name); t.endsTiering(topic, own, next) {
			if err := t.layers().CheckTieringOff(next); err != nil {
				return refuse(message.InvalidConfig, "%s", err)
			}
			t.emptyTiers(topic, func(*logview.Tier) bool { return true })
		} else if t.endsCopying(own, next) {
			t.emptyTiers(topic, func(tier *logview.Tier) bool { return !tier.HasRecords() })
		}
	}
	t.collect(configChanges(r.Resource, own, next)...)
	return message.Problem{}
}

// checkCombined refuses overrides that contradict each other.
func (t *task) checkCombined(r *message.AlterResource, next image.Overrides) error {
	l, changed := t.layers(), make(map[string]string, len(r.Ops))
	for _, op := range r.Ops {
		changed[op.Name] = next[op.Name]
	}
	switch r.Kind {
	case message.ResourceGroup:
		return errors.Join(l.CheckGroup(next),
			l.CheckQueue(t.image().Config(r.Kind, r.Name), next),
			checkDeadLetterTopic(changed[setting.DeadLetterTopic], l.Text(setting.DeadLetterPrefix)))
	case message.ResourceTopic:
		own, partitions := t.image().Config(r.Kind, r.Name), len(t.image().Topic(r.Name).Partitions)
		if err := checkCoordinatorBatches(r.Name, own, next, l); err != nil {
			return err
		}
		if err := checkProtected(r.Name, own, next, l, l); err != nil {
			return err
		}
		return errors.Join(l.CheckTopic(next, changed), t.checkSubjects(r.Name, changed),
			checkStreamPartitions(r.Name, partitions, own, next), t.checkStreamPromises(r.Name, own, next))
	case message.ResourceBroker:
		l = l.WithOverrides(r.Name, next)
		return errors.Join(l.CheckBroker(changed), t.checkInheritedPolicy(l, changed),
			checkProtectedDefaults(t.image(), r.Name, l), checkStreamDefaults(t.image(), r.Name, l))
	}
	return nil
}

// checkDeadLetterTopic refuses a name that a share group's dead-letter topic cannot have
// (KIP-1191). The topic need not exist yet.
func checkDeadLetterTopic(name, prefix string) error {
	if name == "" {
		return nil
	}
	cause := checkTopicNameSyntax(name).Message
	switch {
	case cause != "":
	case strings.HasPrefix(name, "__") || isInternalTopic(name):
		cause = "Names that begin with __ are reserved for internal topics"
	case !strings.HasPrefix(name, prefix):
		cause = fmt.Sprintf("The name must begin with '%s', which is the broker's %s", prefix, setting.DeadLetterPrefix)
	default:
		return nil
	}
	return fmt.Errorf("%s cannot be '%s': %s", setting.DeadLetterTopic, name, cause)
}

// invalidValueCode returns Kafka's error code for an invalid value: brokers have another one than
// the rest.
func invalidValueCode(scope setting.Scope) message.Code {
	if scope == setting.OfBroker {
		return message.InvalidRequest
	}
	return message.InvalidConfig
}

// checkOps refuses duplicate keys and missing values.
func checkOps(ops []message.ConfigOp) message.Problem {
	seen := make(map[string]bool, len(ops))
	var null []string
	for _, op := range ops {
		if seen[op.Name] {
			return refuse(message.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[op.Name] = true
		if op.Value == nil && setting.Op(op.Op) != setting.Delete {
			null = append(null, op.Name)
		}
	}
	if len(null) > 0 {
		return refuse(message.InvalidRequest, "Null value not supported for : %s", strings.Join(null, ","))
	}
	return message.Problem{}
}

// scope returns the scope of a resource's settings. It refuses resources that have none or do not
// exist.
func (t *task) scope(r message.Resource) (setting.Scope, message.Problem) {
	if r.Name == "" && r.Kind != message.ResourceBroker && kindNames[r.Kind] != "" {
		return 0, refuse(message.InvalidRequest, "Default %s resources are not allowed.", kindNames[r.Kind])
	}
	switch r.Kind {
	case message.ResourceTopic:
		if t.image().Topic(r.Name) == nil {
			return 0, refuse(message.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
		return setting.OfTopic, refuseWhileRestoring(t.image().Topic(r.Name))
	case message.ResourceBroker:
		return setting.OfBroker, checkBrokerName(t, r.Name)
	case message.ResourceGroup:
		return setting.OfGroup, message.Problem{}
	case message.ResourceClientMetrics:
		return setting.OfMetrics, message.Problem{}
	}
	return 0, refuse(message.InvalidRequest, "Unexpected resource type %d.", r.Kind)
}

var kindNames = map[message.ResourceKind]string{
	message.ResourceTopic:         "topic",
	message.ResourceGroup:         "group",
	message.ResourceClientMetrics: "client metrics",
}

func checkBrokerName(t *task, name string) message.Problem {
	if name == "" {
		return message.Problem{}
	}
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return refuse(message.InvalidRequest, "Node id must be an integer, but it is: %s", name)
	}
	if t.image().Broker(message.NodeID(id)) == nil {
		return refuse(message.BrokerIDNotRegistered, "No broker with id %s found.", name)
	}
	return message.Problem{}
}

// alterValue returns the new value of one override, nil if it is removed.
func (t *task) alterValue(scope setting.Scope, r message.Resource, own image.Overrides, op message.ConfigOp) (*string, error) {
	if scope == setting.OfGroup && op.Name == setting.Edition {
		return nil, setting.RefuseEdition()
	}
	if setting.Op(op.Op) == setting.Delete {
		return nil, nil
	}
	if scope == setting.OfBroker && op.Value != nil {
		if err := setting.CheckDynamic(op.Name, *op.Value); err != nil {
			return nil, err
		}
	}
	s, err := lookup(scope, r, op.Name)
	if err != nil {
		return nil, err
	}
	value, keep, err := s.Alter(setting.Op(op.Op), t.effectiveValue(s, r, own), op.Value)
	if err != nil || !keep {
		return nil, err
	}
	return &value, nil
}

// commonSettings cannot be set for one broker. Controllers with different preferred racks would
// pass the leaders back and forth, and no forecast would know what one leader requires.
var commonSettings = []string{setting.MinInsyncRacks, setting.PreferredRacks, setting.RackRepair,
	setting.LimitReplicas, setting.LimitInSync, setting.LimitPartitions, setting.LimitNames}

// lookup returns a setting that may be changed while brokers run. A broker setting that only Kafka
// knows is stored as it is given.
func lookup(scope setting.Scope, r message.Resource, name string) (*setting.Setting, error) {
	s, err := setting.Find(scope, name)
	switch {
	case err != nil && scope == setting.OfBroker && setting.KafkaOnly(name):
		return &setting.Setting{Name: name, Scope: scope, Type: setting.String, Dynamic: setting.PerBroker}, nil
	case scope == setting.OfGroup && setting.IsAuthor(name):
		return &setting.Setting{Name: name, Scope: scope, Type: setting.String}, nil
	case err != nil:
		return nil, suggest(err, scope, name)
	case scope == setting.OfBroker && s.Dynamic == setting.ReadOnly:
		return nil, kafkaError("Cannot update these configs dynamically: [" + name + "]")
	case scope == setting.OfBroker && s.Dynamic == setting.PerBroker && r.Name == "":
		return nil, kafkaError("Cannot update these configs at default cluster level, broker id must be specified: [" + name + "]")
	case scope == setting.OfBroker && r.Name != "" && slices.Contains(commonSettings, name):
		return nil, kafkaError(name + " must be the same on all brokers: set it as their default")
	}
	return s, nil
}

// kafkaError is a refusal with Kafka's message.
type kafkaError string

func (s kafkaError) Error() string { return string(s) }

// suggest adds a setting with a similar name to the refusal of a broker setting. No script compares
// that text.
func suggest(err error, scope setting.Scope, name string) error {
	if near := setting.Nearest(scope, name); scope == setting.OfBroker && near != "" {
		return fmt.Errorf("%w (did you mean %s?)", err, near)
	}
	return err
}

// effectiveValue returns the value to which APPEND and SUBTRACT apply.
func (t *task) effectiveValue(s *setting.Setting, r message.Resource, own image.Overrides) string {
	if v, ok := own[s.Name]; ok {
		return v
	}
	l := t.layers()
	if r.Kind == message.ResourceBroker {
		l.Broker = nil
		if r.Name != "" {
			l.Broker = t.image().Config(r.Kind, r.Name)
		}
	}
	if v := l.Resolve(s, own).Value; v != nil {
		return *v
	}
	return ""
}

// configChanges returns the records that turn one set of overrides into another.
func configChanges(r message.Resource, from, to image.Overrides) (records []message.MetadataRecord) {
	for name := range from.All() {
		if _, stays := to[name]; !stays {
			records = append(records, &message.ConfigRecord{Resource: r, Key: name})
		}
	}
	for name, value := range to.All() {
		if was, had := from[name]; !had || was != value {
			records = append(records, &message.ConfigRecord{Resource: r, Key: name, Value: &value})
		}
	}
	return records
}
