package setting

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"
)

const isolationLevel = "share.isolation.level"

// Implied has the protections that the safeguards add to a share group, where it has no setting of
// its own. Nobody has asked for them, so they give way to rights, limits and a short disk.
type Implied struct {
	// Topic: the dead-letter topic is named after the group, and the broker creates it.
	Topic bool
	// Copies: dead letters have their records.
	Copies bool
	// Hold: unfinished records outlast a retention.ms that nobody has set.
	Hold bool
	// RemovalLetters: unfinished records that retention deletes become dead letters.
	RemovalLetters bool
}

// Implied returns the protections of a share group with these overrides.
func (l Layers) Implied(own map[string]string) Implied {
	if !l.Bool(Safeguards) {
		return Implied{}
	}
	lacks := func(name string) bool {
		_, isSet := own[name]
		return !isSet
	}
	return Implied{Topic: lacks(DeadLetterTopic), Copies: lacks(DeadLetterCopy), Hold: lacks(RetentionHold),
		RemovalLetters: lacks(DeadLetterTopic) && isTrue(l.value(OfGroup, retentionLetters, own))}
}

// GroupDefault returns a group's default for a setting, where it differs from the table's. ok is
// false for any other setting, and if the group has a value of its own.
func (l Layers) GroupDefault(group, name string, own map[string]string) (value string, ok bool) {
	if _, isSet := own[name]; isSet {
		return "", false
	}
	switch name {
	case DelayMax:
		return "-1", isQueue(own)
	case DeadLetterTopic:
		return impliedLetterTopic(l.Text(DeadLetterPrefix), group), l.Bool(Safeguards)
	case DeadLetterCopy:
		return "true", l.Bool(Safeguards)
	case isolationLevel:
		return "read_committed", l.Bool(Safeguards)
	}
	return "", false
}

// impliedLetterTopic returns the name that troupe queue create would choose. A group whose name
// cannot be part of a topic's gets a similar one, with a hash.
func impliedLetterTopic(prefix, group string) string {
	const nameBytesMax, hashBytes = 249, 8
	prefix = cmp.Or(prefix, "dlq.") // the group's name alone is often that of its topic
	name := prefix + strings.Map(func(r rune) rune {
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		if isLetter || strings.ContainsRune("0123456789._", r) {
			return r
		}
		return '-'
	}, group)
	if name == prefix+group && len(name) <= nameBytesMax {
		return name
	}
	hash := sha256.Sum256([]byte(group))
	return fmt.Sprintf("%.*s-%x", nameBytesMax-1-2*hashBytes, name, hash[:hashBytes])
}
