package dbsink

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// wkbHeader is the length of the byte order and the type.
	wkbHeader = 5
	// sridFlag is set in the highest byte of the type if an SRID follows, as PostGIS writes it.
	sridFlag = 0x20
)

// wkbLayout returns the byte order of a geometry, and the place of the sridFlag.
func wkbLayout(wkb []byte) (order binary.ByteOrder, flagAt int) {
	if wkb[0] == 0 {
		return binary.BigEndian, 1
	}
	return binary.LittleEndian, wkbHeader - 1
}

// ReadGeometry returns the plain well-known binary and the SRID of one of Debezium's geometries.
func ReadGeometry(d connect.Data) (wkb []byte, srid uint32, err error) {
	field, _ := d.Field("wkb")
	wkb, _ = field.Value.([]byte)
	if text, isText := field.Value.(string); isText {
		wkb, err = base64.StdEncoding.DecodeString(text)
	}
	if err != nil || len(wkb) < wkbHeader+4 {
		return nil, 0, errors.New("the value is no geometry with the fields wkb and srid")
	}
	if order, at := wkbLayout(wkb); wkb[at]&sridFlag != 0 {
		plain := slices.Concat(wkb[:wkbHeader], wkb[wkbHeader+4:])
		plain[at] &^= sridFlag
		return plain, order.Uint32(wkb[wkbHeader:]), nil
	}
	field, _ = d.Field("srid")
	n, _ := convert.Int64(field.Value)
	return wkb, uint32(n), nil
}

// ExtendedWKB returns one of Debezium's geometries with its SRID inside, as PostGIS reads it.
func ExtendedWKB(d connect.Data) ([]byte, error) {
	wkb, srid, err := ReadGeometry(d)
	if err != nil || srid == 0 {
		return wkb, err
	}
	order, at := wkbLayout(wkb)
	extended := slices.Concat(wkb[:wkbHeader], make([]byte, 4), wkb[wkbHeader:])
	extended[at] |= sridFlag
	order.PutUint32(extended[wkbHeader:], srid)
	return extended, nil
}
