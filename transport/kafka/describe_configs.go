package kafka

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// describeConfigs returns settings and their sources (S106, S107). v0 marks defaults, v1 has
// synonyms, v3 types and documentation.
var describeConfigs = api{key: 32, min: 0, max: 4, lease: servedWithoutLease,
	schema: "(1 s [s]) 1@1+ 1@3+", handle: decoded(onDescribeConfigs)}

// onDescribeConfigs encodes one resource after the other, because kmsg's structs take several times
// the size of their encoding. A large response is kept in pieces, so it is never copied to grow.
func onDescribeConfigs(c stage.Context, r *Request, q *kmsg.DescribeConfigsRequest) {
	w := writer{r.beginResponse(), r.flexible()}
	w.int32(0) // throttle_time_ms
	w.length(len(q.Resources))
	var piece, scratch []byte
	room := settingsBytesMax(r.conn.opts.Memory)
	for i := range q.Resources {
		var encoded []byte
		scratch, encoded = encodeResource(scratch[:0], r, resourceSettings(c, r, q, &q.Resources[i], room > 0))
		if encoded == nil {
			w.Finish()
			r.Refuse(c, errLongString)
			return
		}
		room -= int64(len(encoded))
		piece = append(piece, encoded...)
		if len(piece) >= vectoredWriteBytes {
			w.embed(logview.Slice{File: bytes.NewReader(bytes.Clone(piece)), Bytes: len(piece)})
			piece = piece[:0]
		}
	}
	w.Bytes = append(w.Bytes, piece...)
	w.noTags()
	r.conn.opts.Memory.countResponse(r, w.Response)
	r.endResponse(c, w.Response)
}

// settingsBytesMax returns the size beyond which a response has no further settings: half of the
// node's memory limit. A request may name one resource any number of times.
func settingsBytesMax(m *Memory) int64 {
	if m == nil {
		return math.MaxInt32 / 2
	}
	return min(4*m.descriptions.BytesMax(), math.MaxInt32/2)
}

var settingsTooLarge = message.Problem{Code: message.InvalidRequest,
	Message: "The response is too large: describe fewer resources at a time, or raise memory.limit.bytes."}

func resourceSettings(c stage.Context, r *Request, q *kmsg.DescribeConfigsRequest,
	ask *kmsg.DescribeConfigsRequestResource, hasRoom bool) kmsg.DescribeConfigsResponseResource {
	of := message.Resource{Kind: message.ResourceKind(ask.ResourceType), Name: ask.ResourceName}
	found, p := []setting.Resolved(nil), settingsTooLarge
	if hasRoom {
		p = refusal(r.checkConfigs(c, kmsg.ACLOperationDescribeConfigs, of.Kind, of.Name))
	}
	if p.Code == message.OK {
		found, p = describeResource(r, of)
	}
	out := kmsg.DescribeConfigsResponseResource{ResourceType: ask.ResourceType, ResourceName: ask.ResourceName,
		ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message),
		Configs: make([]kmsg.DescribeConfigsResponseResourceConfig, 0, len(found))}
	for _, e := range found {
		if len(ask.ConfigNames) == 0 || slices.Contains(ask.ConfigNames, e.Name) {
			out.Configs = append(out.Configs, describedConfig(e, q))
		}
	}
	return out
}

// encodeResource appends a response with one resource to a buffer. It returns both the buffer and
// the resource's part of it, which is nil if a text is too long for the version.
func encodeResource(to []byte, r *Request, resource kmsg.DescribeConfigsResponseResource) (all, part []byte) {
	all = protocol.Append(to, &kmsg.DescribeConfigsResponse{Version: r.Version,
		Resources: []kmsg.DescribeConfigsResponseResource{resource}})
	if all == nil {
		return nil, nil
	}
	d := reader{all, r.flexible()}
	d.int32()
	d.length()
	if d.flexible { // the response ends with the count of its tags
		return all, d.rest[:len(d.rest)-1]
	}
	return all, d.rest
}

// describeResource returns a resource's settings, or a problem.
func describeResource(r *Request, of message.Resource) ([]setting.Resolved, message.Problem) {
	switch of.Kind {
	case message.ResourceTopic:
		if invalidTopicName(of.Name) {
			return nil, message.Problem{Code: message.InvalidTopicException, Message: fmt.Sprintf("The topic name %q is not legal.", of.Name)}
		}
		if r.Image.Topic(of.Name) == nil {
			return nil, message.Problem{Code: message.UnknownTopicOrPartition, Message: "The topic '" + of.Name + "' does not exist."}
		}
		return effectiveSettings(r, setting.OfTopic, of), message.Problem{}
	case message.ResourceBroker:
		return describeBroker(r, of)
	case message.ResourceBrokerLogger:
		return describeLoggers(r, of)
	case message.ResourceClientMetrics:
		return effectiveSettings(r, setting.OfMetrics, of), message.Problem{}
	case message.ResourceGroup:
		return effectiveGroupSettings(r, of), message.Problem{}
	}
	return nil, message.Problem{Code: message.InvalidRequest, Message: fmt.Sprintf("Unsupported resource type: %d", of.Kind)}
}

