package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// Option changes a codec. A mistake in the options or the type is the error of each use of the
// codec, marked with sdk.Stop.
type Option struct{ apply func(*options) error }

type options struct {
	// subject returns the subject for a topic, which can be empty, and the name of a record's type.
	// It is nil for TOPIC-key and TOPIC-value.
	subject    func(topic, record string) (string, error)
	name       string
	text       string
	references []sr.SchemaReference
	lookupOnly bool
	normalize  bool
	useLatest  bool
	rounds     bool
}

func newOptions(given []Option) (o options, err error) {
	for _, option := range given {
		if option.apply != nil {
			err = errors.Join(err, option.apply(&o))
		}
	}
	if o.name != "" && o.text != "" {
		err = errors.Join(err, errors.New("schema.Name has no effect with schema.Text: write the name in the text"))
	}
	return o, err
}

var (
	errNoTopic = errors.New("the codec's own functions know no topic: pass the codec on as it is, or give it schema.Subject")
	errNoName  = errors.New("the schema has no name to make a subject of: use schema.Subject")
)

func subjectOption(subject func(topic, record string) (string, error)) Option {
	return Option{func(o *options) error {
		if o.subject != nil {
			return errors.New("two options choose the subject: keep one")
		}
		o.subject = subject
		return nil
	}}
}

// Subject keeps the schema in this subject, whatever the topic. The default is TOPIC-value, or
// TOPIC-key for keys. A subject in a context is written as ":.CONTEXT:NAME".
func Subject(name string) Option {
	if strings.Trim(name, ". ") == "" {
		return Option{func(*options) error { return fmt.Errorf("%q cannot be a subject", name) }}
	}
	return subjectOption(func(_, _ string) (string, error) { return name, nil })
}

// RecordNameStrategy takes the full name of the schema's type as the subject, whatever the topic.
func RecordNameStrategy() Option {
	return subjectOption(func(_, record string) (string, error) {
		if record == "" {
			return "", errNoName
		}
		return record, nil
	})
}

// TopicRecordNameStrategy takes TOPIC-NAME as the subject, with the full name of the schema's type.
func TopicRecordNameStrategy() Option {
	return subjectOption(func(topic, record string) (string, error) {
		switch {
		case topic == "":
			return "", errNoTopic
		case record == "":
			return "", errNoName
		}
		return topic + "-" + record, nil
	})
}

func (o *options) subjectFor(topic string, isKey bool, record string) (string, error) {
	switch {
	case o.subject != nil:
		return o.subject(topic, record)
	case topic == "":
		return "", errNoTopic
	case isKey:
		return topic + "-key", nil
	}
	return topic + "-value", nil
}

// Name sets the full name of an Avro record, such as "shop.Order", or the title of a JSON Schema.
// The default is the name of the Go type. Avro's versions of a record must have the same name.
func Name(full string) Option {
	return Option{func(o *options) error {
		o.name = full
		return nil
	}}
}

// Reference is a version of another subject that a schema's text refers to.
type Reference struct {
	// Name is what the text calls it: the full name of an Avro type, a $ref, or an imported file.
	Name    string
	Subject string
	Version int
}

// Text gives the schema, in place of the one that the Go type would give. The references must be
// registered.
func Text(schema string, references ...Reference) Option {
	references = slices.Clone(references)
	return Option{func(o *options) error {
		o.text = strings.TrimPrefix(schema, "\ufeff")
		if strings.TrimSpace(o.text) == "" {
			return errors.New("the text of the schema is empty")
		}
		o.references = nil
		for _, r := range references {
			if r.Name == "" || r.Subject == "" || r.Version < 1 {
				return fmt.Errorf("the reference %q needs a name, a subject and a version from 1", r.Name)
			}
			o.references = append(o.references, sr.SchemaReference{Name: r.Name, Subject: r.Subject, Version: r.Version})
		}
		return nil
	}}
}

// LookupOnly has a codec register nothing, as auto.register.schemas=false does. Writing then fails
// with ErrNotRegistered unless the subject has the schema.
func LookupOnly() Option {
	return Option{func(o *options) error {
		o.lookupOnly = true
		return nil
	}}
}

// UseLatest has a codec register nothing and write with the latest version of its subject, as
// use.latest.version=true does. That version must have the codec's name, or be a union with a
// branch of that name: see OneOf. The codec keeps the version for as long as it exists.
func UseLatest() Option {
	return Option{func(o *options) error {
		o.useLatest = true
		return nil
	}}
}

// Normalize has the registry normalize the schema, as normalize.schemas=true does.
func Normalize() Option {
	return Option{func(o *options) error {
		o.normalize = true
		return nil
	}}
}

// AllowRounding lets a codec round a number that a float cannot hold, as Java's do. Otherwise such
// a record is undecodable, and such a value is not written. Examples are 9007199254740993 in a
// float64, and 0.123456789 in a float32 or in Avro's float.
func AllowRounding() Option {
	return Option{func(o *options) error {
		o.rounds = true
		return nil
	}}
}
