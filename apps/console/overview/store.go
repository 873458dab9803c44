package overview

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// storeStats has the bytes in the object store, if a topic is tiered.
func storeStats(nodes []admin.NodeVitals) web.Stats {
	var bytes, waiting int64
	var isUsed, isPartial, isTroubled bool
	for i := range nodes {
		s := nodes[i].Store
		if s == nil {
			isPartial = true
			continue
		}
		bytes += s.Bytes
		waiting += s.Uploads.Bytes
		isUsed = isUsed || nodes[i].HasTieredTopics
		isTroubled = isTroubled || admin.StoreTrouble(s) != ""
	}
	if !isUsed {
		return nil
	}
	stat := lag.Stat("Remote size", lag.AtLeast(web.Bytes(bytes), isPartial), text.Bytes(waiting)+" to upload")
	if isTroubled {
		stat.Tone = web.Warning
	}
	return web.Stats{stat}
}

// storeFacts describes a node's object store. s may be nil.
func storeFacts(s *vitals.Store) []web.Fact {
	if s == nil {
		return nil
	}
	url, waiting := web.Text(s.URL), web.Bytes(s.Uploads.Bytes)
	if s.Uploads.Bytes > 0 {
		waiting = waiting.WithNote("for up to " + text.Duration(s.Uploads.Age.Round(time.Second)))
	}
	if s.Refusal != "" || s.Failure != "" {
		url = url.In(web.Bad).WithNote(cmp.Or(s.Refusal, s.Failure))
	}
	return []web.Fact{{Label: "Object store", Value: url}, {Label: "Waiting for upload", Value: waiting}}
}
