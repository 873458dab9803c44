package main

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
)

// isSingleStream reports whether NATS clients know a topic as one stream of the same name. It is
// false if the client may not find that out.
func isSingleStream(c *cobra.Command, a *kadm.Client, name string) bool {
	configs, err := a.DescribeTopicConfigs(c.Context(), name)
	if err != nil || len(configs) != 1 || !slices.ContainsFunc(configs[0].Configs, makesStream) {
		return false
	}
	topics, err := a.ListTopics(c.Context(), name)
	return err == nil && len(topics[name].Partitions) == 1
}

func makesStream(c kadm.Config) bool {
	return (c.Key == "nats.subjects" || c.Key == "nats.stream") && c.MaybeValue() != ""
}

func warnOfStreamNames(c *cobra.Command, name string) {
	printEscaped(c.ErrOrStderr(), "warning: with several partitions, NATS clients no longer find the stream %s. "+
		"They must read %[1]s:0, %[1]s:1 and so on, each with its own consumers\n", name)
}
