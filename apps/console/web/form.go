package web

import "slices"

// Form is a block with fields.
type Form struct {
	Title  string
	Fields []Field
	// Submit is the text of its button; empty: "Continue".
	Submit string
	// Path is where it is sent; empty: to the address of its page.
	Path string
	// IsQuery is set for a form that only chooses what to show. Its fields are in a line, and become
	// the address.
	IsQuery bool
	// Cancel is the address of a link beside the button; empty: there is none.
	Cancel string
}

func (*Form) templateName() string { return "form" }

// FieldKind is the kind of a field's input.
type FieldKind string

// Kinds of fields. The zero value is a line of text.
const (
	Area     FieldKind = "area"
	Choice   FieldKind = "choice"
	Checkbox FieldKind = "checkbox" // its value is "on" or empty
	// Password is never filled in by the server.
	Password FieldKind = "password"
	hidden   FieldKind = "hidden"
)

// Field is a field of a form.
type Field struct {
	Name, Label, Value string
	Kind               FieldKind
	// Hint is a sentence below it, and Example is shown while it is empty.
	Hint, Example string
	// Options are those of a Choice, or suggestions for a line of text.
	Options  []Option
	Required bool
	// Rows is the height of an Area; 0: six lines.
	Rows int
	// Short fields share a line.
	Short bool
	// Autocomplete is the attribute of that name; empty: "off".
	Autocomplete string
}

// Option is a choice. Without a label it shows its value.
type Option struct{ Value, Label string }

// Options returns options that show their values.
func Options(values ...string) (all []Option) {
	for _, v := range values {
		all = append(all, Option{Value: v})
	}
	return all
}

// Hidden returns a field that passes a value on. Browsers change the line ends in it, so a name
// belongs in the address.
func Hidden(name, value string) Field { return Field{Name: name, Value: value, Kind: hidden} }

// refill returns the form with the values that were sent.
func (f *Form) refill(r *Request) *Form {
	filled := *f
	filled.Fields = slices.Clone(f.Fields)
	for i := range filled.Fields {
		field := &filled.Fields[i]
		field.Value = r.HTTP.PostForm.Get(field.Name)
	}
	return &filled
}
