package admin

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// settingMap has settings by name.
type settingMap map[string]string

// number returns the value of a setting, or a default if it is unknown.
func (s settingMap) number(name string, unknown int64) int64 {
	if n, err := strconv.ParseInt(s[name], 10, 64); err == nil {
		return n
	}
	return unknown
}

// settingsRequest asks for some settings of resources.
func settingsRequest(kind kmsg.ConfigResourceType, resources []string, names ...string) *kmsg.DescribeConfigsRequest {
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range resources {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: names})
	}
	return q
}

// changeRequest changes a setting of a node, or of the cluster if node is "". nil deletes it.
func changeRequest(node, name string, value *string) *kmsg.IncrementalAlterConfigsRequest {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: node, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}},
	}}
}

// describeSettings returns some settings of resources, and the first refusal. The map lacks the
// resources that are refused or missing, and is nil if there is no response.
func describeSettings(ctx context.Context, to kmsg.Requestor, kind kmsg.ConfigResourceType, resources []string, names ...string) (
	map[string]settingMap, error,
) {
	response, err := settingsRequest(kind, resources, names...).RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	all := map[string]settingMap{}
	var refused error
	for _, r := range response.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			if !errors.Is(err, kerr.UnknownTopicOrPartition) {
				refused = cmp.Or(refused, err)
			}
			continue
		}
		all[r.ResourceName] = settingMap{}
		for _, c := range r.Configs {
			all[r.ResourceName][c.Name] = stringOrEmpty(c.Value)
		}
	}
	return all, refused
}
