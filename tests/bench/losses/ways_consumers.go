package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const stopsWithError = "it stops with an error"

// runningMember starts a consumer, and returns when it has read and committed in partition 0.
func (t *trial) runningMember(role string) *driver {
	member := t.start(role)
	t.awaitCommit(member)
	return member
}

// nextConsumer starts a consumer, and returns what it reads until it reaches a partition's end.
func (t *trial) nextConsumer(role string, partition int32) []string {
	consumer := t.start(role)
	consumer.closeInput()
	t.catchUp(consumer, t.name, partition)
	return consumer.lines("record")
}

func firstStart(role string) func(*trial) result {
	return func(t *trial) result {
		t.createTopic(t.name, 1)
		sent := t.numbered("order", 10)
		t.write(t.name, 0, sent...)
		return absent(sent, t.nextConsumer(role, 0))
	}
}

func quietPartition(t *trial) result {
	t.createTopic(t.name, 2)
	t.runningMember("consume").stop()
	sent := t.numbered("refund", 10)
	t.write(t.name, 1, sent...)
	return absent(sent, t.nextConsumer("consume", 1))
}

func addedPartition(t *trial) result {
	t.createTopic(t.name, 1)
	member := t.runningMember("watch")
	sent := t.numbered("order", 10)
	member.whilePaused(func() {
		t.must(t.addPartition(2))
		t.write(t.name, 1, sent...)
	})
	t.catchUp(member, t.name, 1)
	return absent(sent, member.lines("record"))
}

func matchingTopic(t *trial) result {
	t.createTopic(t.name, 1)
	member := t.runningMember("match")
	topic, sent := t.name+"-new", t.numbered("order", 10)
	member.whilePaused(func() {
		t.createTopic(topic, 1)
		t.write(topic, 0, sent...)
	})
	t.catchUp(member, topic, 0)
	return absent(sent, member.lines("record"))
}

// recreateUnder lets a consumer read to offset 100, and then replaces its topic with one that has
// 150 records. It returns those records.
func (t *trial) recreateUnder(role string) (*driver, []string) {
	t.createTopic(t.name, 1)
	consumer := t.start(role)
	t.catchUp(consumer, t.name, 0)
	t.write(t.name, 0, append(t.numbered("old", 99-len(t.stored(t.name))), "last")...)
	consumer.awaitRecord("last")
	sent := t.numbered("new", 150)
	consumer.whilePaused(func() {
		t.deleteTopic()
		t.createTopic(t.name, 1)
		t.write(t.name, 0, sent...)
	})
	return consumer, sent
}

// recreatedUnderGroup counts the records that neither the running member nor its successor gets.
func recreatedUnderGroup(t *trial) result {
	member, sent := t.recreateUnder("consume")
	t.holdsWithin(recovery, func() bool { return len(missing(sent, member.lines("record"))) == 0 })
	member.stop()
	return absent(sent, append(member.lines("record"), t.nextConsumer("consume", 0)...))
}

func recreatedUnderAssignment(t *trial) result {
	consumer, sent := t.recreateUnder("assign")
	if t.catchesUpWithin(recovery, consumer, t.name, 0) {
		return absent(sent, consumer.lines("record"))
	}
	if len(consumer.lines("error")) == 0 {
		t.Fatalf("the consumer reports neither new records nor an error")
	}
	return result{Of: len(sent), Note: stopsWithError}
}

func earlyCommit(t *trial) result {
	t.createTopic(t.name, 1)
	member := t.runningMember("consume")
	sent := append([]string{"busy"}, t.numbered("order", 9)...)
	t.write(t.name, 0, sent...)
	member.awaitRecord("busy")
	t.sleep(commitTime)
	member.signal(syscall.SIGKILL)
	return absent(sent, t.nextConsumer("consume", 0))
}

func abortedRecords(role string) func(*trial) result {
	return func(t *trial) result {
		t.createTopic(t.name, 1)
		consumer := t.start(role)
		t.catchUp(consumer, t.name, 0)
		sent := t.numbered("order", 10)
		t.writeAborted(sent)
		t.catchUp(consumer, t.name, 0)
		return present(sent, consumer.lines("record"))
	}
}

// rest stops a consumer, writes its backlog, and starts it again eight days later.
func rest(role string, settings ...string) func(*trial) result {
	return func(t *trial) result {
		t.createTopic(t.name, 1, settings...)
		consumer := t.start(role)
		if role == "work" {
			t.catchUp(consumer, t.name, 0)
		} else {
			t.awaitCommit(consumer)
		}
		consumer.stop()
		sent := t.numbered("entry", 10)
		t.write(t.name, 0, sent...)
		t.await(clockJumps)
		return t.orDeadLetters(sent, t.nextConsumer(role, 0))
	}
}

