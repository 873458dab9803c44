package columnar

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// avroLayout turns a schema into the columns that Java's connectors write by way of Avro. Columns
// can be required, and only Kafka's own logical types have an annotation.
type avroLayout struct {
	builder
	// lists have two levels, unless any of them has optional items.
	lists            []*column
	hasOptionalItems bool
}

// avroTable returns the table for a struct, with its Avro schema for readers that use parquet-avro.
func avroTable(s *connect.Schema, hasMetadata bool) (*table, error) {
	var l avroLayout
	top := l.avroColumn(s, 0)
	if l.err != nil {
		return nil, l.err
	}
	for _, list := range l.lists {
		list.hasTwoLevels = !l.hasOptionalItems
	}
	required := *s
	required.Optional = false
	avro, err := convert.NewAvroCodec(&required, hasMetadata)
	if err != nil {
		return nil, err
	}
	t := newTable(top)
	t.name = cmp.Or(s.Name, "io.confluent.connect.avro.ConnectDefault")
	t.avroSchema = avro.Text
	return t, nil
}

func (l *avroLayout) avroColumn(s *connect.Schema, depth int) *column {
	if s == nil || l.err != nil || depth >= depthMax || s.Type == connect.TypeStruct && len(s.Fields) == 0 {
		l.err = cmp.Or(l.err, fmt.Errorf("the schema has a struct without fields, or more than %d levels", depthMax))
		return &column{}
	}
	c := &column{kind: s.Type}
	switch s.Type {
	case connect.TypeArray:
		c.children = []*column{l.avroColumn(s.Items, depth+1)}
		l.lists = append(l.lists, c)
		l.hasOptionalItems = l.hasOptionalItems || !c.children[0].isRequired
	case connect.TypeMap:
		c.children = []*column{l.avroColumn(s.Keys, depth+1), l.avroColumn(s.Items, depth+1)}
		c.children[0].name = "key"
		c.children[1].name = "value"
		c.isEntryList = !c.children[0].isRequired || s.Keys.Type != connect.TypeString
		l.lists = append(l.lists, c)
	case connect.TypeStruct:
		for i, f := range s.Fields {
			c.children = append(c.children, l.avroColumn(f.Schema, depth+1))
			c.children[i].name = scrub.Name(f.Name)
			if s.Name == "io.confluent.connect.avro.Union" {
				c.children[i].name = "member" + strconv.Itoa(i)
			}
		}
	default:
		c = l.count(avroLeaf(s))
	}
	c.isRequired = !s.Optional
	return c
}

func avroLeaf(s *connect.Schema) *column {
	const usualPrecision = 64
	bare := &connect.Schema{Type: s.Type}
	if s.Name == connect.DateName || s.Name == connect.TimeName || s.Name == connect.TimestampName {
		bare.Name = s.Name
	}
	c := schemaLeaf(bare)
	precision, _ := strconv.Atoi(s.Parameters["connect.decimal.precision"])
	precision = cmp.Or(precision, usualPrecision)
	switch scale, isDecimal := convert.DecimalScale(s); {
	case isDecimal && scale >= 0 && scale <= precision:
		c.leaf = parquet.Decimal(scale, precision, parquet.ByteArrayType)
	case s.Type <= connect.TypeInt16:
		c.leaf = parquet.Leaf(parquet.Int32Type)
	case s.Type == connect.TypeString && s.Parameters["io.confluent.connect.avro.Enum"] != "":
		c.leaf = parquet.Enum()
	}
	return c
}

// twoLevelList is a list in Parquet's older form, whose items are the repeated field itself.
type twoLevelList struct{ parquet.Group }

func (twoLevelList) Type() parquet.Type { return parquet.List(parquet.String()).Type() }

func (c *column) listOf(items parquet.Node) parquet.Node {
	if c.hasTwoLevels {
		return twoLevelList{parquet.Group{"array": parquet.Repeated(items)}}
	}
	return parquet.List(items)
}
