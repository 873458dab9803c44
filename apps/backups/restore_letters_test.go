//go:build integration

package backups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
)

// startWithLetter returns a queue that holds retention, with a dead letter.
func startWithLetter(t *testing.T, hasCopy string) *harness {
	h := start(t, noAutoCreation, fewShareCoordinators)
	h.CreateTopic("jobs", 1)
	h.CreateTopic("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
	h.configure(kmsg.ConfigResourceTypeGroupConfig, "workers", "share.auto.offset.reset", "earliest",
		"errors.deadletterqueue.topic.name", "dlq.jobs", protocol.QueueHoldsRetention, "true",
		"errors.deadletterqueue.copy.record.enable", hasCopy)
	h.write("jobs", "bad", "new")
	h.work(1, map[string]kgo.AckStatus{"bad": kgo.AckReject})
	h.awaitUnfinished("new:ready")
	return h
}

func withAndWithoutCopy(t *testing.T, test func(*testing.T, *harness)) {
	for _, hasCopy := range []string{"true", "false"} {
		t.Run("copy="+hasCopy, func(t *testing.T) { test(t, startWithLetter(t, hasCopy)) })
	}
}

func TestLettersReturnToATopicThatIsRestoredUnderANewID(t *testing.T) {
	withAndWithoutCopy(t, returnToRestoredTopic)
}

func returnToRestoredTopic(t *testing.T, h *harness) {
	h.create(CreateOptions{})
	_, err := kadm.NewClient(h.client).DeleteTopic(t.Context(), "jobs")
	h.check(err)
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"jobs": "jobs"}})
	client, err := sdk.Connect(t.Context(), h.Addrs()[0])
	h.check(err)
	defer client.Close()
	options := sdk.RedriveOptions{Report: func(l sdk.Letter) { h.check(l.Err) }}
	returned, err := client.Redrive(t.Context(), "workers", options)
	if returned != 1 || err != nil {
		t.Fatalf("%d letters have returned: %v", returned, err)
	}
	h.awaitUnfinished("new:ready bad:ready")
}

func TestLettersThatAreRestoredAloneDoNotReturnAgain(t *testing.T) {
	withAndWithoutCopy(t, restoreLettersAlone)
}

func restoreLettersAlone(t *testing.T, h *harness) {
	h.create(CreateOptions{})
	client, err := sdk.Connect(t.Context(), h.Addrs()[0])
	h.check(err)
	defer client.Close()
	redrive := func(options sdk.RedriveOptions, want int) {
		t.Helper()
		if returned, err := client.Redrive(t.Context(), "workers", options); returned != want || err != nil {
			t.Fatalf("%d letters have returned, want %d: %v", returned, want, err)
		}
	}
	restore := func(topics ...string) {
		options := RestoreOptions{Topics: map[string]string{}}
		for _, topic := range topics {
			options.Topics[topic] = topic
		}
		_, err = kadm.NewClient(h.client).DeleteTopics(t.Context(), topics...)
		h.check(err)
		h.restore(h.store, options)
		client.Close()
		client, err = sdk.Connect(t.Context(), h.Addrs()[0])
		h.check(err)
		t.Cleanup(func() { client.Close() })
	}
	redrive(sdk.RedriveOptions{}, 1)
	restore("dlq.jobs")
	var refusal error
	redrive(sdk.RedriveOptions{Report: func(l sdk.Letter) { refusal = l.Err }}, 0)
	if !strings.Contains(fmt.Sprint(refusal), "--include-restored") {
		t.Errorf("the letter has the error %v", refusal)
	}
	redrive(sdk.RedriveOptions{IncludeRestored: true}, 1)
	restore("dlq.jobs", "jobs")
	redrive(sdk.RedriveOptions{}, 1)
}

func TestTheRetentionWarningNamesQueues(t *testing.T) {
	old := startWithLetter(t, "true")
	old.create(CreateOptions{})
	h := startAnother(t, agesByTimestamps)
	for limit, want := range map[string]string{
		"retention.ms":    "of jobs, which deletes its records once they are finished by workers; that begins",
		"retention.bytes": "unfinished jobs of workers become dead letters",
	} {
		done := h.restore(old.store, RestoreOptions{DryRun: true, Configs: map[string]string{limit: "1"}})
		if !strings.Contains(fmt.Sprint(done.Warnings), want) {
			t.Errorf("%s gives %q", limit, done.Warnings)
		}
	}
}
