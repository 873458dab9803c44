package rejoin

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrAmbiguous is the error for a failback that could reverse several mirrors.
var ErrAmbiguous = errors.New("the source has taken over through several mirrors with different options: " +
	"run one failback for each with the same --topics, or give --no-inherit and all filters")

// Choose returns the mirror that a failback of some topics reverses. There must be at least one.
func Choose(all []protocol.MirrorDefinition, topics []string) (protocol.MirrorDefinition, error) {
	named := slices.DeleteFunc(slices.Clone(all), func(d protocol.MirrorDefinition) bool {
		return !slices.Equal(slices.Sorted(slices.Values(d.Topics)), slices.Sorted(slices.Values(topics)))
	})
	if len(topics) > 0 && len(named) > 0 {
		all = named
	}
	for _, d := range all {
		d.BytesPerSecond = all[0].BytesPerSecond
		if !reflect.DeepEqual(d, all[0]) {
			return protocol.MirrorDefinition{}, ErrAmbiguous
		}
	}
	return all[0], nil
}

// Inherit adds the options of the first mirror to a failback's, and returns them as flags. A
// selection of the failback replaces the first one with its exclusions. An exclusion is added.
func Inherit(d *protocol.MirrorDefinition, first protocol.MirrorDefinition) (flags []string) {
	add := func(flag string, to *[]string, names []string) {
		if len(names) > 0 {
			*to = slices.Concat(*to, names)
			flags = append(flags, flag+" "+strings.Join(names, ","))
		}
	}
	if len(d.Topics) == 0 || slices.Equal(d.Topics, first.Topics) {
		d.Topics = nil
		add("--topics", &d.Topics, first.Topics)
		add("--exclude-topics", &d.ExcludeTopics, first.ExcludeTopics)
	}
	if len(d.Groups) == 0 || slices.Equal(d.Groups, first.Groups) {
		d.Groups = nil
		add("--groups", &d.Groups, first.Groups)
		add("--exclude-groups", &d.ExcludeGroups, first.ExcludeGroups)
	}
	if first.SkipACLs && !d.SkipACLs {
		d.SkipACLs = true
		flags = append(flags, "--skip-acls")
	}
	if first.CopyUsers && !d.CopyUsers {
		d.CopyUsers = true
		flags = append(flags, "--copy-users")
	}
	if first.BytesPerSecond > 0 && d.BytesPerSecond == 0 {
		d.BytesPerSecond = first.BytesPerSecond
		flags = append(flags, fmt.Sprint("--rate ", d.BytesPerSecond))
	}
	if len(first.RenameUsers) > 0 && len(d.RenameUsers) == 0 {
		d.RenameUsers = map[string]string{}
		for _, here := range slices.Sorted(maps.Keys(first.RenameUsers)) {
			d.RenameUsers[first.RenameUsers[here]] = here
			flags = append(flags, "--rename-user "+first.RenameUsers[here]+"="+here)
		}
	}
	return flags
}
