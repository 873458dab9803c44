package transform

import (
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/shared/datepattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func filter() *class {
	return &class{Name: javaPackage + "Filter", New: func(connect.Use) (connect.Transform, error) {
		return func(*connect.Record) (bool, error) { return false, nil }, nil
	}}
}

func regexRouter() *class {
	return &class{Name: javaPackage + "RegexRouter", Settings: []connect.Setting{
		{Name: "regex", IsRequired: true, Doc: "A regular expression for the whole topic."},
		{Name: "replacement", IsRequired: true, Doc: "The new topic, with $1 or ${name} for groups."},
	}, New: func(u connect.Use) (connect.Transform, error) {
		w, err := newRewriter(u.Config, "regex", "replacement")
		topics := w.cached()
		return func(r *connect.Record) (keep bool, err error) {
			r.Topic, err = topics.get(r.Topic)
			return true, err
		}, err
	}}
}

func timestampRouter() *class {
	return &class{Name: javaPackage + "TimestampRouter", Settings: []connect.Setting{
		{Name: "topic.format", Default: "${topic}-${timestamp}", Doc: "The new topic."},
		{Name: "timestamp.format", Default: "yyyyMMdd", Doc: "A pattern of Java's SimpleDateFormat, in UTC."},
	}, New: func(u connect.Use) (connect.Transform, error) {
		dates, err := datepattern.Parse(trimmed(u.Config, "timestamp.format"))
		if err != nil {
			return nil, connect.Invalid("timestamp.format", "%v", err)
		}
		format := trimmed(u.Config, "topic.format")
		return func(r *connect.Record) (bool, error) {
			t, has := timestampOf(r, u.IsSink)
			if !has {
				return false, errors.New("the record has no timestamp")
			}
			dated := strings.ReplaceAll(format, "${timestamp}", string(dates.Append(make([]byte, 0, 32), t.UTC())))
			r.Topic = strings.ReplaceAll(dated, "${topic}", r.Topic)
			return true, nil
		}, nil
	}}
}
