package tablestatus

// The details in which every source reports that copies of a table may differ from it.
const (
	MissingDeletes = "missing deletes"
	MissingRows    = "missing rows"
	MissingChanges = "missing changes"
	MissingValues  = "missing values"
)

// Loss returns the gravest loss in the details of a source's or sink's task, or "".
func Loss(details map[string]string) string {
	for _, name := range []string{"lost", MissingRows, MissingDeletes, MissingValues, MissingChanges} {
		if detail := details[name]; detail != "" {
			return name + ": " + detail
		}
	}
	return ""
}
