package main

import (
	"github.com/troupe-broker/troupe/apps/mirror"
	"github.com/troupe-broker/troupe/node"
)

// newMirrors is node.Config.Mirrors.
func newMirrors(port node.MirrorPort) node.Mirrors {
	return mirror.NewRunner(mirror.Node{ID: port.ID, Log: port.Log, Static: port.Static, Image: port.Image,
		Files: port.Files, Store: port.Store, LoginKeys: port.LoginKeys,
		Seed: port.Seed, Dial: port.Dial, ConfiguredUsers: port.ConfiguredUsers, HasSCRAM: port.HasSCRAM})
}
