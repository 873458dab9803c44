package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Editor applies records to a copy of a catalog.
type Editor struct{ c *Catalog }

// Edit returns an editor that begins with this catalog. It takes constant time. Others may read the
// catalog meanwhile, but two calls of Edit on one catalog must not overlap.
func (c *Catalog) Edit() *Editor { return &Editor{c.clone()} }

// Catalog returns the result so far, in constant time. The editor can go on.
func (e *Editor) Catalog() *Catalog { return e.c.clone() }

func (c *Catalog) clone() *Catalog {
	return &Catalog{
		bySubject: c.bySubject.Copy(), byID: c.byID.Copy(), byGUID: c.byGUID.Copy(), byText: c.byText.Copy(),
		referrers: c.referrers.Copy(), configs: c.configs.Copy(), modes: c.modes.Copy(), lastIDs: c.lastIDs.Copy(),
		unsavedIDs: c.unsavedIDs.Copy(), spellings: c.spellings.clone(), bytes: c.bytes, skipped: c.skipped,
		gaps: c.gaps.Copy(), damages: c.damages,
	}
}

// Apply applies the record at an offset, with its timestamp in milliseconds. A record that cannot
// be applied is counted as skipped and changes nothing else. The editor keeps none of its bytes.
func (e *Editor) Apply(r Record, offset, timestamp int64) error {
	k, err := parseKey(r.Key)
	if err == nil {
		err = e.apply(k, r.Value, offset, timestamp)
	}
	if err != nil {
		e.c.skipped++
		return err
	}
	if k.Type == keySchema || k.Type == keyConfig || k.Type == keyMode {
		e.c.spellings.note(k.bytes(), r)
	}
	return nil
}

func parseKey(b []byte) (k key, err error) {
	if k, isUsual := parseUsualKey(b); isUsual {
		return k, nil
	}
	if err := json.Unmarshal(b, &k); err != nil {
		return k, fmt.Errorf("the key is not that of a registry: %w", err)
	}
	k.Subject = Qualify("", k.Subject)
	return k, nil
}

// parseUsualKey reads the key of a version without a JSON decoder, if that gives the same bytes
// again.
func parseUsualKey(b []byte) (k key, ok bool) {
	rest, _ := bytes.CutPrefix(b, []byte(`{"keytype":"SCHEMA","subject":"`))
	subject, rest, _ := bytes.Cut(rest, []byte(`","version":`))
	number, _, _ := bytes.Cut(rest, []byte(","))
	version, _ := strconv.ParseInt(string(number), 10, 32)
	k = key{Type: keySchema, Subject: Qualify("", string(subject)), Version: int32(version)}
	return k, bytes.Equal(k.bytes(), b)
}

func (e *Editor) apply(k key, value []byte, offset, timestamp int64) error {
	switch k.Type {
	case keySchema:
		return e.applySchema(k, value, offset, timestamp)
	case keyConfig:
		return e.applyConfig(k.Subject, value)
	case keyMode, keyDeleteSubject, keyClearSubject, keyContext, keyNoop:
		var v smallValue
		if value != nil {
			if err := json.Unmarshal(value, &v); err != nil {
				return fmt.Errorf("the value of a %s record: %w", k.Type, err)
			}
		}
		e.applySmall(k, v, value == nil)
		return nil
	}
	return fmt.Errorf("the keytype %.40q is unknown", k.Type)
}

func (e *Editor) applySmall(k key, v smallValue, isTombstone bool) {
	switch {
	case k.Type == keyMode:
		e.setMode(k.Subject, v.Mode)
	case isTombstone:
	case k.Type == keyDeleteSubject:
		e.softDelete(k.Subject, v.Version)
	case k.Type == keyClearSubject:
		e.clear(k.Subject)
	case k.Type == keyContext && strings.HasPrefix(k.Context, "."):
		e.raiseLastID(Context(Qualify("", ":"+k.Context+":")), 0)
	case k.Type == keyNoop && Unqualified(k.Subject) == lastIDSubject:
		context := Context(k.Subject)
		e.raiseLastID(context, v.LastID)
		if v.LastID == e.c.LastID(context) {
			e.c.unsavedIDs.Delete(context)
		}
	case k.Type == keyNoop && Unqualified(k.Subject) == gapSubject:
		e.applyGap(Context(k.Subject), v)
	}
}

func (e *Editor) applySchema(k key, value []byte, offset, timestamp int64) error {
	old := e.c.Version(k.Subject, k.Version)
	if value == nil {
		if old != nil {
			e.remove(old)
		}
		return nil
	}
	var s schemaValue
	if err := json.Unmarshal(value, &s); err != nil {
		return fmt.Errorf("the value of a SCHEMA record: %w", err)
	}
	if Unqualified(k.Subject) == "" || k.Version < 1 || s.ID == nil || *s.ID < 0 || s.Text == "" {
		return errors.New("a SCHEMA record lacks its subject, version, id or schema")
	}
	if k.Seq != nil && *k.Seq != offset && old != nil && old.ID != *s.ID {
		return errors.New("the record lost a race in Redpanda's registry")
	}
	v := &Version{Subject: k.Subject, Number: k.Version, ID: *s.ID, Timestamp: timestamp, Deleted: s.Deleted,
		Schema: NewSchema(schemaType(s.Type), s.Text, s.References, s.Metadata, s.RuleSet)}
	if err := e.claimID(v, old); err != nil {
		return err
	}
	e.add(v)
	return nil
}

