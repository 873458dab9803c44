package node

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// raiseTier spawns the actors that use the object store. Together they keep fewer than
// storeOffloads requests in flight.
func (p *Parts) raiseTier(s stage.Stage, l setting.Layers) {
	s.Spawn(message.UploaderAt(s.Node()), func() stage.Actor {
		uploader := tier.NewUploader(p.Store, p.Config.Values)
		uploader.LimitMemory(shares.Uploads.Of(p.MemoryBytes))
		return uploader
	})
	s.Spawn(message.RemoteReaderAt(s.Node()), func() stage.Actor {
		return tier.NewReader(p.Store, p.Config.Values, l.Share(shares.RemoteCache, p.MemoryBytes))
	})
	s.Spawn(message.CollectorAt(s.Node()), func() stage.Actor { return tier.NewCollector(p.Store, p.Config.Values) })
}
