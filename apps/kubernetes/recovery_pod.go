package kubernetes

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// DataDirectory is that of a stopped node.
type DataDirectory interface {
	// Read returns the state of the metadata, and the nodes in it.
	Read() (Volume, []int32, error)
	// Recover prints the plan for this node and the other survivors, and may execute it.
	Recover(out io.Writer, others []int32, execute bool) error
}

// RecoveryPod is the init container that holds a node back during a recovery. No probe applies to
// it, and it has the node's volume to itself.
type RecoveryPod struct {
	API *api.Client
	// Set is the name of the StatefulSet, and Name that of the recovery.
	Set, Name string
	Pod, UID  string
	// Config is the node's properties file.
	Config string
	Data   DataDirectory
	Out    io.Writer

	// own is the zero value until the volume has been read.
	own volumeReport
	// isReported is set while the ConfigMap has own.
	isReported bool
	// warned are the warnings that were printed with the plan.
	warned []string
}

// Run returns nil when the node may start. After an error, Kubernetes starts the container again.
func (r *RecoveryPod) Run(ctx context.Context, report func(string)) error {
	node, err := nodeOf(r.Pod)
	if err != nil {
		return err
	}
	report = onChange(report)
	p := progress{r.API, r.Set}
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval/2) {
		var state recoveryState
		if _, err := p.read(ctx, recoveryPrefix+r.Name, &state); err != nil {
			report("retrying: " + err.Error())
			continue
		}
		isController := state.Code != "" && state.Controller == node
		switch {
		case state.Phase == finished, state.Phase == refused, state.Phase == starting && isController:
			return nil
		case state.Phase == joining && isController:
			return nil
		case state.Phase == joining:
			return r.join(podName(r.Set, state.Controller))
		}
		report("the node waits for the recovery " + r.Name + ": see the operator's log")
		if state.Phase != planning && state.Phase != executing {
			continue
		}
		if err := r.work(state, isController); err != nil {
			return err
		}
		if !r.isReported {
			if err := p.write(ctx, volumePrefix+r.Pod, r.own); err != nil {
				return err
			}
			r.isReported = true
		}
	}
	return ctx.Err()
}

// work does this pod's next part of the recovery, if there is one.
func (r *RecoveryPod) work(s recoveryState, isController bool) error {
	switch {
	case r.own.PodUID == "":
		volume, members, err := r.Data.Read()
		if err != nil {
			volume = Volume{Problem: text.Clip(err.Error(), problemBytesMax)}
		}
		r.own = volumeReport{Volume: volume, Members: members, PodUID: r.UID}
	case !isController || !s.isPlanned(r.own.Volume):
		return nil
	case s.Phase == planning && (r.own.Shown != s.Code || !slices.Equal(r.warned, s.Warnings)):
		if err := r.show(s); err != nil {
			return err
		}
	case s.Phase == executing && r.own.Applied != s.Code:
		if !s.isApplied(r.own.Volume) {
			if err := r.Data.Recover(io.Discard, s.Others, true); err != nil {
				return err
			}
			fmt.Fprintf(r.Out, "Recovered with the plan %s.\n", s.Code)
		}
		r.own.Applied = s.Code
	default:
		return nil
	}
	r.isReported = false
	return nil
}

func (r *RecoveryPod) show(s recoveryState) error {
	if err := r.Data.Recover(r.Out, s.Others, false); err != nil {
		return err
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(r.Out, "\nWarning: %s.\n", text.Escape(warning))
	}
	fmt.Fprintf(r.Out, "\nNothing is decided yet. To recover, set recovery.confirm=%s\n\n", s.Code)
	r.own.Shown = s.Code
	r.warned = s.Warnings
	return nil
}

func (r *RecoveryPod) join(controller string) error {
	properties, err := os.ReadFile(r.Config)
	if err != nil {
		return err
	}
	if err := os.WriteFile(r.Config+".new", []byte(joinOnly(string(properties), controller)), 0o600); err != nil {
		return err
	}
	return os.Rename(r.Config+".new", r.Config)
}

// joinOnly changes properties so that an empty node joins the controller's pod. If the first three
// pods have lost their volumes, they would otherwise found a new cluster.
func joinOnly(properties, controller string) string {
	var changed strings.Builder
	for line := range strings.Lines(properties) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if name == "cluster.join" && !strings.Contains(","+value, ","+controller+".") {
			first, _, _ := strings.Cut(value, ",")
			_, domain, _ := strings.Cut(first, ".")
			line = fmt.Sprintf("%s=%s,%s.%s\n", name, value, controller, domain)
		}
		if name != "bootstrap.expect" {
			changed.WriteString(line)
		}
	}
	return changed.String()
}
