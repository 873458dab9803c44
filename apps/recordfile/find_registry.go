package recordfile

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const findTimeout = 5 * time.Second

// NamesSchema reports whether a record's key or value begins with a schema's ID, or has one in a
// header. Other binary data can look the same.
func NamesSchema(r *kgo.Record) bool {
	names := func(p rest.Part) bool {
		id, err := p.SchemaID()
		return err == nil && (id.IsGUID || id.ID > 0)
	}
	return names(rest.Part{Data: r.Value, Headers: r.Headers}) ||
		names(rest.Part{Data: r.Key, Headers: r.Headers, IsKey: true})
}

// FindRegistry returns the URLs of the registries that a cluster's nodes run, separated by commas.
// It is empty if there are none, or if the user lacks DESCRIBE on the cluster.
func FindRegistry(ctx context.Context, client *kgo.Client) string {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	nodes, _ := admin.NewClient(client).Vitals(ctx) // an error leaves none
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	return strings.Join(registryURLs(nodes, seeds), ",")
}

// registryURLs lists the seeds' registries first, since only their hosts get the user's login.
func registryURLs(nodes []admin.NodeVitals, seeds []string) []string {
	var first, others []string
	for _, n := range nodes {
		at := slices.IndexFunc(n.Ports, func(p vitals.Port) bool { return p.Kind == vitals.RegistryPort })
		if at < 0 {
			continue
		}
		switch url := registryURL(n.Address, n.Ports[at]); {
		case url == "":
		case slices.Contains(seeds, n.Address):
			first = append(first, url)
		default:
			others = append(others, url)
		}
	}
	return append(first, others...)
}

// registryURL returns "" for a port that only another machine reaches: at its address, this machine
// could have another registry, with other schemas for the same IDs.
func registryURL(node string, port vitals.Port) string {
	nodeHost, _, _ := net.SplitHostPort(node)
	host, number, err := net.SplitHostPort(port.Address)
	isNear := nodeHost == "localhost" || net.ParseIP(nodeHost).IsLoopback()
	isReachable := isNear || !port.Local
	if err != nil || !isReachable {
		return ""
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = nodeHost
	}
	if port.Encrypted {
		return "https://" + net.JoinHostPort(host, number)
	}
	return "http://" + net.JoinHostPort(host, number)
}