// strictestPartition returns the partition whose defaults stand for a topic's. Those depend on the
// number of replicas, and no tool may take a stop for safe by a minimum that is too low.
func strictestPartition(t *image.Topic) *image.Partition {
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.ReplicationFactor() >= setting.DefaultReplicas {
			return p
		}
	}
	return &t.Partitions[0]
}

func effectiveSettings(r *Request, scope setting.Scope, of message.Resource) []setting.Resolved {
	layers, overrides := r.Layers(), r.Image.Config(of.Kind, of.Name)
	if t := r.Image.Topic(of.Name); scope == setting.OfTopic && len(t.Partitions) > 0 {
		layers = layers.ForReplicas(strictestPartition(t).ReplicationFactor())
	}
	all := make([]setting.Resolved, 0, 64)
	for _, s := range setting.All(scope) {
		all = append(all, layers.Resolve(s, overrides))
	}
	return all
}

// effectiveGroupSettings returns a group's settings with the defaults that differ from the table's.
func effectiveGroupSettings(r *Request, of message.Resource) []setting.Resolved {
	all, own := effectiveSettings(r, setting.OfGroup, of), r.Image.Config(of.Kind, of.Name)
	for i := range all {
		if value, ok := r.Layers().GroupDefault(of.Name, all[i].Name, own); ok {
			all[i].Value = &value
		}
	}
	return all
}

// describeBroker returns this broker's settings. Without a name it returns the dynamic settings of
// all brokers.
func describeBroker(r *Request, of message.Resource) ([]setting.Resolved, message.Problem) {
	if of.Name != "" {
		if p := validateBrokerName(r, of.Name); p.Code != message.OK {
			return nil, p
		}
		all := effectiveSettings(r, setting.OfBroker, message.Resource{Kind: of.Kind})
		for _, s := range r.Layers().Listeners() {
			all = append(all, r.Layers().Resolve(s, nil))
		}
		return all, message.Problem{}
	}
	layers := setting.Layers{Cluster: r.Image.Config(of.Kind, "")}
	var all []setting.Resolved
	for _, s := range slices.Concat(setting.All(setting.OfBroker), layers.Listeners()) {
		if _, ok := layers.Cluster[s.Name]; ok {
			all = append(all, layers.Resolve(s, nil))
		}
	}
	return all, message.Problem{}
}

// rootLogger is the only logger of a broker.
var rootLogger = setting.Setting{Name: setting.RootLogger, Scope: setting.OfBroker, Type: setting.String}

func describeLoggers(r *Request, of message.Resource) ([]setting.Resolved, message.Problem) {
	if p := validateBrokerName(r, of.Name); p.Code != message.OK {
		return nil, p
	}
	level := strings.ToUpper(r.Layers().Text(setting.LogLevel))
	return []setting.Resolved{{Setting: &rootLogger, Value: &level, Source: setting.FromLogger}}, message.Problem{}
}

// validateBrokerName refuses every broker but this one: clients ask each broker for its own
// settings.
func validateBrokerName(r *Request, name string) message.Problem {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return message.Problem{Code: message.InvalidRequest, Message: "Broker id must be an integer, but it is: " + name}
	}
	if message.NodeID(id) != r.Node() {
		return message.Problem{Code: message.InvalidRequest, Message: fmt.Sprintf("Unexpected broker id, expected %d or empty string, but received %s", r.Node(), name)}
	}
	return message.Problem{}
}

func describedConfig(e setting.Resolved, q *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.DescribeConfigsResponseResourceConfig{Name: e.Name, Value: visibleValue(e), ReadOnly: e.ReadOnly, IsDefault: e.Source == setting.FromDefault,
		Source: kmsg.ConfigSource(e.Source), IsSensitive: e.Sensitive(), ConfigType: kmsg.ConfigType(e.Type),
		ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}}
	if q.IncludeSynonyms {
		for _, o := range e.Origins {
			s := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: o.Name, Source: kmsg.ConfigSource(o.Source)}
			s.Value = visibleValue(setting.Resolved{Setting: e.Setting, Value: new(e.Normalize(o.Value))})
			out.ConfigSynonyms = append(out.ConfigSynonyms, s)
		}
	}
	if q.IncludeDocumentation {
		out.Documentation = &e.Doc
	}
	return out
}
