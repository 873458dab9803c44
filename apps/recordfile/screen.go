package recordfile

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// clockSlackMillis is how far a broker's clock may differ from the client's.
const clockSlackMillis = 60_000

// Screen finds the records that a topic may refuse for their timestamps or schemas.
//
// A broker refuses a whole batch, while those of other partitions are written. One bad record would
// leave holes before it, and records after it, so that no --skip could continue. A record that is
// in doubt must therefore be written alone, after all earlier ones are acknowledged.
type Screen struct {
	// IsImport is set to doubt every plain key or value whose content the topic checks.
	IsImport bool

	beforeMillis, afterMillis int64
	parts                     [2]partScreen
}

// partScreen is for the keys or the values.
type partScreen struct {
	name string
	// checksID is set for any validation, and checksContent if plain JSON can pass it.
	checksID, checksContent bool
	// tried has the schemas of earlier records. The zero ID stands for none.
	tried map[wire.SchemaID]bool
}

// NewScreen returns the screen for a topic's settings. Missing ones have their defaults.
func NewScreen(settings map[string]string) *Screen {
	limit := func(name string, usual int64) int64 {
		if settings["message.timestamp.type"] == "LogAppendTime" {
			return math.MaxInt64
		}
		if n, err := strconv.ParseInt(settings[name], 10, 64); err == nil {
			return n
		}
		return usual
	}
	s := &Screen{beforeMillis: limit("message.timestamp.before.max.ms", math.MaxInt64),
		afterMillis: limit("message.timestamp.after.max.ms", time.Hour.Milliseconds())}
	for i, name := range []string{"key", "value"} {
		depth := settings["schema."+name+".validation"]
		hasAlias := settings["confluent."+name+".schema.validation"] == "true" ||
			settings["redpanda."+name+".schema.id.validation"] == "true"
		s.parts[i] = partScreen{name, hasAlias || (depth != "" && depth != "none"), depth == "payload",
			map[wire.SchemaID]bool{}}
	}
	return s
}

// Foresee returns the refusal that the settings predict for a record.
func (s *Screen) Foresee(r *kgo.Record, now time.Time) error {
	if isOutside(r, now, s.beforeMillis, s.afterMillis) {
		return kerr.InvalidTimestamp
	}
	for i, part := range partsOf(r) {
		if p := &s.parts[i]; p.checksID && !p.checksContent && part.Data != nil {
			if _, hasID := part.LikelySchemaID(); !hasID {
				return fmt.Errorf("the %s names no schema, which the topic's schema.%[1]s.validation requires", p.name)
			}
		}
	}
	return nil
}

// IsRisky reports whether a record must be written alone. It takes earlier records for accepted.
func (s *Screen) IsRisky(r *kgo.Record, now time.Time) bool {
	narrow := func(limit int64) int64 { return limit - min(limit/10, clockSlackMillis) }
	isInDoubt := isOutside(r, now, narrow(s.beforeMillis), narrow(s.afterMillis))
	for i, part := range partsOf(r) {
		if p := &s.parts[i]; p.checksID && part.Data != nil {
			id, hasID := part.LikelySchemaID()
			isInDoubt = isInDoubt || !p.tried[id] || (!hasID && s.IsImport)
			p.tried[id] = true
		}
	}
	return isInDoubt
}

func partsOf(r *kgo.Record) [2]rest.Part {
	return [2]rest.Part{{IsKey: true, Data: r.Key, Headers: r.Headers}, {Data: r.Value, Headers: r.Headers}}
}

// isOutside reports whether a record has a timestamp that is too far from now.
func isOutside(r *kgo.Record, now time.Time, beforeMillis, afterMillis int64) bool {
	millis := r.Timestamp.UnixMilli()
	return millis >= 0 && (now.UnixMilli()-millis > beforeMillis || millis-now.UnixMilli() > afterMillis)
}
