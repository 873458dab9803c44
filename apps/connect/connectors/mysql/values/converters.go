package values

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// converter is one of Debezium's built-in custom converters. It takes DATABASE.TABLE.COLUMN and the
// usual form, and returns nil for a column that it does not apply to.
type converter func(o *Options, name string, c *schema.Column, usual *form) *form

// converterParser reads the settings that begin with a converter's name.
type converterParser struct {
	prefix string
	values map[string]string
	errs   []error
}

func parseConverters(c connect.Config) (all []converter, err error) {
	for _, name := range c.List("converters") {
		p := &converterParser{prefix: name + ".", values: c.Below(name + ".")}
		class := strings.TrimSpace(p.values["type"])
		for _, module := range []string{"binlog", "mysql"} {
			class = strings.TrimPrefix(class, "io.debezium.connector."+module+".converters.")
		}
		switch class {
		case "TinyIntOneToBooleanConverter":
			all = append(all, p.tinyIntToBoolean())
		case "JdbcSinkDataTypesConverter":
			all = append(all, p.sinkTypes())
		case "ZeroDateFallbackConverter":
			all = append(all, p.zeroDates())
		default:
			p.refuse("type", "%q is not TinyIntOneToBooleanConverter, JdbcSinkDataTypesConverter or "+
				"ZeroDateFallbackConverter: %s", text.Clip(class, 100), connect.AdviceJavaWorker)
		}
		err = errors.Join(append(p.errs, err)...)
	}
	return all, err
}

func (p *converterParser) refuse(setting, format string, args ...any) {
	p.errs = append(p.errs, connect.Invalid(p.prefix+setting, format, args...))
}

func (p *converterParser) text(setting, otherwise string) string {
	return cmp.Or(strings.TrimSpace(p.values[setting]), otherwise)
}

func (p *converterParser) selector(setting, otherwise string) pattern.List {
	patterns, err := pattern.Compile(p.text(setting, otherwise))
	if err != nil {
		p.refuse(setting, "%v", err)
	}
	return patterns
}

func (p *converterParser) tinyIntToBoolean() converter {
	selected := p.selector("selector", ".*")
	checksLength := strings.EqualFold(p.text("length.checker", "true"), "true")
	return func(o *Options, name string, c *schema.Column, _ *form) *form {
		hasLength := !checksLength || sizeOf(c.Declared.Length) == 1
		if c.Type != "tinyint" || !hasLength || !selected.Match(name) {
			return nil
		}
		return o.booleanForm().of(c)
	}
}

func (p *converterParser) sinkTypes() converter {
	booleans := p.selector("selector.boolean", "")
	reals := p.selector("selector.real", "")
	texts := p.selector("selector.string", "")
	isSingle := !strings.EqualFold(p.text("treat.real.as.double", "true"), "true")
	return func(o *Options, name string, c *schema.Column, usual *form) *form {
		switch k := kindOf(c); {
		case k == kindInteger && booleans.Match(name):
			return newForm(connect.TypeInt16, "", func(d datum) (any, bool) {
				return int16(min(max(d.number, 0), 1)), true
			}).of(c)
		case k == kindFloat && reals.Match(name):
			return o.floatForm(isSingle).of(c)
		case k == kindText && texts.Match(name):
			return usual.with("__debezium.source.column.character_set", c.Charset)
		}
		return nil
	}
}

// fallbacks returns the times of the settings that have one. NULL has a nil entry.
func (p *converterParser) fallbacks() map[string]*time.Time {
	all := map[string]*time.Time{}
	for setting := range p.values {
		if !strings.HasPrefix(setting, "fallback.") && !strings.HasSuffix(setting, ".fallback") {
			continue
		}
		all[setting] = nil
		for _, layout := range []string{time.DateOnly, time.DateTime, time.RFC3339} {
			if t, err := time.Parse(layout, p.text(setting, "")); err == nil {
				all[setting] = new(t.UTC())
			}
		}
		if all[setting] == nil && !strings.EqualFold(p.text(setting, "NULL"), "NULL") {
			p.refuse(setting, "write NULL, 2000-01-31, 2000-01-31 12:00:00 or 2000-01-31T12:00:00Z")
		}
	}
	return all
}

func (p *converterParser) zeroDates() converter {
	const all = "date,datetime,timestamp"
	selected, fallbacks := p.selector("selector", ".*"), p.fallbacks()
	types := strings.Fields(strings.ReplaceAll(strings.ToLower(p.text("target.types", all)), ",", " "))
	if slices.ContainsFunc(types, func(name string) bool { return !slices.Contains(strings.Split(all, ","), name) }) {
		p.refuse("target.types", "choose from DATE, DATETIME and TIMESTAMP")
	}
	return func(_ *Options, name string, c *schema.Column, usual *form) *form {
		if !slices.Contains(types, c.Type) || !selected.Match(name) {
			return nil
		}
		at, isOwn := fallbacks["column."+name+".fallback"]
		if !isOwn {
			at = fallbacks["fallback."+c.Type]
		}
		return zeroDateForm(c, at, usual.Default != nil)
	}
}

// zeroDateForm writes a time, or null, for zero dates. Like Debezium, it ignores
// time.precision.mode.
func zeroDateForm(c *schema.Column, at *time.Time, hasDefault bool) *form {
	out := calendarOutput(&core.Options{}, c)
	if c.Type == "timestamp" {
		out = zonedOutput(time.RFC3339Nano)
	}
	var fallback any
	if at != nil {
		fallback, _ = out.Convert(*at)
	}
	f := newForm(out.Type, out.Name, func(d datum) (any, bool) {
		if t, isValid := d.time(); isValid {
			return out.Convert(t)
		}
		return fallback, true
	})
	f.Optional = c.IsNullable || at == nil
	if hasDefault {
		f.Default = fallback
	}
	return f
}
