package keystore

import (
	"crypto/x509"
	"math"
)

// Tags of ASN.1, with the bits for class and constructed values.
const (
	tagInteger     = 0x02
	tagOctets      = 0x04
	tagOID         = 0x06
	tagSequence    = 0x30
	tagContext0    = 0xa0
	tagConstructed = 0x20
)

// depthMax bounds the nesting of values.
const depthMax = 32

// element is an ASN.1 value. Package asn1 reads DER only, and Bouncy Castle and NSS write PKCS12 in
// BER. The zero element stands for one that is missing or malformed, so a path needs one check.
type element struct {
	tag byte
	// raw is the whole encoding.
	raw []byte
	// content is that of a primitive value.
	content []byte
	// children are those of a constructed value.
	children []element
}

// parseBER returns the value at the start of data.
func parseBER(data []byte) element { return parseElement(data, 0) }

// isSequence reports whether data is one sequence. Text that a wrong password has decrypted is not.
func isSequence(data []byte) bool {
	e := parseBER(data)
	return e.tag == tagSequence && len(e.raw) == len(data)
}

func parseElement(data []byte, depth int) element {
	if len(data) < 2 || depth > depthMax {
		return element{}
	}
	e := element{tag: data[0]}
	indefinite := data[1] == 0x80 && e.tag&tagConstructed != 0
	start, end := contentRange(data)
	if indefinite {
		start, end = 2, len(data)
	}
	switch {
	case start == 0:
		return element{}
	case e.tag&tagConstructed == 0:
		e.raw = data[:end]
		e.content = data[start:end]
		return e
	}
	for at := start; indefinite || at < end; {
		child := parseElement(data[at:end], depth+1)
		if child.raw == nil {
			return element{}
		}
		at += len(child.raw)
		if indefinite && child.tag == 0 {
			end = at
			break
		}
		e.children = append(e.children, child)
	}
	e.raw = data[:end]
	return e
}

// contentRange returns where the content of a value with a definite length is, or zeros.
func contentRange(data []byte) (start, end int) {
	start, length := 2, int64(data[1])
	if length >= 0x80 {
		start += int(length - 0x80)
		if start == 2 || start > min(6, len(data)) {
			return 0, 0
		}
		length = bigEndian(data[2:start])
	}
	if length > int64(len(data)-start) {
		return 0, 0
	}
	return start, start + int(length)
}

func bigEndian(data []byte) (n int64) {
	for _, b := range data {
		n = n<<8 | int64(b)
	}
	return n
}

// at returns the element at the end of a path of indexes.
func (e element) at(path ...int) element {
	for _, i := range path {
		if i >= len(e.children) {
			return element{}
		}
		e = e.children[i]
	}
	return e
}

// octets returns the content of a string, which BER can split into parts.
func (e element) octets() []byte {
	if e.children == nil {
		return e.content
	}
	var all []byte
	for _, part := range e.children {
		all = append(all, part.octets()...)
	}
	return all
}

// oid returns an object identifier with dots, or an empty text.
func (e element) oid() string {
	var id x509.OID
	if e.tag != tagOID || id.UnmarshalBinary(e.content) != nil {
		return ""
	}
	return id.String()
}

// number returns an integer of up to 31 bits, or 0.
func (e element) number() int {
	if e.tag != tagInteger || len(e.content) > 4 || bigEndian(e.content) > math.MaxInt32 {
		return 0
	}
	return int(bigEndian(e.content))
}
