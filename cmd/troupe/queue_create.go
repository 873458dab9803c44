package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// queueCreateFlags are the flags of the command.
type queueCreateFlags struct {
	clientFlags
	options                 admin.CreateQueueOptions
	settings, topicSettings []string
}

func newQueueCreate() *cobra.Command {
	var s queueCreateFlags
	c := s.attach(&cobra.Command{
		Use: "create NAME", Short: "Create a queue: its topic, its share group and a dead-letter topic",
		Long: `Create the topic NAME, the share group NAME and the dead-letter topic dlq.NAME.

The queue starts at the beginning of the topic, reads committed records, and takes priorities and delays. It tries a
job 10 times with backoff, and keeps a living worker's lock for up to 30 minutes. Unfinished jobs outlast
retention.ms, and dead letters never expire.

Everything is validated first, and only missing parts are added. A second run changes nothing, and warns if its flags
differ from the queue. Use 'troupe config set group' and 'troupe topic alter' to change a queue.

If a deleted queue of this name had finished jobs, first choose a start with 'troupe queue reset'.`,
		Example: `  troupe queue create jobs
  troupe queue create mail --partitions 6 --config share.key.order.enable=true --dry-run`,
		Args: cobra.ExactArgs(1), RunE: s.run,
	})
	f := c.Flags()
	f.Int32VarP(&s.options.Partitions, "partitions", "p", -1, "number of partitions; -1 uses the broker's default")
	f.Int16VarP(&s.options.Replicas, "replicas", "r", -1, "replication factor; -1 uses the broker's default")
	f.StringArrayVarP(&s.settings, "config", "c", nil, "a group setting, `name=value`; may be repeated")
	f.StringArrayVar(&s.topicSettings, "topic-config", nil, "a topic setting, `name=value`; may be repeated")
	f.BoolVar(&s.options.DryRun, "dry-run", false, "validate and show the steps, and change nothing")
	return c
}

func (s *queueCreateFlags) run(c *cobra.Command, args []string) error {
	o := s.options
	var failures [4]error
	o.Partitions, failures[0] = countOrZero("--partitions", o.Partitions)
	o.Replicas, failures[1] = countOrZero("--replicas", o.Replicas)
	o.Settings, failures[2] = parseValues("--config", s.settings)
	o.TopicSettings, failures[3] = parseValues("--topic-config", s.topicSettings)
	if err := cmp.Or(failures[:]...); err != nil {
		return err
	}
	return s.withOperator(c.Context(), func(a *admin.Client) error {
		made, err := a.CreateQueue(c.Context(), args[0], o)
		if err != nil {
			return err
		}
		return s.report(c, made)
	})
}

func (s *queueCreateFlags) report(c *cobra.Command, made *admin.QueueCreation) error {
	out, outcome := c.OutOrStdout(), "is ready"
	switch {
	case len(made.Changes) == 0:
		outcome = "exists already: nothing is changed"
	case s.options.DryRun:
		outcome = "would be ready after these steps: nothing is changed"
	}
	for _, line := range made.Changes {
		s.printf(out, "- %s\n", line)
	}
	s.printf(out, "the queue %s %s\n", made.Name, outcome)
	for _, line := range made.Differences {
		printEscaped(c.ErrOrStderr(), "warning: a flag differs and is not applied: %s\n", line)
	}
	for _, line := range made.Warnings {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", line)
	}
	return s.printJSON(out, struct {
		*admin.QueueCreation
		DryRun bool `json:"dry_run"`
	}{made, s.options.DryRun})
}

// countOrZero returns 0 for -1, which stands for the broker's default.
func countOrZero[N int16 | int32](flag string, n N) (N, error) {
	if n == 0 || n < -1 {
		return 0, usagef("%s %d: write 1 or more", flag, n)
	}
	return max(n, 0), nil
}

// parseValues is parsePairs without pointers.
func parseValues(flag string, given []string) (map[string]string, error) {
	pairs, err := parsePairs(flag, given)
	values := map[string]string{}
	for name, value := range pairs {
		values[name] = *value
	}
	return values, err
}
