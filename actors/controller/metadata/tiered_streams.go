package metadata

import (
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
)

// checkTieredStream refuses to make a topic both tiered and a stream. A stream reads only the disk,
// and would lose the messages that leave it. A topic that has both settings from an earlier release
// can still be changed.
func checkTieredStream(own, next image.Overrides) error {
	both := func(o image.Overrides) bool {
		return config.IsStream(o) && strings.EqualFold(strings.TrimSpace(o["remote.storage.enable"]), "true")
	}
	if both(next) && !both(own) {
		return errors.New("remote.storage.enable: a JetStream stream cannot be tiered, because NATS clients read only the disk. " +
			"Use a topic without nats.subjects and nats.stream, or leave tiering off")
	}
	return nil
}
