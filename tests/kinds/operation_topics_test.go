//go:build integration

package kinds

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

func (r *run) addPartitions() {
	r.each("adding partitions", func(w *runner, ctx context.Context) error {
		w.isUntried = len(w.topics) == 0
		for _, topic := range w.topics {
			refusal, err := r.addPartition(ctx, topic)
			if err != nil {
				return err
			}
			if w.refusal == "" {
				w.refusal = refusal
			}
		}
		return nil
	})
	r.letWork()
}

// addPartition takes an error for a refusal only if a dry run gives the same reason.
func (r *run) addPartition(ctx context.Context, topic string) (refusal string, err error) {
	before, err := r.site.describe(ctx, topic)
	if err != nil {
		return "", err
	}
	command := []string{"topic", "alter", topic, "--partitions", strconv.Itoa(len(before.Partitions) + 1)}
	_, err = r.primary.try(command...)
	if err != nil && strings.Contains(err.Error(), "its keys would move") {
		command = append(command, "-c", "partitions.fixed=false")
		_, err = r.primary.try(command...)
	}
	if err == nil {
		return "", nil
	}
	_, reason, _ := strings.Cut(err.Error(), "\n")
	_, dryErr := r.primary.try(append(command, "--dry-run")...)
	if reason == "" || dryErr == nil || !strings.HasSuffix(dryErr.Error(), reason) {
		return "", fmt.Errorf("%w\nbut a dry run returns: %v", err, dryErr)
	}
	reason, _, _ = strings.Cut(strings.TrimPrefix(reason, "troupe: "), " (")
	return strings.Join(strings.Fields(reason), " "), nil
}

func (r *run) recreate() {
	r.stopClients()
	r.each("deleting", func(w *runner, ctx context.Context) error { return callWithin(ctx, *patience, w.work.remove) })
	r.each("creating again", (*runner).create)
	r.startClients()
}

func (r *run) undelete() {
	r.stopClients()
	type topic struct{ Name, ID string }
	var topics []topic
	if err := json.Unmarshal([]byte(r.primary.troupe("topic", "list", "--json")), &topics); err != nil {
		r.t.Fatal(err)
	}
	topics = slices.DeleteFunc(topics, func(t topic) bool { return t.Name == "_schemas" })
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
		r.primary.troupe("config", "unset", "topic", t.Name, "deletion.protection")
	}
	for _, verb := range []string{"delete", "create", "delete"} {
		r.primary.troupe(append([]string{"topic", verb}, names...)...)
	}
	r.restartNodes()
	// Retention must go on after its pause, which by default would outlast the test.
	pause := "retention.paused.until=" + time.Now().Add(5*time.Second).Format(time.RFC3339)
	for _, t := range topics {
		r.primary.troupe("topic", "undelete", t.Name, "--id", t.ID, "--config", pause)
	}
	r.startClients()
}
