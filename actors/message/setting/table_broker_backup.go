package setting

// LastBackup is the setting in which a finished backup describes itself.
const LastBackup = "backup.last"

var brokerBackup = []Setting{
	{Name: LastBackup, Type: String, Default: "", Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "The last backup, as JSON, for the console. troupe backup create sets it."},
}
