package capture

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const allowedSetting = "table.sync.allowed.columns"

// guard keeps the excluded and masked columns of a table protected through migrations.
type guard struct {
	// OID is 0 for a table of another database.
	OID   uint32 `json:"oid"`
	Table string `json:"table"`
	// Columns has the last name of each column, also if it is dropped.
	Columns []string `json:"columns"`
	// Live has the numbers of the protected columns that are not dropped.
	Live      []int      `json:"live,omitempty"`
	Protected exclusions `json:"protected,omitempty"`
	// Suspects has the columns that may be copies of protected columns.
	Suspects exclusions `json:"suspects,omitempty"`
}

func (g guard) describeSuspect() string {
	for i, name := range g.Columns {
		if e, has := g.Suspects[i+1]; has {
			return fmt.Sprintf("%s.%s may be a copy of %s, which is excluded or masked: "+
				"exclude or mask it too, or put it in %s, or --allow-columns", g.Table, name, e, allowedSetting)
		}
	}
	return ""
}

// inheritGuards takes the protected columns over from a position with or without table.sync.
func (p *position) inheritGuards(old *position) {
	p.Guards = slices.Clone(old.Guards)
	for oid, l := range old.Layouts {
		if len(l.Excluded) > 0 {
			p.Guards = append(p.Guards, guard{OID: oid, Protected: l.Excluded})
		}
	}
	if p.Database == old.Database {
		p.Sync.Newest = old.Sync.Newest
		p.Excluded = old.Excluded
		return
	}
	for i := range p.Guards {
		p.Guards[i].OID = 0
	}
}

// leaveSync returns the position of a connector whose table.sync is switched off. It begins again,
// and keeps only the protected columns and tables.
func (p *position) leaveSync() position {
	next := position{Layouts: map[uint32]layout{}, Excluded: p.Excluded}
	for _, g := range p.Guards {
		next.Layouts[g.OID] = layout{Excluded: g.Protected}
	}
	return next
}

// protectedColumns adds the columns that the settings match now to the earlier columns.
func (o *options) protectedColumns(old exclusions, t *catalogTable) exclusions {
	names := slices.Clone(t.Above)
	for _, p := range t.tree() {
		names = append(names, p.String())
	}
	return o.nextExclusions(old, names, t)
}

// updateGuards returns the guards by OID. It covers the tables outside the lists too, since a
// rename can bring them in, and remembers some dropped tables for their successors.
func (p *position) updateGuards(o *options, all []*catalogTable) map[uint32]guard {
	const droppedMax = 100
	if p.Sync.Newest == 0 {
		p.Sync.Newest = 1
		if all != nil {
			p.Sync.Newest = all[len(all)-1].OID
		}
	}
	if o.Protected == nil {
		p.Guards = nil
		return nil
	}
	byOID, byName, secrets := map[uint32]guard{}, map[string]guard{}, map[string]exclusion{}
	for _, g := range p.Guards {
		byOID[g.OID] = g
		byName[g.Table] = g
		g.addSecrets(o, secrets)
	}
	next := map[uint32]guard{}
	for _, t := range all {
		next[t.OID] = o.nextGuard(byOID[t.OID], t)
		next[t.OID].addSecrets(o, secrets)
	}
	kept := slices.DeleteFunc(slices.Clone(p.Guards), func(g guard) bool { return next[g.OID].OID != 0 })
	kept = kept[max(len(kept)-droppedMax, 0):]
	for _, t := range all {
		g := next[t.OID]
		old, isKnown := byOID[t.OID]
		if !isKnown {
			old = byName[g.Table]
		}
		g.suspectSuccessors(o, old, t)
		for i, c := range t.Columns {
			if e, isSecret := secrets[strings.ToLower(c.Name)]; isSecret && t.OID > p.Sync.Newest {
				g.Suspects[i+1] = e
			}
			if c.IsDropped || g.Protected[i+1] != (exclusion{}) || o.allowed.Match(g.Table+"."+c.Name) {
				delete(g.Suspects, i+1)
			}
		}
		if len(g.Protected)+len(g.Suspects) > 0 || old.Columns != nil {
			kept = append(kept, g)
		}
	}
	p.Guards = kept
	return next
}

func (o *options) nextGuard(old guard, t *catalogTable) guard {
	g := guard{OID: t.OID, Table: t.String(), Protected: o.protectedColumns(old.Protected, t),
		Suspects: o.inForce(old.Suspects)}
	for i, c := range t.Columns {
		if _, isProtected := g.Protected[i+1]; isProtected && !c.IsDropped {
			g.Live = append(g.Live, i+1)
		}
		if c.IsDropped && i < len(old.Columns) {
			c.Name = old.Columns[i]
		}
		g.Columns = append(g.Columns, c.Name)
	}
	return g
}

// addSecrets adds the first and the last name of each protected column, in lower case.
func (g guard) addSecrets(o *options, secrets map[string]exclusion) {
	for number, e := range o.inForce(g.Protected) {
		secrets[strings.ToLower(e.Column)] = e
		if number > 0 && number <= len(g.Columns) && g.Columns[number-1] != "" {
			secrets[strings.ToLower(g.Columns[number-1])] = e
		}
	}
}

// suspectSuccessors notes each new column whose name contains a protected name, or that appeared
// while a protected column of its type has vanished. old is for the same table or the same name.
func (g guard) suspectSuccessors(o *options, old guard, t *catalogTable) {
	secrets := map[string]exclusion{}
	old.addSecrets(o, secrets)
	for i, c := range t.Columns {
		name, isNew := strings.ToLower(c.Name), i >= len(old.Columns)
		if old.OID != g.OID {
			isNew = !slices.Contains(old.Columns, c.Name) || secrets[name] != exclusion{}
		}
		if !isNew || old.Columns == nil {
			continue
		}
		for _, secret := range slices.Sorted(maps.Keys(secrets)) {
			e := secrets[secret]
			if strings.Contains(name, secret) || (isSameType(c.Type, e.Type) && old.hasLive(e) && !g.hasLive(e)) {
				g.Suspects[i+1] = e
			}
		}
	}
}

func (g guard) hasLive(e exclusion) bool {
	return slices.ContainsFunc(g.Live, func(number int) bool { return g.Protected[number].Column == e.Column })
}
