package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// JavaConnector is a connector of Java's Kafka Connect.
type JavaConnector struct {
	Settings map[string]string
	Offsets  []connect.Offset
	// OtherCluster is the ID of its Kafka cluster, or empty if that is the worker's.
	OtherCluster string
	// Topics are its active topics, which it has written to or read.
	Topics []string
}

// TakeoverReview describes how a worker would continue a [JavaConnector].
type TakeoverReview struct {
	Review
	// Differences lists the ways in which the connector would differ from Java's.
	Differences []string
	// Offsets are the converted offsets, for [Worker.AlterOffsets].
	Offsets []connect.Offset
}

// ReviewTakeover checks the settings and offsets of a Java connector. It changes nothing.
func (w *Worker) ReviewTakeover(ctx context.Context, java JavaConnector) TakeoverReview {
	p, review := w.review(ctx, java.Settings)
	r := TakeoverReview{Review: review}
	if p == nil {
		return r
	}
	r.checkConverters(p.Config, w.env.Catalog.Defaults)
	offsets := slices.DeleteFunc(slices.Clone(java.Offsets), func(o connect.Offset) bool {
		return o.Position == nil || plan.IsSink(p.Connector) && !p.Reads(o.Partition.Text("kafka_topic"))
	})
	if java.OtherCluster != "" {
		for _, problem := range w.checkMirrored(ctx, p, java, offsets) {
			r.Problems = append(r.Problems, connect.SettingError{Setting: "offsets", Message: problem})
		}
	}
	err := task.Guard(func() (err error) {
		r.Differences = append(r.Differences, differences(p)...)
		if plan.IsSink(p.Connector) {
			r.checkTargets(ctx, w.env, p, java.Settings, append(topicsOf(offsets), java.Topics...))
			r.Offsets, err = w.continuedBySink(ctx, offsets)
		} else {
			r.checkTopics(ctx, w.env, p, java.Topics)
			r.Offsets, err = w.continuedBySource(ctx, p, offsets, java.OtherCluster)
		}
		return err
	})
	if err == nil && len(r.Offsets) == 0 && !plan.IsSink(p.Connector) {
		r.Differences = append(r.Differences, "Java has committed no offset, so the source reads what exists and can repeat records: "+
			"let it copy one record on Java first")
	}
	if err != nil {
		r.Problems = append(r.Problems, connect.SettingError{Setting: "offsets", Message: p.Redact(err.Error())})
	}
	return r
}

// checkConverters looks for those that a connector leaves to its worker. Java's REST API does not
// show them, and a guess could change the format of a topic.
func (r *TakeoverReview) checkConverters(config connect.Config, defaults map[string]string) {
	for _, setting := range []string{"key.converter", "value.converter"} {
		switch {
		case config.Text(setting) != "":
		case defaults[setting] != "":
			r.Differences = append(r.Differences, fmt.Sprintf("%s comes from the worker: check that Java's worker also has %s, with the same settings",
				setting, defaults[setting]))
		default:
			r.Problems = append(r.Problems, connect.SettingError{Setting: setting, Message: "the connector uses the default of Java's worker, " +
				"which its REST API does not show: start Troupe's worker with the Java worker's properties file, or give it the converter with --set"})
		}
	}
}

func differences(p *plan.Plan) []string {
	all := []string{"records are written in transactions: consumers need isolation.level=read_committed to skip aborted ones"}
	if plan.IsSink(p.Connector) {
		all = []string{"records of aborted transactions are skipped"}
	}
	if p.Java != nil && p.Java.Differences != nil {
		for _, difference := range p.Java.Differences(p.Config) {
			all = append(all, p.Redact(difference))
		}
	}
	return append(all, p.Stops(plan.IsSink(p.Connector))...)
}

func (w *Worker) continuedBySource(ctx context.Context, p *plan.Plan, java []connect.Offset, otherCluster string,
) ([]connect.Offset, error) {
	if len(java) == 0 {
		return nil, nil
	}
	if p.Java != nil && p.Java.Inherit != nil {
		t := connect.Takeover{SourceTask: connect.SourceTask{Task: *task.Outside(w.env, p), Offsets: java}}
		t.ReadTopic = func(ctx context.Context, topic string, visit func([]byte) error) error {
			if err := cmp.Or(p.CheckTopic(topic), w.checkStateMirrored(ctx, otherCluster, topic)); err != nil {
				return err
			}
			return readWhole(ctx, w.env.Cluster, topic, visit)
		}
		return p.Java.Inherit(ctx, &t)
	}
	if p.Java == nil || p.Java.Offsets == nil {
		return nil, errors.New("this class cannot continue at Java's offsets: create the connector to read everything again, or " + connect.AdviceJavaWorker)
	}
	return p.Java.Offsets(p.Config, java)
}

// continuedBySink returns Java's offsets if the logs reach them.
func (w *Worker) continuedBySink(ctx context.Context, java []connect.Offset) ([]connect.Offset, error) {
	if len(java) == 0 {
		return nil, nil
	}
	ends, err := w.env.Cluster.Admin.ListEndOffsets(ctx, topicsOf(java)...)
	if err != nil {
		return nil, err
	}
	for _, o := range java {
		partition, next, err := parseSinkOffset(o)
		if err != nil {
			return nil, err
		}
		if end, found := ends.Lookup(partition.Topic, partition.Number); !found || end.Err != nil || end.Offset < next {
			return nil, fmt.Errorf("the sink is at offset %d of %s, which the brokers of Troupe's workers do not have", next, partition)
		}
	}
	return java, nil
}

// topicsOf returns the topics of a sink's offsets, each once.
func topicsOf(offsets []connect.Offset) (topics []string) {
	for _, o := range offsets {
		topics = append(topics, o.Partition.Text("kafka_topic"))
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
