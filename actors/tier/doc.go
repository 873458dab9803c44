// Package tier has the actors that use a node's object store: the uploader, the remote reader and
// the collector. None of them changes a partition's tier: its leader has the controller commit it.
package tier
