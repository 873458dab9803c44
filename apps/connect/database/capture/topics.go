package capture

// OtherTopics returns those for heartbeats and for transaction records, even if they are off.
func (o *Options) OtherTopics() []string {
	return []string{o.heartbeats()().Topic, o.TopicName(o.Prefix, o.Text("topic.transaction"))}
}
