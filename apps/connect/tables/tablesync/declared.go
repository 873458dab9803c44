package tablesync

// TypeKind is how a type of PostgreSQL comes into a database.
type TypeKind string

// The kinds. A target can create all but a Given type and a TableRow.
const (
	Given     TypeKind = ""
	Extension TypeKind = "extension"
	Enum      TypeKind = "enum"
	Domain    TypeKind = "domain"
	Composite TypeKind = "composite"
	Range     TypeKind = "range"
	TableRow  TypeKind = "row"
)

// Declared is the type of a column in PostgreSQL. It has names and no SQL, since a target must not
// run what it reads from a topic. So a domain comes without its constraints and its default.
type Declared struct {
	// Schema and Name describe the items' type if IsArray is set.
	Schema  string `json:"schema"`
	Name    string `json:"name"`
	IsArray bool   `json:"array,omitempty"`
	// Modifier is atttypmod, which has the length or precision, or -1.
	Modifier int32 `json:"modifier"`
	// Collation is nil if it is the type's own.
	Collation *Collation `json:"collation,omitempty"`

	Kind      TypeKind `json:"kind,omitempty"`
	Extension string   `json:"extension,omitempty"`
	// Labels are in the order in which an enum sorts.
	Labels []string `json:"labels,omitempty"`
	// Parts has the base of a domain, the subtype of a range, or the fields of a composite type.
	Parts []Declared `json:"parts,omitempty"`
	// Field is the name of such a field.
	Field string `json:"field,omitempty"`
}

// Collation is a collation of PostgreSQL.
type Collation struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
	// ICULocale is set if it suffices to create the collation, together with IsLoose.
	ICULocale string `json:"icu_locale,omitempty"`
	// IsLoose is set if it takes different texts for equal.
	IsLoose bool `json:"loose,omitempty"`
}

// IsPlainText reports whether the type compares and sorts as text does.
func (t *Declared) IsPlainText() bool {
	if t.Collation == nil && t.Kind == Domain && len(t.Parts) == 1 {
		return t.Parts[0].IsPlainText()
	}
	return t.Collation == nil && t.Kind == Given && (t.Name == "text" || t.Name == "varchar")
}
