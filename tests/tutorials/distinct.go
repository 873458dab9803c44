//go:build integration

package main

import (
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// Click is a visit of a page. Its key is the gateway that has served it.
type Click struct {
	IP  string `json:"ip"`
	URL string `json:"url"`
}

// repeatSpan is how long the further clicks from an address count as repetitions.
const repeatSpan = 2 * time.Minute

// findDistinctClicks drops repeated clicks. Version 2 also counts the others for each page.
func findDistinctClicks(t *streams.Topology, _ *schema.Registry, version int) {
	clicks := streams.From(t, "clicks", sdk.String(), sdk.JSON[Click]())
	byAddress := streams.KeyBy(clicks, func(_ string, c Click) string { return c.IP }, sdk.String()).Repartition("by-address")
	seen := streams.NewStore(t, "seen", sdk.String(), sdk.String()).Expire(repeatSpan)
	distinct := streams.ProcessValues(byAddress, streams.Processor[string, Click, string, Click]{
		Stores: []streams.AnyStore{seen},
		OnRecord: func(step *streams.Step[string, Click], r streams.Record[string, Click]) error {
			if _, ok := seen.Get(step, r.Key); !ok {
				seen.Put(step, r.Key, r.Value.URL)
				step.Emit(r.Key, r.Value)
			}
			return nil
		},
	}, sdk.JSON[Click]())
	distinct.To("first-clicks")
	if version < 2 {
		return
	}
	byPage := streams.GroupBy(distinct, "by-page", func(_ string, c Click) string { return c.URL }, sdk.String())
	streams.Count(byPage, "visits").Stream().Encoded(sdk.String(), sdk.Long()).To("page-visits")
}
