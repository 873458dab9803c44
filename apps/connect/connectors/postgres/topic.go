package postgres

import "github.com/troupe-broker/troupe/apps/connect/database/jdbc"

// TopicName replaces each character that no topic can have.
func TopicName(name string) string { return jdbc.TopicName(name) }
