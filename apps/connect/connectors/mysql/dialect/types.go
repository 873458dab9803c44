package dialect

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"strconv"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

func (db *database) columnOf(f *mysql.Column) polling.Column {
	c := polling.Column{Name: f.Name, Kind: db.kindOf(f), IsOptional: f.Flags&protocol.NOT_NULL_FLAG == 0,
		IsSerial: f.Flags&protocol.AUTO_INCREMENT_FLAG != 0}
	if f.Form() == mysql.FormDateTime {
		c.ZeroDate = db.zeroDate
	}
	switch c.Kind {
	case polling.Numeric, polling.Decimal: // the length counts the point and the sign
		c.Scale = f.Decimals
		c.Precision = f.Length - min(f.Decimals, 1)
		if !f.IsUnsigned {
			c.Precision = max(c.Precision-1, 1)
		}
	case polling.Time:
		c.Scale = f.Decimals
	case polling.Timestamp:
		c.Scale = f.Decimals
		c.Tick = time.Second // that of NOW(), whatever the column can hold
		c.IsSessionTime = db.isDateTimeLocal
		if f.Type == protocol.MYSQL_TYPE_TIMESTAMP {
			c.HasZone = db.hasInstants
			c.IsSessionTime = !db.hasInstants
		}
		c.IsShifted = c.IsSessionTime && db.isInOtherZone
	}
	return c
}

func (o *options) kindOf(f *mysql.Column) polling.Kind {
	either := func(condition bool, yes, no polling.Kind) polling.Kind {
		if condition {
			return yes
		}
		return no
	}
	switch f.Type {
	case protocol.MYSQL_TYPE_TINY:
		if o.tinyIntIsBoolean && f.Length == 1 && (!f.IsUnsigned || o.isMariaDBDriver) {
			return polling.Boolean
		}
		return either(f.IsUnsigned, polling.Int16, polling.Int8)
	case protocol.MYSQL_TYPE_SHORT:
		return either(f.IsUnsigned, polling.Int32, polling.Int16)
	case protocol.MYSQL_TYPE_INT24, protocol.MYSQL_TYPE_LONG:
		return either(f.IsUnsigned, polling.Int64, polling.Int32)
	case protocol.MYSQL_TYPE_LONGLONG:
		return polling.Int64
	case protocol.MYSQL_TYPE_BIT:
		if f.Length == 1 && o.bitIsBoolean {
			return polling.Boolean
		}
		return either(o.hasDriverTypes, polling.Int8, polling.Int64)
	case protocol.MYSQL_TYPE_FLOAT:
		return polling.Float32
	case protocol.MYSQL_TYPE_DOUBLE:
		return polling.Float64
	case protocol.MYSQL_TYPE_NEWDECIMAL:
		return either(o.hasDriverTypes, polling.Decimal, polling.Numeric)
	case protocol.MYSQL_TYPE_YEAR:
		return either(o.yearIsDate, polling.Date, polling.Int32)
	case protocol.MYSQL_TYPE_DATE:
		return polling.Date
	case protocol.MYSQL_TYPE_TIME:
		return polling.Time
	case protocol.MYSQL_TYPE_DATETIME, protocol.MYSQL_TYPE_TIMESTAMP:
		return polling.Timestamp
	case protocol.MYSQL_TYPE_JSON:
		return polling.Text
	case protocol.MYSQL_TYPE_NULL:
		return polling.Other
	}
	return either(f.IsBinary, polling.Bytes, polling.Text)
}

// Text writes bytes in hexadecimal, and other values as SQL does.
func (db *database) Text(c *polling.Column, raw []byte) string {
	f := &db.result[c.Index]
	switch {
	case c.Kind == polling.Bytes:
		return hex.EncodeToString(raw)
	case f.Type == protocol.MYSQL_TYPE_BIT && raw != nil:
		return strconv.FormatInt(bitsOf(raw), 10)
	}
	return f.Text(raw)
}

// Decode goes by the result's type. A sorted or grouped one can differ from the description.
func (db *database) Decode(c *polling.Column, raw []byte) (any, error) {
	f := &db.result[c.Index]
	switch c.Kind {
	case polling.Boolean:
		n, err := decodeInteger(f, raw)
		if n != 0 && n != 1 && !db.asksForBooleans {
			return nil, errors.New("the number is no boolean: add tinyInt1isBit=false to connection.url")
		}
		return n != 0, err
	case polling.Int8, polling.Int16, polling.Int32, polling.Int64:
		n, err := decodeInteger(f, raw)
		if c.Kind == polling.Int8 && f.Type == protocol.MYSQL_TYPE_BIT && uint64(n) > math.MaxUint8 {
			return nil, errors.New("the bits do not fit Java's int8: select CAST(column AS UNSIGNED) in a query")
		}
		return n, err
	case polling.Float32, polling.Float64:
		if f.Form() == mysql.FormFloat {
			return mysql.Float(raw), nil
		}
		return strconv.ParseFloat(f.Text(raw), 64)
	case polling.Bytes:
		return bytes.Clone(raw), nil
	case polling.Date, polling.Time, polling.Timestamp:
		return decodeTime(f, raw)
	}
	return f.Text(raw), nil
}

func bitsOf(raw []byte) (n int64) {
	for _, b := range raw {
		n = n<<8 | int64(b)
	}
	return n
}

func decodeInteger(f *mysql.Column, raw []byte) (int64, error) {
	switch {
	case f.Type == protocol.MYSQL_TYPE_BIT:
		return bitsOf(raw), nil
	case f.Form() != mysql.FormInt:
		return strconv.ParseInt(f.Text(raw), 10, 64)
	}
	n := f.Int(raw)
	if n < 0 && f.IsUnsigned {
		return 0, errors.New("the value does not fit an int64: select CAST(column AS DECIMAL(20)) in a query")
	}
	return n, nil
}

func decodeTime(f *mysql.Column, raw []byte) (time.Time, error) {
	switch f.Form() {
	case mysql.FormInt:
		if f.Int(raw) == 0 {
			return time.Time{}, errors.New("the year 0 is no date: add yearIsDateType=false to connection.url")
		}
		return time.Date(int(f.Int(raw)), time.January, 1, 0, 0, 0, 0, time.UTC), nil
	case mysql.FormDuration:
		if d := mysql.Duration(raw); d >= 0 && d <= jdbc.Day {
			return time.Unix(0, int64(d)).UTC(), nil
		}
	case mysql.FormDateTime:
		d := mysql.DateTimeOf(raw)
		if d == (mysql.DateTime{}) {
			return time.Time{}, polling.ErrZeroDate
		}
		if t, ok := d.Time(); ok {
			return t, nil
		}
	}
	return time.Time{}, errors.New("the value is no valid date or time of day: select CAST(column AS CHAR) in a query")
}
