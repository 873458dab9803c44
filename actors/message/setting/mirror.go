package setting

// PromotedTo is the topic setting that closes the source of a promoted topic to producers.
const PromotedTo = "promoted.to"

// topicMirrors has the settings that a mirror gives to the topics of its source.
var topicMirrors = []Setting{
	{Name: PromotedTo, Type: String, Default: "", TroupeOnly: true,
		Doc: "ID of the cluster to which the topic has moved. Unless it is empty, producers are refused here. " +
			"troupe mirror promote sets it at the source. See docs/operate/mirrors.md."},
}

// PromotedReason returns why a topic that was promoted to a cluster refuses producers.
func PromotedReason(cluster string) string {
	return "the topic has moved to the cluster " + cluster + ": write there, or clear its setting " + PromotedTo
}