// schemaType returns the constant for a type, so that versions share its bytes.
func schemaType(t format.Type) format.Type {
	for _, known := range []format.Type{format.Avro, format.JSON, format.Protobuf} {
		if t == known {
			return known
		}
	}
	return cmp.Or(t, format.Avro)
}

// claimID removes the version that v replaces, and keeps the rule that an id has one schema. A live
// version keeps its id. Soft-deleted ones give way, as they do in the registry that wrote the
// record.
func (e *Editor) claimID(v, replaced *Version) error {
	holders := e.c.WithID(Context(v.Subject), v.ID)
	var leaving []*Version
	if first := First(holders, nil); first != nil && first.Equal(v.Schema) {
		v.Schema = first.Schema
	} else {
		leaving = slices.DeleteFunc(slices.Collect(holders), func(h *Version) bool { return h == replaced })
	}
	if at := slices.IndexFunc(leaving, IsLive); at >= 0 {
		return fmt.Errorf("version %d of the subject %q has the id %d, which the subject %q has for another schema",
			v.Number, v.Subject, v.ID, leaving[at].Subject)
	}
	if replaced != nil {
		leaving = append(leaving, replaced)
	}
	for _, old := range leaving {
		e.remove(old)
	}
	return nil
}

// versionOverhead is the memory of a version in all indexes, and entryOverhead that of a setting.
const versionOverhead, entryOverhead = 112, 256

func (e *Editor) add(v *Version) {
	c, context := e.c, Context(v.Subject)
	if First(c.WithID(context, v.ID), nil) == nil {
		c.bytes += int64(v.Size())
	}
	c.bytes += int64(versionOverhead + len(v.Subject))
	for _, tree := range []versionTree{c.bySubject, c.byID, c.byGUID, c.byText} {
		tree.Set(v)
	}
	for _, r := range referrersOf(v) {
		c.referrers.Set(r)
	}
	e.raiseLastID(context, v.ID)
	if v.ID == c.LastID(context) {
		c.unsavedIDs.Delete(context)
	}
}

func (e *Editor) remove(v *Version) {
	c, context := e.c, Context(v.Subject)
	for _, tree := range []versionTree{c.bySubject, c.byID, c.byGUID, c.byText} {
		tree.Delete(v)
	}
	for _, r := range referrersOf(v) {
		c.referrers.Delete(r)
	}
	c.bytes -= int64(versionOverhead + len(v.Subject))
	if First(c.WithID(context, v.ID), nil) == nil {
		c.bytes -= int64(v.Size())
		if v.ID == c.LastID(context) {
			c.unsavedIDs.Set(context, struct{}{})
		}
	}
}

func (e *Editor) raiseLastID(context string, id int32) {
	last, known := e.c.lastIDs.Get(context)
	if !known {
		e.c.bytes += int64(entryOverhead + len(context))
	}
	if !known || id > last {
		e.c.lastIDs.Set(context, id)
	}
}

func (e *Editor) softDelete(subject string, last int32) {
	for _, v := range slices.Collect(e.c.Versions(subject)) {
		if v.Number <= last && !v.Deleted {
			deleted := *v
			deleted.Deleted = true
			e.remove(v)
			e.add(&deleted)
		}
	}
}

// clear drops the soft-deleted versions of a subject or context.
func (e *Editor) clear(scope string) {
	for _, v := range slices.Collect(e.c.InScope(scope)) {
		if v.Deleted {
			e.remove(v)
		}
	}
}

func (e *Editor) applyConfig(subject string, value []byte) error {
	var v configValue
	if value != nil {
		if err := json.Unmarshal(value, &v); err != nil {
			return fmt.Errorf("the value of a CONFIG record: %w", err)
		}
		if v.Level != "" && !slices.Contains(format.Levels, v.Level) {
			return fmt.Errorf("the compatibility level %.40q is unknown", v.Level)
		}
	}
	size := func(c *Config) int64 { return int64(entryOverhead + len(subject) + 4*len(marshal(c))) }
	if old, existed := e.c.configs.Delete(subject); existed {
		e.c.bytes -= size(old)
	}
	if value != nil {
		e.c.configs.Set(subject, &v.Config)
		e.c.bytes += size(&v.Config)
	}
	return nil
}

// setMode sets a mode, or removes it if it is empty.
func (e *Editor) setMode(subject string, mode Mode) {
	size := int64(entryOverhead + len(subject))
	if _, existed := e.c.modes.Delete(subject); existed {
		e.c.bytes -= size
	}
	if mode != "" {
		e.c.modes.Set(subject, mode)
		e.c.bytes += size
	}
}
