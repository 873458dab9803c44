package tablecli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Reread returns the command "reread".
func Reread(program Program) *cobra.Command {
	p := &place{Program: program}
	c := &cobra.Command{
		Use: "reread TABLE", Short: "Read a synced table again, and replace its copy", Args: cobra.ExactArgs(1),
		Long: `Ask a sync to read a table again, for example after its copy was changed by hand. TABLE is the name in the
source, with or without its schema. Readers see the old copy until the new copy is complete. The command does not wait
for that, and a sync that is not running reads the table after its next start.`,
		Example: "  troupe table reread orders\n  troupe table reread public.orders -b broker:9092 --name shop",
		RunE:    p.reread,
	}
	p.addFlags(c, "the `name` of the sync or of its source connector, if there are several")
	p.addClusterFlags(c, 10*time.Second)
	return c
}

// syncedTable is a table of a source connector.
type syncedTable struct {
	tablestatus.Sync
	connector, topic string
}

func (p *place) reread(c *cobra.Command, args []string) error {
	usesCluster, err := p.usesCluster(c)
	if err != nil {
		return err
	}
	if !usesCluster {
		return p.rereadInFolder(c.OutOrStdout(), args[0])
	}
	return p.withCluster(c.Context(), func(cluster *state.Cluster) error {
		ctx, cancel := context.WithTimeout(c.Context(), clusterTimeout)
		defer cancel()
		all, err := p.listOnCluster(ctx, cluster)
		if err != nil {
			return err
		}
		t, err := findTable(all, args[0])
		if err == nil {
			err = sendRequest(ctx, cluster, t.topic)
		}
		if err != nil {
			return err
		}
		return p.confirm(c.OutOrStdout(), t, "by "+t.connector)
	})
}

func (p *place) rereadInFolder(out io.Writer, given string) error {
	f, s, err := p.findFolder()
	if err != nil {
		return err
	}
	var all []syncedTable
	for _, t := range s.tables().Sorted() {
		all = append(all, syncedTable{t, s.Name.source(), tablesync.TopicName(s.Name.prefix() + "." + t.Name)})
	}
	t, err := findTable(all, given)
	if err == nil {
		err = f.addRequest(t.topic)
	}
	if err != nil {
		return err
	}
	if isRunning, err := p.isRunning(f); err == nil && !isRunning {
		return p.confirm(out, t, "when the sync starts")
	}
	return p.confirm(out, t, "by the running sync")
}

// listOnCluster returns the tables in the offsets of the group's sources.
func (p *place) listOnCluster(ctx context.Context, cluster *state.Cluster) (all []syncedTable, err error) {
	if topic, err := cluster.Inner.Describe(ctx, p.group+"-offsets"); err != nil || topic.Partitions == 0 {
		return nil, cmp.Or(err, fmt.Errorf("the cluster has no connectors in the group %s", p.group))
	}
	offsets, err := state.OpenOffsets(ctx, cluster)
	if err != nil {
		return nil, err
	}
	defer offsets.Close()
	if err := offsets.Sync(ctx); err != nil {
		return nil, err
	}
	sources := map[string][]connect.Fields{}
	for _, phase := range tablestatus.Phases() {
		maps.Copy(sources, offsets.FindPositions("phase", string(phase)))
	}
	for _, connector := range slices.Sorted(maps.Keys(sources)) {
		if p.name != "" && connector != p.name && connector != syncName(p.name).source() {
			continue
		}
		stored, err := offsets.Source(ctx, connector)
		if err != nil {
			return nil, err
		}
		for _, o := range stored {
			var t capture.SyncedTable
			encoded, _ := json.Marshal(o.Position) // it was decoded from JSON
			if capture.IsSyncOffset(o) && json.Unmarshal(encoded, &t) == nil && t.Phase != "" {
				status := tablestatus.Sync{Name: t.Name.String(), Phase: t.Phase, Cause: t.Cause}
				all = append(all, syncedTable{status, connector, o.Partition.Text("topic")})
			}
		}
	}
	return all, nil
}

// findTable prefers a name in the given case.
func findTable(all []syncedTable, given string) (syncedTable, error) {
	var found []syncedTable
	var names []string
	for _, equal := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		for _, t := range all {
			_, table, _ := strings.Cut(t.Name, ".")
			if t.Phase != tablestatus.Dropped && (equal(t.Name, given) || equal(table, given)) {
				found = append(found, t)
				names = append(names, t.Name+" of "+t.connector)
			}
		}
		if len(found) == 1 {
			return found[0], nil
		}
		if len(found) > 1 {
			return syncedTable{}, fmt.Errorf("%s matches %s: add the schema, or --name", given, text.List(names))
		}
	}
	if strings.Contains(given, "://") { // it may have a password
		return syncedTable{}, usagef("write the name of a table, not a URL")
	}
	return syncedTable{}, fmt.Errorf("no table %.200q is synced: write its name in the source", given)
}

func (p *place) confirm(out io.Writer, t syncedTable, how string) error {
	if p.isJSON {
		return printJSON(out, map[string]any{"table": t.Name, "connector": t.connector, "phase": t.Phase})
	}
	message := t.Name + " will be read again " + how + "."
	if t.Phase.NeedsOperator() {
		message += fmt.Sprintf(" It stays %s unless this is fixed: %s", t.Phase, t.Cause)
	}
	_, err := fmt.Fprintln(out, text.Escape(message))
	return err
}
