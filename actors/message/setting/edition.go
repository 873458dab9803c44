package setting

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Edition is a group setting that releases up to 0.7.0 have stored. It names the release whose
// defaults a queue has. No request can set it.
const Edition = "share.edition"

// Edition04Level is the feature level at which a queue without that setting has the edition 0.4.
const Edition04Level = 4

// WithoutEdition returns a group's overrides with ordinary settings in place of its edition. level
// is the feature level at which they were stored. The result is own itself if nothing changes.
//
// The rules of edition 0.4 must stay, since they decide what stored jobs mean: a TTL header that
// was ignored would otherwise expire a waiting job. The edition's author becomes their author.
func WithoutEdition(own map[string]string, level int) map[string]string {
	edition, isStored := own[Edition]
	if !isStored && level != Edition04Level {
		return own
	}
	next := maps.Clone(own)
	delete(next, Edition)
	delete(next, AuthorPrefix+Edition)
	if (isStored && strings.TrimSpace(edition) != "0.4") || !isQueue(own) {
		return next
	}
	holdsRetention := isTrue(strings.TrimSpace(own[RetentionHold]))
	for name, value := range protocol.QueueRules04() {
		// No release has held back retention without writing the letters.
		if _, isSet := own[name]; isSet || (name == retentionLetters && holdsRetention) {
			continue
		}
		next[name] = value
		if author, ok := own[AuthorPrefix+Edition]; ok && slices.Contains(Authored, name) {
			next[AuthorPrefix+name] = author
		}
	}
	return next
}

// RefuseEdition returns the error for a request or a file that names Edition.
func RefuseEdition() error {
	return kafkaErrorf("%s no longer exists: leave it out. In place of 0.4, set %s", Edition,
		protocol.SettingsText(protocol.QueueRules04()))
}
