package setting

const (
	// LogLevel is the setting with the minimum severity of a node's log lines.
	LogLevel = "log.level"
	// RootLogger is the name of LogLevel among the loggers of a broker.
	RootLogger = "root"
)
