package setting

// RegistryState is the topic setting that marks _schemas as used by the schema registry.
const RegistryState = "registry.state"

// RegistryLostAt is the topic setting with the last time at which _schemas may have lost records.
const RegistryLostAt = "registry.lost.at.ms"

// topicRegistry has the settings of the schema registry's own topic.
var topicRegistry = []Setting{
	{Name: RegistryState, Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "The schema registry sets it on the topic _schemas, which then gains replicas like __consumer_offsets. See docs/develop/schemas.md."},
	{Name: RegistryLostAt, Type: Long, Default: "0", MinSet: true, TroupeOnly: true,
		Doc: "A restore or a failover sets it on the topic _schemas to its time since 1970. The next new schema " +
			"then leaves a gap in the IDs, because later ones may have been lost."},
}
