package subjects

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// schemaBytesMax limits a schema with its references' names, its metadata and its rules, by
// catalog.Schema.Size. Printing can make a text longer.
const schemaBytesMax = 2 * format.TextBytesMax

func (r Rules) register(subject string, p Proposal) (Decision, error) {
	if err := checkSubject(subject); err != nil {
		return Decision{}, err
	}
	c, err := r.newCandidate(subject, p)
	if err != nil {
		return Decision{}, err
	}
	isImport := r.Catalog.Mode(subject) == catalog.Import
	if isImport && c.ID != nil && *c.ID >= 0 {
		return r.importVersion(c)
	}
	known, err := r.findOrParse(c)
	hasID := c.ID != nil && *c.ID > 0
	switch {
	case err != nil:
		return Decision{}, err
	case known != nil && (!hasID || *c.ID == known.ID):
		return Decision{Response: Registered(known)}, nil
	case isImport:
		return Decision{}, Errorf(NotPermitted, "Subject '%s' is in import mode: give an id, or set its mode to READWRITE", subject)
	case hasID:
		return Decision{}, Errorf(NotPermitted, "Subject '%s' is not in import mode: leave the id out, or set its mode to IMPORT", subject)
	}
	if err := cmp.Or(r.checkWritable(subject), r.checkReferences(c)); err != nil {
		return Decision{}, err
	}
	return r.addVersion(c)
}

func checkSubject(subject string) error {
	name := catalog.Unqualified(subject)
	if name == "" || name == "__GLOBAL" || catalog.Context(subject) == catalog.GlobalContext || strings.HasPrefix(name, ":*:") {
		return Errorf(InvalidSubject, "The name %.1024q is not that of a subject", subject)
	}
	return checkName(subject)
}

// findOrParse returns the live version that has the candidate's schema. If there is none, the
// candidate is parsed.
func (r Rules) findOrParse(c *candidate) (*catalog.Version, error) {
	if v := r.findText(c, catalog.IsLive); v != nil {
		return v, nil
	}
	if err := r.parseNew(c); err != nil {
		return nil, err
	}
	if v := r.findText(c, catalog.IsLive); v != nil {
		return v, nil
	}
	return r.findReprint(c), nil
}

// inherit gives a candidate the metadata and rules of the latest version if it has none, and those
// of the config.
func (r Rules) inherit(c *candidate) {
	if latest := r.Catalog.Latest(c.subject); latest != nil {
		c.Metadata = cmp.Or(c.Metadata, latest.Metadata)
		if c.RuleSet == nil {
			c.RuleSet = latest.RuleSet
		}
	}
	c.Metadata = c.withConfiguredMetadata(c.Metadata)
	c.RuleSet = c.withConfiguredRules(c.RuleSet)
}

// addVersion makes a parsed candidate the next version.
func (r Rules) addVersion(c *candidate) (Decision, error) {
	number, err := r.nextNumber(c.subject)
	if err != nil {
		return Decision{}, err
	}
	next := strconv.Itoa(int(number))
	asked := c.Metadata.Property(versionProperty)
	if c.Version > 0 && c.Version != number || asked != "" && asked != "0" && asked != "-1" && asked != next {
		return Decision{}, Errorf(InvalidSchema, "Version is not one more than previous version: the next version of '%s' is %d", c.subject, number)
	}
	r.inherit(c)
	if c.Version != 0 || c.Metadata.Property(versionProperty) != "" {
		c.Metadata = withProperty(c.Metadata, versionProperty, next)
	}
	verdict, err := r.compare(c, nil)
	if err != nil {
		return Decision{}, err
	}
	if !verdict.Compatible {
		return Decision{}, Errorf(Incompatible, "Schema being registered is incompatible with an earlier schema for subject %q at level %s: %s",
			c.subject, c.config.Level, strings.Join(verdict.Messages, "; "))
	}
	v := c.version(number)
	v.ID, err = r.idFor(v)
	if err != nil {
		return Decision{}, err
	}
	d, err := r.store(v, nil)
	if context := catalog.Context(v.Subject); err == nil && int64(v.ID) > int64(r.Catalog.LastID(context))+1 {
		d.Records = append(d.Records, catalog.GapRecord(context, v.ID, r.LostMillis))
	}
	return d, err
}

func (c *candidate) version(number int32) *catalog.Version {
	return &catalog.Version{Subject: c.subject, Number: number, Schema: catalog.NewSchema(c.Type, c.Text, c.References, c.Metadata, c.RuleSet)}
}

func (r Rules) nextNumber(subject string) (int32, error) {
	newest := catalog.First(r.Catalog.Newest(subject), nil)
	switch {
	case newest == nil:
		return 1, nil
	case newest.Number == math.MaxInt32:
		return 0, Errorf(NotPermitted, "Subject '%s' has the highest possible version", subject)
	}
	return newest.Number + 1, nil
}

// idFor returns the id that the schema has in the version's context, or else a new one.
func (r Rules) idFor(v *catalog.Version) (int32, error) {
	context := catalog.Context(v.Subject)
	// after an import the schema can have several ids, of which the subject's own comes first
	same := func(o *catalog.Version) bool { return o.Equal(v.Schema) }
	if known := cmp.Or(catalog.First(r.Catalog.WithText(v.Subject, v.Text), same),
		catalog.First(r.Catalog.InContext(context, v.GUID), same)); known != nil {
		return known.ID, nil
	}
	if r.Catalog.LastID(context) == math.MaxInt32 {
		return 0, Errorf(NotPermitted, "%s has used the highest possible id: use another context", describe(context))
	}
	return int32(min(int64(r.Catalog.LastID(context))+r.lostIDs(context)+1, math.MaxInt32)), nil
}

