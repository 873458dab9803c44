package setting

// foundedDefaults replace the table's defaults in a cluster that was founded with release 0.6 or a
// later one. An upgraded cluster keeps the table's.
var foundedDefaults = map[string]string{
	DeletedTopicRetention: "86400000",
	DeletedUserDisconnect: "true",
}

// defaults07 are the same for a cluster that was founded after release 0.6.
var defaults07 = map[string]string{
	DeletedTopicAutoCreate:    "false",
	ChangedPasswordDisconnect: "true",
	MirrorLoginEncryption:     "true",
}
