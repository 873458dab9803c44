// Package values turns the columns of MySQL and MariaDB into Debezium's schemas, and their cells in
// the binlog and in snapshots into values. It has no stable API.
//
// A reader for the cell's encoding makes a datum, and a form that follows the settings converts it.
package values

import (
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/charset"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// UnsignedSetting chooses the form of a BIGINT UNSIGNED.
const UnsignedSetting = "bigint.unsigned.handling.mode"

// Settings returns those that [Options] reads besides the common ones of capture.
func Settings() []connect.Setting {
	return []connect.Setting{
		{Name: cdc.TimeMode, Default: "adaptive_time_microseconds", Doc: "The form of dates and times.",
			Choices: []string{"adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"}},
		{Name: UnsignedSetting, Default: "precise", Choices: []string{"long", "precise"},
			Doc: "Whether a BIGINT UNSIGNED is an int64 or a decimal."},
		{Name: "enable.time.adjuster", Kind: connect.Boolean, Default: "false",
			Doc: "Moves dates in the years 0 to 99 to 1970 to 2069."},
		{Name: "include.schema.comments", Kind: connect.Boolean, Default: "false",
			Doc: "Puts the comments of columns in their schemas."},
		{Name: "converters", Kind: connect.List,
			Doc: "Names for Debezium's built-in converters, each with its class in NAME.type."},
	}
}

// Options are the settings that shape values.
type Options struct {
	*core.Options
	converters []converter
	// isAsked is set in the options with which a converter makes a form.
	isAsked bool
}

// NewOptions parses the [Settings]. It returns options with an error too.
func NewOptions(common *core.Options) (*Options, error) {
	converters, err := parseConverters(common.Config)
	return &Options{Options: common, converters: converters}, err
}

// Describe returns a table with its columns and key, for [core.Options.Prepare]. It decodes the
// rows of a table map that fits the definition, or with nil the results of [Select].
func (o *Options) Describe(definition *schema.Table, logged *replication.TableMapEvent) (*core.Table, error) {
	t := &core.Table{Schema: definition.Name.Database, Name: definition.Name.Table}
	for _, c := range definition.Columns {
		t.Columns = append(t.Columns, &core.Column{Name: c.Name, Inputs: definition.InputsOf(&c)})
	}
	t.Key = o.CustomKey(t)
	if t.Key == nil {
		for _, name := range definition.Key {
			t.Key = append(t.Key, definition.Position(name))
		}
	}
	for i, column := range t.Columns {
		c, own := &definition.Columns[i], *o
		if slices.Contains(t.Key, i) {
			own.Options = o.WithExactHeaders()
		}
		read, err := readerOf(definition, logged, i)
		if err == nil {
			err = own.describeColumn(column, t.String(), c, read)
		}
		if err == nil && slices.Contains(t.Key, i) && kindOf(c) == kindText {
			o.guardTextKey(column, t.String(), c.Charset, read)
		}
		if err != nil && !slices.Contains(t.Key, i) && !o.AllowsColumn([]string{t.String()}, c.Name) {
			column.Codec = core.TextCodec("")
		} else if err != nil {
			return nil, fmt.Errorf("the column %s.%s cannot be captured, so convert it or add it to "+
				"column.exclude.list: %w", t, c.Name, err)
		}
	}
	return t, nil
}

// guardTextKey makes a key's decoder fail at a text that another key could equal in Unicode.
func (o *Options) guardTextKey(column *core.Column, table, charsetName string, read reader) {
	decode, convertsBack := column.Codec.Decode, charset.Checker(charsetName)
	loss := connect.Loss{Table: table, Column: column.Name, Remedy: "convert the column to utf8mb4",
		Cause: "a key does not convert back from Unicode to " + charsetName + ", so different rows could replace each other"}
	column.Codec.Decode = func(cell string) (any, bool) {
		value, isExact := decode(cell)
		text, isText := value.(string)
		if !isText {
			return value, isExact
		}
		if d, _ := read(cell); !convertsBack(d.text, text) { // decode has read it without an error
			if err := o.Losses.Check(loss); err != nil {
				return err, false
			}
		}
		return value, isExact
	}
}

func readerOf(definition *schema.Table, logged *replication.TableMapEvent, i int) (reader, error) {
	if logged == nil {
		return queryReader(&definition.Columns[i]), nil
	}
	return binlogReader(&definition.Columns[i], logged.ColumnType[i], logged.ColumnMeta[i])
}

// Key returns some cells of a row as parameters for their [Placeholder]. logged is as for Describe.
func Key(definition *schema.Table, logged *replication.TableMapEvent, columns []int,
	row []core.Cell) ([]string, error) {
	key := make([]string, len(columns))
	for n, i := range columns {
		read, err := readerOf(definition, logged, i)
		if err != nil {
			return nil, err
		}
		d, err := read(row[i].Text)
		if err != nil {
			return nil, err
		}
		key[n] = keyText(&definition.Columns[i], d)
	}
	return key, nil
}

func (o *Options) describeColumn(column *core.Column, table string, c *schema.Column, read reader) error {
	f, err := o.formOf(c)
	if err != nil {
		return err
	}
	for _, replace := range o.converters {
		if replaced := replace(&Options{Options: o.Options, isAsked: true}, table+"."+c.Name, c, f); replaced != nil {
			f = replaced
			break
		}
	}
	if o.Bool("include.schema.comments") && c.Comment != "" {
		f.Doc = c.Comment
	}
	column.Codec = f.Codec
	column.Codec.Decode = func(cell string) (any, bool) {
		d, err := read(cell)
		if err != nil {
			return err, false
		}
		return f.convert(d)
	}
	k := kindOf(c)
	column.IsText = k == kindText || k == kindEnum || k == kindSet
	column.IsBinary = k == kindBinary
	column.Length = lengthOf(c)
	if o.PropagatesType(table, c.Name, c.Declared.Name) {
		column.Field = column.TypedSchema(c.Declared.Name, sizeOf(c.Declared.Length), sizeOf(c.Declared.Scale))
		if f.Doc != "" && f.Doc == c.Comment {
			column.Field.Parameters["__debezium.source.column.comment"] = c.Comment
		}
		f.Schema = *column.Field // structs point to it
	}
	return nil
}

// lengthOf returns the length that limits the hash of a column.
func lengthOf(c *schema.Column) int {
	const unlimited = 1<<31 - 1
	if c.Length == 0 {
		return unlimited
	}
	return c.Length
}

func sizeOf(declared *int) int {
	if declared == nil {
		return core.NoSize
	}
	return *declared
}
