package metadata

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// checkTieredStream refuses to tier the streams that need all of their messages on disk. A topic
// that has such settings from an earlier release can still be changed.
func checkTieredStream(own, next image.Overrides) error {
	if why := needsDisk(next); why != "" && why != needsDisk(own) {
		return errors.New("remote.storage.enable: " + why)
	}
	return nil
}

// needsDisk returns why a topic that asks for tiering cannot have its stream; empty if it can.
func needsDisk(o image.Overrides) string {
	switch s := setting.ParseStream(o["nats.stream"]); {
	case !setting.AsksForTiering(o):
	case s.Config.Counter:
		return "a stream with allow_msg_counter cannot be tiered, because each publish would wait for the object store"
	case !s.Shared && slices.Contains(setting.Elements(o["cleanup.policy"]), "compact"):
		return "a stream with max_msgs_per_subject 1, such as a key-value bucket without a history, is compacted and cannot be tiered"
	}
	return ""
}
