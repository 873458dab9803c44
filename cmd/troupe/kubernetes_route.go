package main

import (
	"cmp"
	"context"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/kubernetes"
)

// followListeners makes the operator's clients use a listener that its nodes have at the time.
func (b *clusterAddress) followListeners(ctx context.Context, o *kubernetes.Operator) {
	o.NewClient = func(options ...kgo.Opt) (*kgo.Client, error) {
		s, err := b.settings()
		route, routeErr := kubernetes.FindRoute(ctx, o.API, o.Name)
		if err := cmp.Or(err, routeErr); err != nil {
			return nil, err
		}
		s.address, s.properties = route.Settings(s.address, s.properties)
		routed := clusterAddress{configured: func() ([]kgo.Opt, error) { return b.login.options(s) }}
		return route.NewClient(routed.newClient, os.Getenv(b.login.password.variable), options...)
	}
}
