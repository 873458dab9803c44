package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	typesEnding, renamesEnding = "column-types", "renamed-columns"
	stringsSetting             = "string.format"
	// inferredProperty is true in a table whose types the sink has chosen.
	inferredProperty = "troupe.infer-types"
)

func tableSetting(table, ending string) string { return tablePrefix + table + "." + ending }

func (o *options) infersTypes(properties map[string]string) bool {
	return !o.rules.KeepsPhysicalTypes &&
		cmp.Or(o.writeProperties[inferredProperty], properties[inferredProperty]) == "true"
}

func (o *options) rulesOf(table string) rows.Rules {
	rules := o.rules
	rules.Evolves = o.evolves
	// A user who tolerates bad records expects a stray value among them, and no change of its column.
	rules.MixesTypes = o.evolves && !strings.EqualFold(strings.TrimSpace(o.config.Below("errors.")["tolerance"]), "all")
	// newOptions has checked both lists.
	rules.Types, _ = rows.ParseTypes(o.config.Text(defaultPrefix+typesEnding) + "," + o.ofTable(table, typesEnding))
	rules.TypesSetting = tableSetting(table, typesEnding)
	rules.Fixed = map[int]error{}
	return rules
}

func (o *options) checkColumns() error {
	_, err := rows.ParseTypes(o.config.Text(defaultPrefix + typesEnding))
	errs := []error{invalid(defaultPrefix+typesEnding, err)}
	for name, value := range o.config.Below(tablePrefix) {
		var err error
		switch {
		case strings.HasSuffix(name, "."+typesEnding):
			_, err = rows.ParseTypes(value)
		case strings.HasSuffix(name, "."+renamesEnding):
			_, err = parseRenames(value)
		}
		errs = append(errs, invalid(tablePrefix+name, err))
	}
	return errors.Join(errs...)
}

func parseRenames(list string) (map[string]string, error) {
	renames := map[string]string{}
	for _, entry := range split(list, ",") {
		names := split(entry, ":")
		if len(names) != 2 || names[0] == "" || names[1] == "" {
			return nil, fmt.Errorf("%.100q is not OLD:NEW", entry)
		}
		renames[names[0]] = names[1]
	}
	for _, name := range renames {
		if renames[name] != "" {
			return nil, fmt.Errorf("%.100q is both an old and a new name: give each old name the latest name", name)
		}
	}
	return renames, nil
}

// followSettings gives an existing table's columns their chosen names and types. Its errors are no
// misfits, since every record would be refused.
func (t *target) followSettings(ctx context.Context) error {
	if t.shape.followsSettings {
		return nil
	}
	if err := t.renameColumns(ctx); err != nil {
		return err
	}
	for {
		other := t.shape.rules.Types.FindOther(t.table.Metadata().Schema())
		if other == nil {
			t.shape.followsSettings = true
			return nil
		}
		err := t.widen(ctx, other)
		if _, isMisfit := errors.AsType[misfit](err); isMisfit || errors.Is(err, delta.ErrFixed) {
			return fmt.Errorf("%s cannot be applied: %v", typesEnding, err)
		}
		if err != nil {
			return err
		}
	}
}

// renameColumns leaves a column alone if the table already has its new name.
func (t *target) renameColumns(ctx context.Context) error {
	if len(t.shape.renames) == 0 {
		return nil
	}
	err := t.session.retry(ctx, func() error {
		if err := t.refresh(ctx); err != nil {
			return err
		}
		m := t.table.Metadata()
		next := m.Schema().Clone()
		for i, f := range next.Fields {
			if name, has := t.shape.renames[f.Name]; has && next.Find(name) == nil {
				next.Fields[i].Name = name
			}
		}
		if next.Equal(m.Schema()) {
			return nil
		}
		return t.table.Commit(ctx, withSchema(table.Change{}, m, next))
	})
	return cmp.Or(err, t.bind())
}
