package runner

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/manifest"
)

// internalSettings returns the settings of an internal topic. No broker deletes its records by age:
// the committer deletes those that are proven garbage.
func internalSettings(policy string) map[string]string {
	return map[string]string{"cleanup.policy": policy, "retention.ms": "-1", "retention.bytes": "-1", "segment.bytes": "52428800",
		"message.timestamp.type": "CreateTime"}
}

// checkSettings returns an error if brokers would delete or change what an internal topic must
// keep.
func (r *Runner) checkSettings(ctx context.Context, of ...manifest.Entry) error {
	var names []string
	isRepartition := map[string]bool{}
	for _, e := range of {
		names = append(names, e.Topic)
		isRepartition[e.Topic] = e.Type == manifest.Repartition
	}
	topics, err := kadm.NewClient(r.client.Kafka()).DescribeTopicConfigs(ctx, names...)
	for _, t := range topics {
		if t.Err != nil {
			err = fmt.Errorf("%s: %w", t.Name, t.Err)
			continue
		}
		settings := map[string]string{}
		for _, c := range t.Configs {
			settings[c.Key] = c.MaybeValue()
		}
		if name, needed := harmfulSetting(settings, isRepartition[t.Name]); name != "" {
			return fatal(fmt.Errorf("the internal topic %s has %s=%s, which would lose what the application needs: run 'troupe config set topic "+
				"%s %s=%s'", t.Name, name, settings[name], t.Name, name, needed))
		}
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("the user needs the right DescribeConfigs on the topics that begin with %s-: add an ACL (%w)", r.plan.App, err)
	}
	return err
}

// harmfulSetting returns the name of a setting that must change, with its right value.
func harmfulSetting(settings map[string]string, isRepartition bool) (name, needed string) {
	policy := settings["cleanup.policy"]
	limited := func(name string) bool {
		return strings.Contains(policy, "delete") && settings[name] != "" && settings[name] != "-1"
	}
	switch {
	case isRepartition && strings.Contains(policy, "compact"):
		return "cleanup.policy", "delete"
	case isRepartition && settings["message.timestamp.type"] == "LogAppendTime":
		return "message.timestamp.type", "CreateTime"
	case !isRepartition && !strings.Contains(policy, "compact") && (limited("retention.ms") || limited("retention.bytes")):
		return "cleanup.policy", "compact"
	case limited("retention.ms"):
		return "retention.ms", "-1"
	case limited("retention.bytes"):
		return "retention.bytes", "-1"
	}
	return "", ""
}
