package node

import (
	"log/slog"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

func logLevelOf(l setting.Layers) (level slog.Level) {
	_ = level.UnmarshalText([]byte(l.Text(setting.LogLevel))) // the table has checked it
	return level
}

// followLogLevel applies the level that the metadata gives this node. It logs a change under the
// lower of the two levels.
func (n *Node) followLogLevel() {
	img := n.currentImage()
	if img == nil {
		return
	}
	level := n.config.logLevel
	before, next := level.Level(), logLevelOf(img.Layers(n.config.ID, n.config.Values))
	if next == before {
		return
	}
	level.Set(min(before, next))
	n.log.Info("the log level changes", "from", before, "to", next)
	level.Set(next)
}

// auditLevel is the level of the audit log. It never rises above that of the node's own
// configuration, so a client that may change settings cannot hide what it does.
type auditLevel struct {
	configured slog.Level
	inForce    slog.Leveler
}

// Level implements slog.Leveler.
func (a auditLevel) Level() slog.Level { return min(a.configured, a.inForce.Level()) }
