package state

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"
)

// unnamedKey identifies a file by its settings, which have neither a name nor a secret.
func unnamedKey(settings map[string]string) string {
	encoded, _ := json.Marshal(settings) // strings cannot fail
	sum := sha256.Sum256(encoded)
	return nameKey("unnamed", hex.EncodeToString(sum[:]))
}

// LastName returns the name under which a file with these settings has last run, or "".
func (o *Offsets) LastName(settings map[string]string) (name string) {
	if !o.IsLoaded() {
		return ""
	}
	value, _ := o.table.Get(unnamedKey(settings))
	_ = json.Unmarshal(value, &name) // there may be no record
	return name
}

// LastNameRecord returns the record that [Offsets.LastName] reads.
func (o *Offsets) LastNameRecord(settings map[string]string, name string) *kgo.Record {
	value, _ := json.Marshal(name) // a string cannot fail
	return o.rawRecord(unnamedKey(settings), value)
}
