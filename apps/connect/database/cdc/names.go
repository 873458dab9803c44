package cdc

// Names of Debezium's logical types. Each comment has the physical type and its meaning.
const (
	DateName           = "io.debezium.time.Date"           // int32, days since 1970
	TimeName           = "io.debezium.time.Time"           // int32, milliseconds since midnight
	MicroTimeName      = "io.debezium.time.MicroTime"      // int64
	NanoTimeName       = "io.debezium.time.NanoTime"       // int64
	TimestampName      = "io.debezium.time.Timestamp"      // int64, milliseconds since 1970
	MicroTimestampName = "io.debezium.time.MicroTimestamp" // int64
	NanoTimestampName  = "io.debezium.time.NanoTimestamp"  // int64
	ZonedTimeName      = "io.debezium.time.ZonedTime"      // string, 10:34:56.5Z
	ZonedTimestampName = "io.debezium.time.ZonedTimestamp" // string, ISO 8601, infinity or -infinity
	IsoDateName        = "io.debezium.time.IsoDate"        // string, 2024-02-29Z
	IsoTimeName        = "io.debezium.time.IsoTime"        // string, 12:34:56.5Z
	IsoTimestampName   = "io.debezium.time.IsoTimestamp"   // string, 2024-02-29T12:34:56.5Z
	MicroDurationName  = "io.debezium.time.MicroDuration"  // int64, with months of 30.4375 days
	IntervalName       = "io.debezium.time.Interval"       // string, P1Y2M3DT4H5M6.7S

	VariableDecimalName = "io.debezium.data.VariableScaleDecimal" // struct of scale and value
	UUIDName            = "io.debezium.data.Uuid"                 // string
	JSONName            = "io.debezium.data.Json"                 // string
	XMLName             = "io.debezium.data.Xml"                  // string
	LtreeName           = "io.debezium.data.Ltree"                // string
	EnumName            = "io.debezium.data.Enum"                 // string, one of "allowed"
	BitsName            = "io.debezium.data.Bits"                 // bytes, little-endian
	PointName           = "io.debezium.data.geometry.Point"       // struct of x, y, wkb and srid
)

// Debezium writes infinite timestamps as these numbers, or as numbers beyond them.
const Infinity, NegativeInfinity = 9223372036825200000, -9223372036832400000

// Debezium writes infinite dates as these numbers.
const InfiniteDate, NegativeInfiniteDate = 2146033979, -2147472691
