package overview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
)

// nodeTimeout is how long a page waits for one node.
const nodeTimeout = 2 * time.Second

type setting = kmsg.DescribeConfigsResponseResourceConfig

// origins are where a value comes from, the strongest first.
var origins = []struct {
	source kmsg.ConfigSource
	name   string
}{
	{kmsg.ConfigSourceDynamicBrokerConfig, "Set for this node"},
	{kmsg.ConfigSourceDynamicDefaultBrokerConfig, "Set for the cluster"},
	{kmsg.ConfigSourceStaticBrokerConfig, "Set in its file or flags"},
}

func settingsPage(r *web.Request) (*web.Page, error) {
	id, err := nodeID(r)
	if err != nil {
		return nil, err
	}
	all, err := loadSettings(r, id)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b setting) int {
		return cmp.Or(cmp.Compare(originRank(a), originRank(b)), cmp.Compare(a.Name, b.Name))
	})
	type column = web.Column[setting]
	page := newNodePage(id)
	page.Add(web.NewTable(r, "settings", all,
		column{Name: "Setting", Cell: func(s setting) web.Cell { return web.Name(s.Name, "") }},
		column{Name: "Value", Searched: true, Cell: settingValue},
		column{Name: "Source", Searched: true, Cell: func(s setting) web.Cell {
			rank := originRank(s)
			if rank == len(origins) {
				return web.Muted("Default").SortedAs(int64(rank))
			}
			return web.Badge(origins[rank].name, web.Info).SortedAs(int64(rank))
		}}))
	return page, nil
}

func originRank(s setting) int {
	for i, o := range origins {
		if o.source == s.Source {
			return i
		}
	}
	return len(origins)
}

func settingValue(s setting) web.Cell {
	switch {
	case s.IsSensitive:
		return web.Muted("hidden")
	case s.Value == nil || *s.Value == "":
		return web.Muted("empty")
	}
	return web.Text(*s.Value)
}

// loadSettings asks the node itself, since only it knows those of its start.
func loadSettings(r *web.Request, id int32) ([]setting, error) {
	ctx, cancel := context.WithTimeout(r.Context(), nodeTimeout)
	defer cancel()
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id))}}
	response, err := r.User.Kafka.Broker(int(id)).RetriableRequest(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("ask node %d for its settings: %w", id, err)
	}
	var all []setting
	for _, resource := range response.(*kmsg.DescribeConfigsResponse).Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		all = append(all, resource.Configs...)
	}
	return all, nil
}
