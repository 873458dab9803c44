package setting

// Safeguards is the setting without which a node loses or skips records where Kafka does.
const Safeguards = "safeguards.enable"

var brokerSafeguards = []Setting{
	{Name: Safeguards, Type: Boolean, Default: "true", TroupeOnly: true,
		Doc: "Whether the node departs from Kafka where default clients would lose or skip records, and a test " +
			"could notice. The development image turns it off. See docs/reference/safeguards.md."},
}
