package metadata

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// alterLogger changes the log level of one broker, which Kafka's tools call its root logger.
func alterLogger(t *task, r *message.AlterResource, replace bool) message.Problem {
	if replace || r.Name == "" {
		return refuse(message.InvalidRequest, "Loggers are changed with IncrementalAlterConfigs, for one broker.")
	}
	broker := &message.AlterResource{Resource: message.Resource{Kind: message.ResourceBroker, Name: r.Name}}
	for _, op := range r.Ops {
		if op.Name != setting.RootLogger {
			return refuse(message.InvalidRequest,
				"Log levels of single loggers cannot be set: set %s, or the broker's %s.", setting.RootLogger, setting.LogLevel)
		}
		op.Name = setting.LogLevel
		if op.Value != nil {
			op.Value = new(strings.ToLower(*op.Value))
		}
		broker.Ops = append(broker.Ops, op)
	}
	return t.alterResource(broker, false)
}
