package kubernetes

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
)

const (
	// privateKey is on the chart's pods that have the private listener. It is "required" if the public
	// listener refuses the operator.
	privateKey = "troupe/private-listener"

	publicPort, privatePort = "9092", "9093"
	chartAdmin              = "admin"
)

// Route is how the operator reaches nodes that may have older listeners than its flags assume. The
// zero value leaves the flags as they are.
type Route struct {
	port   string
	logsIn bool
	// standIns maps pods that would refuse the operator to one that answers in their place.
	standIns map[string]string
}

// FindRoute returns the route to the present pods of a StatefulSet.
func FindRoute(ctx context.Context, kube *api.Client, name string) (Route, error) {
	set, err := kube.StatefulSet(ctx, name)
	if err != nil {
		return Route{}, err
	}
	listed, err := kube.Pods(ctx, set)
	return chooseRoute(set.Spec.Template.Metadata, podsOf(set, listed, time.Now())), err
}

// chooseRoute takes the private listener only when all pods have it, because a listener's metadata
// leaves out the nodes without it.
//
// If one rollout both adds the private listener and closes the public one, neither reaches all
// nodes. Any node has the metadata, so an open one answers for the closed ones. Kubernetes still
// reports whether those are ready, but a full disk of theirs goes unnoticed.
func chooseRoute(template api.Metadata, pods []pod) Route {
	pods = filter(pods, func(p pod) bool { return !p.hasOtherSecurity }) // the others restart together
	closed := filter(pods, func(p pod) bool { return p.Annotations[privateKey] == "required" })
	lacking := filter(pods, func(p pod) bool { return p.Annotations[privateKey] == "" })
	switch {
	case len(closed) == 0 && template.Annotations[privateKey] != "required":
		return Route{}
	case len(lacking) == 0:
		return Route{port: privatePort, logsIn: true}
	}
	r := Route{port: publicPort, logsIn: strings.HasPrefix(template.Annotations[securityKey], "SASL"),
		standIns: map[string]string{}}
	ready := slices.IndexFunc(lacking, func(p pod) bool { return p.isReady && !p.isTerminating })
	for _, p := range closed {
		if p.isReady { // a pod that is down must not seem to answer
			r.standIns[p.Name] = lacking[max(ready, 0)].Name
		}
	}
	return r
}

// Settings adapts the seeds and the client properties of the flags. NewClient adds the login.
func (r Route) Settings(seeds string, properties map[string]string) (string, map[string]string) {
	if r.port == "" {
		return seeds, properties
	}
	properties = maps.Clone(properties)
	maps.DeleteFunc(properties, func(name, _ string) bool { return strings.HasPrefix(name, "sasl.") })
	return strings.NewReplacer(":"+publicPort, ":"+r.port, ":"+privatePort, ":"+r.port).Replace(seeds), properties
}

// NewClient returns a client of the route. open returns one with the result of Settings, and
// password is that of the chart's administrator.
func (r Route) NewClient(open func(...kgo.Opt) (*kgo.Client, error), password string,
	options ...kgo.Opt) (*kgo.Client, error) {
	if r.logsIn {
		login := scram.Auth{User: chartAdmin, Pass: password}
		options = append(options, kgo.SASL(login.AsSha512Mechanism(), login.AsSha256Mechanism()))
	}
	direct, err := open(options...)
	if err != nil || len(r.standIns) == 0 {
		return direct, err
	}
	defer direct.Close()
	dial := direct.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	redirect := func(ctx context.Context, network, address string) (net.Conn, error) {
		if name, rest, _ := strings.Cut(address, "."); r.standIns[name] != "" {
			address = r.standIns[name] + "." + rest
		}
		return dial(ctx, network, address)
	}
	return open(append(options, kgo.DialTLSConfig(nil), kgo.Dialer(redirect))...) // dial encrypts
}
