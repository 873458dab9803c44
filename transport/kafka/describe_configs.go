package kafka

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// describeConfigs returns settings and their sources (S106, S107). v0 marks defaults, v1 has
// synonyms, v3 types and documentation.
var describeConfigs = api{key: 32, min: 0, max: 4, lease: servedWithoutLease,
	schema: "(1 s [s]) 1@1+ 1@3+", handle: decoded(onDescribeConfigs)}

func onDescribeConfigs(c stage.Context, r *Request, q *kmsg.DescribeConfigsRequest) {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	for _, ask := range q.Resources {
		out := kmsg.DescribeConfigsResponseResource{ResourceType: ask.ResourceType, ResourceName: ask.ResourceName, Configs: []kmsg.DescribeConfigsResponseResourceConfig{}}
		of := message.Resource{Kind: message.ResourceKind(ask.ResourceType), Name: ask.ResourceName}
		found, p := []setting.Resolved(nil), refusal(r.checkConfigs(c, kmsg.ACLOperationDescribeConfigs, of.Kind, of.Name))
		if p.Code == message.OK {
			found, p = describeResource(r, of)
		}
		out.ErrorMessage = stringOrNil(p.Message)
		out.ErrorCode = int16(p.Code)
		for _, e := range found {
			if len(ask.ConfigNames) == 0 || slices.Contains(ask.ConfigNames, e.Name) {
				out.Configs = append(out.Configs, describedConfig(e, q))
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	r.Respond(c, resp)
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

func effectiveSettings(r *Request, scope setting.Scope, of message.Resource) []setting.Resolved {
	layers, overrides := r.Layers(), r.Image.Config(of.Kind, of.Name)
	if t := r.Image.Topic(of.Name); scope == setting.OfTopic && len(t.Partitions) > 0 {
		layers = layers.ForReplicas(t.Partitions[0].ReplicationFactor())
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
