package capture

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// maskKind orders masks: the lowest that matches a column applies.
type maskKind int

const (
	maskStars maskKind = iota
	// maskSerialHash hashes Java's serialized form of a string, and maskHash its UTF-8.
	maskSerialHash
	maskHash
	maskTruncate
)

// mask is a setting that hides, hashes or shortens columns in "before" and "after".
type mask struct {
	// setting is its name, without the salt.
	setting string
	kind    maskKind
	columns pattern.List
	length  int
	salt    string
	newHash func() hash.Hash
}

func (p *parser) masks() (all []mask) {
	for _, prefix := range []string{"column.mask.", "column.truncate."} {
		given := p.Below(prefix)
		for _, rest := range slices.Sorted(maps.Keys(given)) {
			m, err := parseMask(prefix + rest)
			if err == nil {
				m.columns, err = pattern.Compile(given[rest])
			}
			if err == nil {
				err = checkColumns(m.columns, p.qualifier)
			}
			if err != nil {
				p.refuse(m.setting, "%v", err)
			}
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b mask) int { return int(a.kind - b.kind) })
	return all
}

func parseMask(setting string) (m mask, err error) {
	const starsMax = 1 << 16
	m.setting, m.salt, _ = strings.Cut(setting, ".with.salt.")
	if algorithm, isHash := strings.CutPrefix(m.setting, "column.mask.hash."); isHash && m.salt != "" {
		m.kind = maskSerialHash
		if strings.HasPrefix(algorithm, "v2.") {
			m.kind = maskHash
		}
		m.newHash, err = findHash(strings.TrimPrefix(algorithm, "v2."))
		return m, err
	}
	digits, isTruncation := strings.CutPrefix(setting, "column.truncate.to.")
	if isTruncation {
		m.kind = maskTruncate
	}
	digits, hasUnit := strings.CutSuffix(strings.TrimPrefix(digits, "column.mask.with."), ".chars")
	m.length, err = strconv.Atoi(digits)
	if err != nil || !hasUnit || m.length < 0 || (!isTruncation && m.length > starsMax) {
		return m, fmt.Errorf("write column.mask.with.N.chars with N up to %d, column.mask.hash.v2.ALGORITHM.with.salt.SALT, "+
			"or column.truncate.to.N.chars", starsMax)
	}
	return m, nil
}

// findHash takes a name of Java's MessageDigest.
func findHash(name string) (func() hash.Hash, error) {
	ofSHA3 := func(create func() *sha3.SHA3) func() hash.Hash { return func() hash.Hash { return create() } }
	found := map[string]func() hash.Hash{"MD5": md5.New, "SHA": sha1.New, "SHA1": sha1.New, "SHA224": sha256.New224, "SHA256": sha256.New,
		"SHA384": sha512.New384, "SHA512": sha512.New, "SHA512/224": sha512.New512_224, "SHA512/256": sha512.New512_256,
		"SHA3224": ofSHA3(sha3.New224), "SHA3256": ofSHA3(sha3.New256), "SHA3384": ofSHA3(sha3.New384), "SHA3512": ofSHA3(sha3.New512),
	}[strings.ReplaceAll(strings.ToUpper(name), "-", "")]
	if found == nil {
		return nil, errors.New("this algorithm is not supported: choose MD5, SHA-1, or one of SHA-2 and SHA-3, such as SHA-256")
	}
	return found, nil
}

// ApplyMask gives a column the first mask that matches one of its full names. A mask or hash hides
// neither a key nor another type than text, so it is refused for those. With strict.masks=false, it
// is refused only for a column of another type that it names.
func (o *Options) ApplyMask(t *Table, i int, names []string) (err error) {
	const noText = "is no text column, so it cannot be masked: put it in column.exclude.list"
	c := t.Columns[i]
	at := slices.IndexFunc(o.masks, func(m mask) bool { return slices.ContainsFunc(names, m.columns.Match) })
	if at < 0 {
		return nil
	}
	m, field := &o.masks[at], c.Codec
	field.Parameters = maps.Clone(field.Parameters)
	switch length := c.Length; {
	case m.kind == maskTruncate && length <= m.length:
	case m.kind == maskTruncate:
		field = field.With("truncateLength", strconv.Itoa(m.length))
		if field.Type == connect.TypeString || c.IsBinary {
			c.hide = m.truncate
		}
	case !c.IsText && slices.ContainsFunc(names, m.columns.Names):
		return connect.Invalid(m.setting, "%s.%s %s", t, c.Name, noText)
	default:
		field = field.With("masked", "true")
		c.maskSetting = m.setting
		if c.IsText {
			c.hide = m.replacer(length)
		}
		switch {
		case slices.Contains(t.Key, i):
			err = o.noteLeak(t, c, m.setting, "is masked, but record keys would show it: choose another key "+
				"with message.key.columns")
		case !c.IsText:
			err = o.noteLeak(t, c, m.setting, noText)
		}
	}
	c.Field = &field.Schema
	return err
}

