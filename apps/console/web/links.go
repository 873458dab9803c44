package web

import (
	"strconv"
	"strings"
)

// Sections do not import each other. These are the addresses by which they refer to each other.

// TopicURL returns the address of a topic.
func TopicURL(topic string) string { return URL("topic", "name", topic) }

// RecordsURL returns the address of a topic's newest records.
func RecordsURL(topic string) string { return URL("records", "topic", topic) }

// RecordURL returns the address of a record.
func RecordURL(topic string, partition int32, offset int64) string {
	return URL("record", "topic", topic, "partition", strconv.Itoa(int(partition)), "offset", strconv.FormatInt(offset, 10))
}

// GroupURL returns the address of a group.
func GroupURL(group string) string { return URL("group", "name", group) }

// QueueURL returns the address of a share group.
func QueueURL(group string) string { return URL("queue", "name", group) }

// NodeURL returns the address of a node.
func NodeURL(id int32) string { return URL("node", "id", strconv.Itoa(int(id))) }

// TransactionURL returns the address of a transactional ID.
func TransactionURL(id string) string { return URL("transaction", "id", id) }

// MirrorURL returns the address of a mirror.
func MirrorURL(name string) string { return URL("mirror", "name", name) }

// SubjectURL returns the address of a subject's latest schema.
func SubjectURL(subject string) string { return URL("subject", "name", subject) }

// IsInternalTopic reports whether lists and counts leave out a topic. Brokers do not mark _schemas.
func IsInternalTopic(name string) bool { return strings.HasPrefix(name, "__") || name == "_schemas" }

// TopicPage returns a page of a topic with the tabs that lead to the others.
func TopicPage(topic string) *Page {
	return &Page{Title: topic, Parents: []Link{{Text: "Topics", URL: URL("topics")}}, Tabs: []Link{
		{Text: "Overview", URL: TopicURL(topic)},
		{Text: "Records", URL: RecordsURL(topic)},
		{Text: "Partitions", URL: URL("partitions", "topic", topic)},
		{Text: "Clients", URL: URL("topic-clients", "topic", topic)},
		{Text: "Settings", URL: URL("topic-settings", "topic", topic)},
	}}
}
