package dbsink

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Dialects are the databases among which connection.url chooses.
type Dialects []*Dialect

// Connector returns the sink for some databases.
func Connector(dialects ...*Dialect) *connect.Connector {
	all := Dialects(dialects)
	c := &connect.Connector{Class: confluentClass, Settings: append(settings(), tablesync.Setting(), typesSetting()),
		OpenSink: all.openAny, Check: all.checkAny, Remove: all.remove}
	var driverSettings []connect.Setting
	for _, d := range all {
		c.Aliases = append(c.Aliases, d.Classes...)
		driverSettings = append(driverSettings, d.DriverSettings...)
	}
	c.Java = javaClasses(driverSettings)
	return c
}

func (all Dialects) choose(url string) (*Dialect, error) {
	return jdbc.Choose("sink", url, all, func(d *Dialect) (string, []string) { return d.Name, d.Schemes })
}

func (all Dialects) remove(ctx context.Context, t *connect.Task) error {
	o, err := all.NewOptions(t)
	if err != nil {
		return err
	}
	db, err := o.server.Dial(ctx, o)
	if err != nil {
		return err
	}
	defer db.Close()
	if remedy, _ := o.findOffsetsRemedy(ctx, db); remedy != "" && o.mayLackOffsets {
		return nil
	}
	return db.RemoveOffsets(ctx, t)
}
