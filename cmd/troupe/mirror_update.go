package main

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func newMirrorUpdate() *cobra.Command {
	var m mirrorCommand
	var source mirrorSource
	var options protocol.MirrorDefinition
	job := protocol.MirrorJob{Op: protocol.MirrorUpdate}
	c := m.define(&cobra.Command{
		Use: "update NAME", Args: cobra.ExactArgs(1),
		Short: "Change the filters, the rate limit, or the address and credentials of the source",
		Long: `Change the filters, the rate limit, or the address and credentials of the source.

--from replaces the whole connection, and must lead to the same cluster. Each filter flag replaces its whole list.
A copy that leaves the filters stops and stays read-only. It continues if it is selected again. Nothing is deleted.
--copy-users starts to copy users and quotas, and --copy-users=false stops that.`,
		Example: `  troupe mirror update old --rate 20MiB
  troupe mirror update old --from renewed.properties
  troupe mirror update old --exclude-topics 'logs.*,metrics'`,
	}, func(args []string) error {
		job.Mirror = args[0]
		job.Source = source.properties
		job.BytesPerSecond = source.bytesPerSecond
		return m.update(job)
	})
	f := c.Flags()
	m.check = func() error {
		if f.Changed("copy-users") {
			job.Op = protocol.MirrorFilter
			job.Definition = &options
		} else if slices.ContainsFunc([]string{"topics", "exclude-topics", "groups", "exclude-groups"}, f.Changed) {
			job.Op = protocol.MirrorFilter
		} else if source.from+source.file+source.rate == "" {
			return usagef("there is nothing to change: give --rate, --from, --copy-users or a filter")
		}
		return cmp.Or(refuseEmptyLists(c, "topics", "groups"), source.parse())
	}
	source.add(c)
	f.BoolVar(&options.CopyUsers, "copy-users", false, "from Troupe, also copy users and quotas")
	f.StringSliceVar(&job.Filters.Topics, "topics", nil, "copy only these `topics`; '*' selects all")
	f.StringSliceVar(&job.Filters.ExcludeTopics, "exclude-topics", nil, "exclude these `topics`; '' excludes none")
	f.StringSliceVar(&job.Filters.Groups, "groups", nil, "copy only the offsets of these `groups`; '*' selects all")
	f.StringSliceVar(&job.Filters.ExcludeGroups, "exclude-groups", nil, "exclude these `groups`; '' excludes none")
	return c
}

func (m *mirrorCommand) update(job protocol.MirrorJob) error {
	result, err := m.run(m.c.Context(), job)
	if err != nil {
		return err
	}
	if m.json {
		outcome := map[string]any{"mirror": job.Mirror, "done": protocol.MirrorUpdate}
		if len(result.LeftOut) > 0 {
			outcome["left_out"] = result.LeftOut
		}
		return m.printJSON(m.c.OutOrStdout(), outcome)
	}
	m.printf(m.c.OutOrStdout(), "the mirror %s is updated\n", job.Mirror)
	m.printList("These copies get no more records. "+
		"`troupe topic delete` removes them, with any records that the source no longer has:", result.LeftOut)
	return nil
}
