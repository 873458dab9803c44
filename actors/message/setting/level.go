package setting

import "strings"

// LevelHold is the setting that keeps the cluster's feature level from rising.
const LevelHold = "feature.level.hold"

// aboveFloor has the settings that can be stored in the metadata, and that the previous release
// does not know. Read-only settings of brokers stay on their node, and need no entry.
var aboveFloor = map[string]bool{RegistryLostAt: true, PromotedTo: true}

// IsAboveFloor reports whether a setting in the metadata needs the newest feature level.
func IsAboveFloor(name string) bool { return aboveFloor[strings.TrimPrefix(name, AuthorPrefix)] }
