package transform

import (
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// behavior lists the changes that a Java class makes to a transform, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// limitsNullLevels replaces null only in the levels of structs that the transform reads.
	limitsNullLevels bool

	// typesDeletes gives the null that replaces a delete the schema of its row, except with
	// delete-to-tombstone. This field and the following ones are for ExtractNewRecordState.
	typesDeletes bool
	// passesMessages leaves the event of a logical message as it is, instead of dropping it.
	passesMessages bool
	// keepsTopicOnBlank does not route a row whose route.by.field is null or blank.
	keepsTopicOnBlank bool
	// dropsAddedDefaults removes the defaults from the schemas of add.fields.
	dropsAddedDefaults bool
	// fallsBackToEvent looks in the event itself for an added field that its parent lacks.
	fallsBackToEvent bool
}

func behaviorOf(u connect.Use) behavior {
	if !u.IsJava {
		return behavior{}
	}
	return behavior{
		limitsNullLevels:   true,
		typesDeletes:       true,
		passesMessages:     true,
		keepsTopicOnBlank:  true,
		dropsAddedDefaults: true,
		fallsBackToEvent:   true,
	}
}

// javaLevels returns the number of levels of structs in which a transform of Java replaces null.
func javaLevels(transform string) int {
	switch transform {
	case "HoistField":
		return 0
	case "Flatten":
		return convert.AllLevels
	}
	return 1
}