// noteLeak refuses a column whose values pass a mask, unless strict.masks is false. A sync leaves
// that to [Table.SyncShape], so that only this table stops.
func (o *Options) noteLeak(t *Table, c *Column, setting, problem string) error {
	name := t.String() + "." + c.Name
	if o.Bool("strict.masks") && !tablesync.IsOn(o.Config) {
		return connect.Invalid(setting, "%s %s, or let it through with strict.masks=false", name, problem)
	}
	t.Findings = append(t.Findings, Finding{NotMasked, name})
	t.leak = cmp.Or(t.leak, errors.New(name+" "+problem))
	return nil
}

// checkGenerated looks for a column without a mask that is computed from a masked one.
func (o *Options) checkGenerated(t *Table) error {
	for _, i := range slices.Concat(t.Fields, t.Key) {
		c := t.Columns[i]
		if input := t.maskedInput(c, map[*Column]bool{}); input != nil && c.maskSetting == "" {
			problem := "is computed from the masked column " + input.Name + ": mask it too or put it in column.exclude.list"
			if err := o.noteLeak(t, c, input.maskSetting, problem); err != nil {
				return err
			}
		}
	}
	return nil
}

// maskedInput returns a masked column from which another is computed, directly or not, or nil.
func (t *Table) maskedInput(c *Column, seen map[*Column]bool) *Column {
	for _, name := range c.Inputs {
		at := slices.IndexFunc(t.Columns, func(other *Column) bool { return other.Name == name })
		if at < 0 || seen[t.Columns[at]] {
			continue
		}
		input := t.Columns[at]
		seen[input] = true
		if input.maskSetting != "" {
			return input
		}
		if masked := t.maskedInput(input, seen); masked != nil {
			return masked
		}
	}
	return nil
}

// replacer returns the function for a text column of some length. Stars also replace a null.
func (m *mask) replacer(length int) func(any) any {
	if m.kind == maskStars {
		var stars any = strings.Repeat("*", m.length)
		return func(any) any { return stars }
	}
	digest := m.newHash()
	return func(value any) any {
		text, isText := value.(string)
		if !isText {
			return nil
		}
		digest.Reset()
		digest.Write([]byte(m.salt))
		if m.kind == maskSerialHash {
			digest.Write(serializeString(text))
		} else {
			digest.Write([]byte(text))
		}
		return hex.EncodeToString(digest.Sum(nil))[:min(length, 2*digest.Size())]
	}
}

// truncate counts a string's UTF-16 units, as Java does. Half a character becomes "?".
func (m *mask) truncate(value any) any {
	switch v := value.(type) {
	case []byte:
		return v[:min(len(v), m.length)]
	case string:
		left := m.length
		for i, r := range v {
			if left < utf16.RuneLen(r) {
				return v[:i] + strings.Repeat("?", left)
			}
			left -= utf16.RuneLen(r)
		}
	}
	return value
}

// serializeString returns what Java's ObjectOutputStream writes: a header, and modified UTF-8.
func serializeString(text string) []byte {
	var body []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if utf16.IsSurrogate(rune(unit)) {
			body = append(body, 0xe0|byte(unit>>12), 0x80|byte(unit>>6)&0x3f, 0x80|byte(unit)&0x3f)
		} else {
			body = append(body, string(rune(unit))...)
		}
	}
	if len(body) > math.MaxUint16 {
		return append(binary.BigEndian.AppendUint64([]byte{0xac, 0xed, 0, 5, 0x7c}, uint64(len(body))), body...)
	}
	return append(binary.BigEndian.AppendUint16([]byte{0xac, 0xed, 0, 5, 0x74}, uint16(len(body))), body...)
}

// IsMasked reports whether a mask changes the column's values.
func (c *Column) IsMasked() bool { return c.hide != nil }

// HasMask reports whether a mask or hash matches a column's full name. Shortening is neither.
func (o *Options) HasMask(column string) bool {
	return slices.ContainsFunc(o.masks, func(m mask) bool { return m.kind != maskTruncate && m.columns.Match(column) })
}
