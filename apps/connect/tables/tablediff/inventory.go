package tablediff

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Inventory has the chosen part of what readers of a source see.
type Inventory struct {
	// Tables get copies. They are listed without their excluded columns.
	Tables  []stored.Entry
	LeftOut []Omission
}

// Omission is a kind of data that neither a sync copies nor a comparison reads.
type Omission struct {
	Kind string `json:"kind"`
	// Names has the tables or columns.
	Names []string `json:"names,omitempty"`
}

func (o Omission) String() string {
	const namesMax = 20
	switch names := strings.Join(o.Names[:min(len(o.Names), namesMax)], ", "); {
	case names == "":
		return o.Kind
	case len(o.Names) > namesMax:
		return fmt.Sprintf("%s (%s and %d more)", o.Kind, names, len(o.Names)-namesMax)
	default:
		return o.Kind + " (" + names + ")"
	}
}

// TakeInventory lists the source of a pair. After an error in the choice it returns both.
func TakeInventory(ctx context.Context, p *tableaddress.Pair) (Inventory, error) {
	database, err := openDatabase(ctx, p.Source)
	if err != nil {
		return Inventory{}, err
	}
	defer database.Close()
	return takeInventory(ctx, database, p.Tables)
}

func takeInventory(ctx context.Context, from stored.Database, choice *tableaddress.Tables) (v Inventory, err error) {
	listing, err := from.List(ctx)
	if err != nil {
		return v, err
	}
	omitted, columns := map[string][]string{}, map[tablesync.Name][]string{}
	if listing.HasLargeObjects {
		omitted["large objects"] = nil
	}
	omit := func(kind, name string) { omitted[kind] = append(omitted[kind], name) }
	for _, t := range listing.Tables {
		if t.LeftOutAs == "" {
			columns[t.Name] = slices.Clone(t.Columns)
		}
		switch {
		case !choice.Has(t.Name):
			continue
		case t.LeftOutAs != "":
			omit(t.LeftOutAs, t.String())
			continue
		case t.HasRowSecurity:
			omit("row-level security", t.String())
		}
		t.Columns = slices.DeleteFunc(t.Columns, func(column string) bool {
			isExcluded := choice.Excludes(t.Name, column)
			if isExcluded {
				omit("excluded columns", t.String()+"."+column)
			}
			return isExcluded
		})
		v.Tables = append(v.Tables, t)
	}
	for _, kind := range slices.Sorted(maps.Keys(omitted)) {
		v.LeftOut = append(v.LeftOut, Omission{kind, omitted[kind]})
	}
	return v, choice.Check(columns)
}