// The gap after a loss grows with the time since the last known schema. So two restores of the same
// backup leave different gaps.
const (
	lostIDsMin, lostIDsMax = 10_000, 1_000_000
	millisPerLostID        = 10_000
)

// lostIDs returns how many IDs a context skips, because clients may know other schemas by them.
func (r Rules) lostIDs(context string) int64 {
	if !r.Catalog.MayLackIDs(context, r.LostMillis) {
		return 0
	}
	var since int64 // when the last known ID was given; a deletion renews a version's timestamp
	for v := range r.Catalog.WithID(context, r.Catalog.LastID(context)) {
		if since == 0 || v.Timestamp < since {
			since = v.Timestamp
		}
	}
	return lostIDsMin + max(r.NowMillis-since, 0)/millisPerLostID%lostIDsMax
}

// store returns the records that add a version, after those that delete others for good.
func (r Rules) store(v *catalog.Version, replaced []*catalog.Version) (Decision, error) {
	if v.Size() > schemaBytesMax {
		return Decision{}, Errorf(InvalidSchema, "Invalid schema: printed, and with its metadata, it is larger than %d bytes", schemaBytesMax)
	}
	if err := r.checkRoom(v.Size()); err != nil {
		return Decision{}, err
	}
	if other := catalog.First(r.Catalog.WithGUID(v.GUID), nil); other != nil && other.Text != v.Text {
		return Decision{}, Errorf(InvalidSchema, "Invalid schema: another schema has its GUID %s. Change it, for example its doc", v.GUID)
	}
	var records []catalog.Record
	if context := catalog.Context(v.Subject); context != "" && r.Catalog.LastID(context) == 0 {
		records = append(records, catalog.ContextRecord(context))
	}
	records = append(append(records, r.tombstones(replaced)...), v.Record())
	for old := range r.Catalog.WithText(v.Subject, v.Text) {
		if old.Deleted && old.ID == v.ID && old.Number < v.Number && catalog.First(r.Catalog.Referrers(old), nil) == nil {
			records = append(records, old.Tombstone())
		}
	}
	return Decision{records, Registered(v)}, nil
}

// Registered returns the response to the registration of a version.
func Registered(v *catalog.Version) Entity {
	e := EntityOf(v)
	e.Subject = ""
	e.Timestamp = 0
	e.Deleted = nil
	return e
}

// importVersion stores a candidate with its own id. It keeps the text, so that the GUID is that of
// the registry which it comes from.
func (r Rules) importVersion(c *candidate) (Decision, error) {
	text := strings.TrimPrefix(c.Text, "\ufeff")
	if len(text) > format.TextBytesMax {
		return Decision{}, Errorf(InvalidSchema, "Invalid schema: it has %d bytes, and the limit is %d", len(text), format.TextBytesMax)
	}
	if err := r.parse(c, true); err != nil {
		return Decision{}, err
	}
	if isDescriptor := c.Type == format.Protobuf && !strings.ContainsAny(text, ";{"); !c.Normalize && !isDescriptor {
		c.Text = text
	}
	v := c.version(c.Version)
	v.ID = *c.ID
	for old := range r.Catalog.WithText(c.subject, c.Text) {
		if !old.Deleted && old.ID == v.ID && old.Equal(v.Schema) && (v.Number <= 0 || v.Number == old.Number) {
			return Decision{Response: Registered(old)}, nil
		}
	}
	if v.Number <= 0 {
		var err error
		v.Number, err = r.nextNumber(c.subject)
		if err != nil {
			return Decision{}, err
		}
	}
	replaced, err := r.replacedByImport(v)
	if err != nil {
		return Decision{}, err
	}
	return r.store(v, replaced)
}

// replacedByImport returns the versions that have the id of v for another schema. Like the version
// with the number of v, they must be soft-deleted, in import mode, and needed by no live version.
func (r Rules) replacedByImport(v *catalog.Version) ([]*catalog.Version, error) {
	isFree := func(old *catalog.Version) bool {
		return old.Deleted && r.Catalog.Mode(old.Subject) == catalog.Import && catalog.First(r.Catalog.Referrers(old), catalog.IsLive) == nil
	}
	if old := r.Catalog.Version(v.Subject, v.Number); old != nil && !isFree(old) && (old.ID != v.ID || !old.Equal(v.Schema)) {
		return nil, Errorf(NotPermitted, "Subject '%s' has another schema as version %d: delete that first", v.Subject, v.Number)
	}
	holders := r.Catalog.WithID(catalog.Context(v.Subject), v.ID)
	if first := catalog.First(holders, nil); first == nil || first.Equal(v.Schema) {
		return nil, nil
	}
	if catalog.First(holders, func(old *catalog.Version) bool { return !isFree(old) }) != nil {
		return nil, Errorf(NotPermitted, "Overwrite new schema with id %d is not permitted: another schema has it. Import into a new context", v.ID)
	}
	return slices.Collect(holders), nil
}
