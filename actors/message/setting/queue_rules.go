package setting

import "github.com/troupe-broker/troupe/internal/protocol"

// Settings that decide how a queue reads its jobs.
const (
	DelayMax         = protocol.QueueDelayMax
	delayTooLong     = protocol.QueueDelayTooLong
	delayUnreadable  = protocol.QueueDelayUnreadable
	headerFormats    = protocol.QueueHeaderFormats
	priorityOutside  = protocol.QueuePriorityOutside
	retentionLetters = protocol.QueueRetentionLetters
)

// queueRules are the settings above, apart from DelayMax. None of them makes a group a queue.
var queueRules = []Setting{
	{Name: delayTooLong, Type: String, Default: "refuse", Valid: []string{"refuse", "shorten"}, TroupeOnly: true,
		Doc: "With refuse, a record that is delayed beyond share.delay.max.ms becomes a dead letter or waits. " +
			"With shorten, it is delivered after that maximum."},
	{Name: delayUnreadable, Type: String, Default: "refuse", Valid: []string{"refuse", "ignore"}, TroupeOnly: true,
		Doc: "With refuse, a record whose delay cannot be read becomes a dead letter or waits. " +
			"With ignore, the header counts as absent."},
	{Name: headerFormats, Type: String, Default: "printed", Valid: []string{"basic", "printed", "all"},
		TroupeOnly: true,
		Doc: "Formats of the headers for priority, delay and TTL. " +
			"With basic, only whole numbers and RFC 3339 are read. " +
			"printed adds what Python, JavaScript, Java and Go print, and all adds durations such as 1d."},
	{Name: priorityOutside, Type: String, Default: "clamp", Valid: []string{"clamp", "ignore"}, TroupeOnly: true,
		Doc: "With clamp, a priority outside of 0 to 31 counts as the nearest of the two. " +
			"With ignore, the header counts as absent."},
	{Name: retentionLetters, Type: Boolean, Default: "true", TroupeOnly: true,
		Doc: "Whether a group with a dead-letter topic gets a letter for each unfinished record that retention " +
			"deletes, and holds back compaction."},
}
