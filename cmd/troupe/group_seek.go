package main

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// seekFlags are the flags of the command.
type seekFlags struct {
	commitFlags
	time string
}

func newGroupSeek() *cobra.Command {
	var s seekFlags
	c := s.attach(&cobra.Command{
		Use: "seek GROUP POSITION...", Short: "Set per-partition offsets for a group that has no active members", Args: cobra.MinimumNArgs(2),
		Long: `Set per-partition offsets for a group that has no active members, so that its consumers resume from there. All positions are
committed, or none.

A position is TOPIC:PARTITION=PLACE (or TOPIC/PARTITION=PLACE), or TOPIC=PLACE for all partitions of a topic. A place is start, end, an
offset, +N or -N (N records after or before the committed offset), a time like 2026-11-20T12:00:00Z, or how long ago, like 1h30m. With
--to-time, omit =PLACE. An out-of-range offset is moved to the nearest valid one, with a warning if
that skips records. 'troupe group reset --help' lists more formats.`,
		Example: `  troupe group seek billing orders:0=1500 orders:1=1498
  troupe group seek billing orders=start payments:3=-100 --dry-run
  troupe group seek billing orders payments --to-time 1h`,
		RunE: func(c *cobra.Command, args []string) error {
			all, err := s.parseTargets(args[1:])
			if err != nil {
				return err
			}
			return s.withGroup(c, args[0], s.newGroup, func(a *admin.Client) error {
				return groupResetter.reset(c, a, args[0], &s.commitFlags, all)
			})
		},
	}, commitDryRunHelp)
	c.Flags().StringVar(&s.time, "to-time", "", "a `time`, or how long ago, for all positions")
	return c
}

// parseTargets parses the arguments. It refuses a partition that is named twice.
func (s *seekFlags) parseTargets(args []string) (all []resetTarget, err error) {
	for _, arg := range args {
		p, err := s.parseTarget(arg)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(o resetTarget) bool {
			return o.Topic == p.Topic && (slices.Equal(o.Partitions, p.Partitions) || o.Partitions == nil || p.Partitions == nil)
		}) {
			return nil, usagef("%s: that partition is named twice", arg)
		}
		all = append(all, p)
	}
	return all, nil
}

func (s *seekFlags) parseTarget(arg string) (p resetTarget, err error) {
	name, place, placed := strings.Cut(arg, "=")
	switch {
	case placed && s.time != "":
		return p, usagef("%s: with --to-time positions have no place of their own", arg)
	case !placed && s.time == "":
		return p, usagef("%s: write TOPIC:PARTITION=PLACE or TOPIC=PLACE, or say --to-time", arg)
	case placed:
		p.typed = place
		p.To, err = parsePosition(place)
	default:
		var at time.Time
		at, err = parseMoment("--to-time", s.time)
		p.typed = "@" + strings.TrimPrefix(s.time, "@")
		p.To = admin.AtTime(at)
	}
	if err == nil {
		p.Topic, p.Partitions, err = withPartition(name, nil)
	}
	return p, err
}
