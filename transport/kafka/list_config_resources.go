package kafka

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// listConfigResources lists the resources that have a configuration (KIP-1142). Version 0 knows
// client metrics only (KIP-1000).
var listConfigResources = api{key: 74, min: 0, max: 1, schema: "[1]@1+", handle: decoded(onListConfigResources)}

func onListConfigResources(c stage.Context, r *Request, q *kmsg.ListConfigResourcesRequest) {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if r.respondIfRefused(c, r.checkCluster(c, kmsg.ACLOperationDescribeConfigs)) {
		return
	}
	kinds := []int8{int8(message.ResourceClientMetrics)}
	if r.Version >= 1 {
		kinds = q.ResourceTypes
	}
	if r.Version >= 1 && len(kinds) == 0 {
		kinds = []int8{int8(message.ResourceTopic), int8(message.ResourceBroker), int8(message.ResourceBrokerLogger), int8(message.ResourceClientMetrics), int8(message.ResourceGroup)}
	}
	for _, kind := range kinds {
		names, ok := resourceNames(r, message.ResourceKind(kind))
		if !ok {
			resp.ErrorCode = int16(message.UnsupportedVersion)
		}
		for _, name := range names {
			resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: kind})
		}
	}
	slices.SortFunc(resp.ConfigResources, func(a, b kmsg.ListConfigResourcesResponseConfigResource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	})
	r.Respond(c, resp)
}

// resourceNames returns the names of one kind of resource. ok is false for a kind that does not
// exist.
func resourceNames(r *Request, kind message.ResourceKind) (names []string, ok bool) {
	switch kind {
	case message.ResourceTopic:
		for t := range r.Image.Topics() {
			names = append(names, t.Name)
		}
	case message.ResourceBroker, message.ResourceBrokerLogger:
		for b := range r.Image.Brokers() {
			names = append(names, strconv.Itoa(int(b.ID)))
		}
	case message.ResourceClientMetrics, message.ResourceGroup:
		for name := range r.Image.Configured(kind) {
			names = append(names, name)
		}
	default:
		return nil, false
	}
	return names, true
}
