package mirror

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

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
}

// refresh asks for the level that goes with a new cut, until the source has left Level4. After an
// error the cut must not be used, since its queues could get the wrong edition.
func (e *sourceEditions) refresh(ctx context.Context, source kmsg.Requestor, cut *mirroring.Cut) error {
	if e.level > message.Level4 || len(cut.GroupSettings) == 0 {
		return nil
	}
	switch isBelow, err := level.IsBelow(ctx, source, int16(message.Level5)); {
	case err != nil:
		return fmt.Errorf("the source does not report its feature level: %w", err)
	case isBelow:
		e.level = message.Level4
	default:
		e.level = message.Level5
	}
	return nil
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