// laggingGroup keeps a member busy across the jump of the clock. Its successor reads the backlog,
// since the member itself may have fetched a backlog this small ahead of time.
func laggingGroup(t *trial) result {
	t.createTopic(t.name, 1)
	member := t.runningMember("consume")
	t.write(t.name, 0, "busy")
	member.awaitRecord("busy")
	sent := t.numbered("entry", 10)
	t.write(t.name, 0, sent...)
	t.await(clockJumps)
	member.signal(syscall.SIGKILL)
	return absent(sent, t.nextConsumer("consume", 0))
}

func chosenRetention(t *trial) result {
	t.createTopic(t.name, 1, "retention.ms=10000")
	t.runningMember("consume").stop()
	sent := t.numbered("entry", 10)
	t.write(t.name, 0, sent...)
	t.awaitRetention(t.name)
	return absent(sent, t.nextConsumer("consume", 0))
}

// failedJobs ends the failures after five deliveries of each job, or earlier if the broker delays
// its retries. A job is lost if it neither reaches the next worker nor a dead-letter topic.
func failedJobs(t *trial) result {
	t.createTopic(t.name, 1)
	worker := t.start("fail")
	t.catchUp(worker, t.name, 0)
	sent := t.numbered("job", 10)
	t.write(t.name, 0, sent...)
	worker.awaitRecord(sent[len(sent)-1])
	isOther := func(value string) bool { return !slices.Contains(sent, value) }
	failures := func() int { return len(slices.DeleteFunc(worker.lines("record"), isOther)) }
	for seen := failures(); seen < 5*len(sent); seen = failures() {
		if !t.holdsWithin(recovery, func() bool { return failures() > seen }) {
			break
		}
	}
	worker.stop()
	next := t.start("work")
	t.catchUp(next, t.name, 0)
	t.holdsWithin(recovery, func() bool { return t.orDeadLetters(sent, next.lines("record")).Count == 0 })
	return t.orDeadLetters(sent, next.lines("record"))
}

// orDeadLetters counts the values that are neither delivered nor in a dead-letter topic.
func (t *trial) orDeadLetters(sent, delivered []string) result {
	var dead []string
	topics, err := t.admin.ListTopicsWithInternal(t.ctx)
	t.must(err)
	for _, topic := range topics.Names() {
		if strings.Contains(topic, "dlq") || strings.Contains(topic, "dead-letter") {
			for _, record := range t.stored(topic) {
				dead = append(dead, string(record.Value))
			}
		}
	}
	r := absent(sent, append(dead, delivered...))
	if present(sent, dead).Count > 0 {
		r.Note = "they are dead letters"
	}
	return r
}

func damage(t *trial) result {
	t.createTopic(t.name, 1)
	t.commitStart(t.name)
	right, wrong := t.numbered("amount=100", 10), t.numbered("amount=900", 10)
	t.write(t.name, 0, right...)
	t.sleep(62 * time.Second) // Troupe does not check what it has written within the last minute.
	t.replaceOnLeader(right, wrong)
	consumer := t.start("consume")
	hasAll := func() bool { return len(consumer.lines("record")) >= len(right) }
	t.until("the consumer gets the records or an error", func() bool {
		return hasAll() || len(consumer.lines("error")) > 0
	})
	isComplete := t.holdsWithin(recovery, hasAll)
	r := present(wrong, consumer.lines("record"))
	if !isComplete {
		r.Note = stopsWithError
	}
	return r
}

// replaceOnLeader overwrites values in the leader's segments with others of the same length.
func (t *trial) replaceOnLeader(right, wrong []string) {
	replaced := 0
	t.must(filepath.WalkDir(t.leaderData, func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Ext(path) != ".log" {
			return nil
		}
		segment, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // Retention has deleted a segment of another way.
			return nil
		}
		for i, value := range right {
			if at := bytes.LastIndex(segment, []byte(value)); at >= 0 {
				err = errors.Join(err, overwrite(path, at, wrong[i]))
				replaced++
			}
		}
		return err
	}))
	if replaced != len(right) {
		t.Fatalf("the leader's segments have %d of %d records", replaced, len(right))
	}
}

func overwrite(path string, at int, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt([]byte(text), int64(at))
	return errors.Join(err, file.Close())
}
