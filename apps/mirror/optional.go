package mirror

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// isUnsupported reports whether a request has failed because the source lacks its API. Nothing is
// remembered, so a source that is upgraded is used in full at once.
func isUnsupported(err error) bool {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
		return shards.AllFailed &&
			!slices.ContainsFunc(shards.Errs, func(e kadm.ShardError) bool { return !isUnsupported(e.Err) })
	}
	// franz-go does not export its error.
	return err != nil && (errors.Is(err, kerr.UnsupportedVersion) || strings.Contains(err.Error(), "broker is too old"))
}

// offsetsByName keeps OffsetFetch at versions that need no topic IDs.
func offsetsByName() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	return kgo.MaxVersions(versions)
}

// optionalAPIs are those whose absence an operator has to know of.
var optionalAPIs = []struct {
	key     kmsg.Key
	without string
}{
	{kmsg.DescribeConfigs, "Topic settings: the source lacks DescribeConfigs. The copies get retention.ms=-1, so " +
		"that nothing expires after the promotion. Set their retention and cleanup.policy yourself."},
	{kmsg.DescribeACLs, "ACLs: the source lacks DescribeAcls. Grant the permissions here with `troupe acl allow`."},
}

// limitsOf returns a sentence for each thing that a mirror has to do without.
func limitsOf(offered *kversion.Versions, source *listing, skipsACLs bool) (all []string) {
	for _, api := range optionalAPIs {
		if !offered.HasKey(api.key.Int16()) && (api.key != kmsg.DescribeACLs || !skipsACLs) {
			all = append(all, api.without)
		}
	}
	if source.cluster == "" {
		all = append(all, "The cluster ID: the source has none, so the mirror cannot check that its address "+
			"keeps leading to the same cluster.")
	}
	for _, t := range source.topics {
		if t.err == nil && t.id.IsZero() {
			return append(all, "Topic IDs: the source has none, so a topic that is deleted and created again "+
				"there is noticed only by its offsets and records.")
		}
	}
	return all
}
