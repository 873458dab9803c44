package mirror

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// sourceEditions follows the source's feature level, on which the editions of its queues depend.
type sourceEditions struct {
	// level is Level4, or Level5 for any higher level; 0 until the source has answered.
	level message.Level
	// askedFor is the time of the last cut for which the source was asked.
	askedFor time.Time
}

// refresh asks once for each cut, until the source has left Level4. An error leaves the last
// answer, since a failover must not need the source.
func (e *sourceEditions) refresh(ctx context.Context, source *cluster, cut *mirroring.Cut) {
	if e.level > message.Level4 || len(cut.GroupSettings) == 0 || cut.Time.Equal(e.askedFor) || source.kafka == nil {
		return
	}
	e.askedFor = cut.Time
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	switch isBelow, err := level.IsBelow(ctx, source.kafka, int16(message.Level5)); {
	case err != nil:
	case isBelow:
		e.level = message.Level4
	default:
		e.level = message.Level5
	}
}

// keep returns the settings with which a group of the source has the same edition here. A cluster
// that cannot store editions gets none added.
func (e sourceEditions) keep(values map[string]string, img *image.Image) map[string]string {
	from, to := e.level, img.RecordedLevel()
	if from == 0 || to < message.SettingLevel(setting.Edition) {
		from = to
	}
	return setting.KeepEdition(values, int(from), int(to))
}
