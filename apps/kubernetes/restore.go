package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// problemBytesMax bounds the text of an error in a ConfigMap.
const problemBytesMax = 1000

// restoreState is how far a restore has come. The cluster has the progress of each partition.
type restoreState struct {
	// Cluster is the ID of the cluster in which the restore has finished; empty until then.
	Cluster string `json:"cluster,omitempty"`
	// Request identifies the backup and the topics of a finished restore. The chart compares it too.
	Request string `json:"request,omitempty"`
	// Status describes an unfinished restore.
	Status string `json:"status,omitempty"`
}

// check returns nil if the restore has finished in the cluster whose ID it gets.
func (s restoreState) check(name string, clusterID func() (string, error)) error {
	if s.Cluster == "" {
		return fmt.Errorf("the restore %s %s", name, cmp.Or(s.Status, "has not started"))
	}
	id, err := clusterID()
	if err == nil && id != s.Cluster {
		return fmt.Errorf("the restore %s has already run, in the earlier cluster %s: "+
			"change restore.name to restore into this one, or remove it", name, s.Cluster)
	}
	return err
}

func brokerMetadata(ctx context.Context, client *kgo.Client) (kadm.Metadata, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	// BrokerMetadata alone repeats the brokers that the client has seen, however long ago.
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	if _, err := request.RequestWith(ctx, client); err != nil {
		return kadm.Metadata{}, err
	}
	return kadm.NewClient(client).BrokerMetadata(ctx)
}

func clusterIDOf(ctx context.Context, client *kgo.Client) func() (string, error) {
	return func() (string, error) {
		m, err := brokerMetadata(ctx, client)
		return m.Cluster, err
	}
}

// RestoreJob runs a restore unless one of the same name has finished.
type RestoreJob struct {
	API *api.Client
	// Set is the name of the StatefulSet, and Name that of the restore.
	Set, Name string
	// Request identifies the backup and the topics.
	Request string
	// Nodes must run first, or the topics would get fewer replicas than they had.
	Nodes  int
	DryRun bool
	Report func(string)
}

// Run calls restore, and records the result. After an error, Kubernetes starts the job again.
func (j RestoreJob) Run(ctx context.Context, client *kgo.Client, restore func() error) error {
	var state restoreState
	p, key := progress{j.API, j.Set}, restorePrefix+j.Name
	if _, err := p.read(ctx, key, &state); err != nil {
		return err
	}
	if state.Cluster != "" {
		if state.Request != j.Request {
			return fmt.Errorf("the restore %s has already run, with another backup or other topics: "+
				"change restore.name", j.Name)
		}
		j.Report("the restore " + j.Name + " has already run: nothing is restored")
		return nil
	}
	cluster, err := j.awaitNodes(ctx, client)
	if err != nil {
		return err
	}
	if err := p.write(ctx, key, restoreState{Status: "is running"}); err != nil {
		return err
	}
	err = restore()
	switch {
	case err != nil:
		state = restoreState{Status: "has failed, and will be retried: " + text.Clip(err.Error(), problemBytesMax)}
	case j.DryRun:
		state = restoreState{Status: "has passed its dry run: turn off restore.dryRun, or remove restore.name"}
	default:
		state = restoreState{Cluster: cluster, Request: j.Request}
	}
	return errors.Join(err, p.write(ctx, key, state))
}

// awaitNodes returns the ID of the cluster.
func (j RestoreJob) awaitNodes(ctx context.Context, client *kgo.Client) (string, error) {
	report := onChange(j.Report)
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval) {
		switch m, err := brokerMetadata(ctx, client); {
		case err != nil:
			report("waiting for the nodes: if they do not start, read the log of " + podName(j.Set, 0) + ": " + err.Error())
		case len(m.Brokers) < j.Nodes:
			report(fmt.Sprintf("waiting: %d of %d nodes run; to go on with these, add --nodes=%[1]d to restore.args",
				len(m.Brokers), j.Nodes))
		default:
			return m.Cluster, nil
		}
	}
	return "", ctx.Err()
}

// RestoreGate holds back a pod that would create topics before a restore, or back up a part of one.
type RestoreGate struct {
	// Name is that of the restore, and Directory is where the ConfigMap of progress is mounted.
	Name, Directory string
	// Fails ends the pod instead. A backup that waits would keep its claim from the restore.
	Fails bool
}

// Pass returns nil once the restore has finished.
func (g RestoreGate) Pass(ctx context.Context, client *kgo.Client, report func(string)) error {
	report = onChange(report)
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval) {
		var state restoreState
		content, err := os.ReadFile(filepath.Join(g.Directory, restorePrefix+g.Name))
		if err == nil {
			err = json.Unmarshal(content, &state)
		}
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			err = state.check(g.Name, clusterIDOf(ctx, client))
		}
		if err == nil || g.Fails {
			return err
		}
		report("waiting: " + err.Error())
	}
	return ctx.Err()
}

// RestoreWatch keeps the operator unready during a restore.
type RestoreWatch struct {
	// Name is empty if there is no restore.
	Name string
	// IsWhole is set if the restore brings users and ACLs. The operator stores its own afterwards, so
	// that they replace the backup's, and no application logs in to the empty cluster.
	IsWhole bool

	isFinished bool
}

// status is empty once the restore has finished.
func (w *RestoreWatch) status(ctx context.Context, p progress, client *kgo.Client) string {
	if w.Name == "" || w.isFinished {
		return ""
	}
	var state restoreState
	_, err := p.read(ctx, restorePrefix+w.Name, &state)
	if err == nil {
		err = state.check(w.Name, clusterIDOf(ctx, client))
	}
	if err != nil {
		return "waiting: " + err.Error()
	}
	w.isFinished = true
	return ""
}
