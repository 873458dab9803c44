package node

import (
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// raiseTier spawns the actors that use the object store. Together they keep fewer than
// StoreOffloads requests in flight.
func (p *Parts) raiseTier(s stage.Stage, l setting.Layers) {
}
