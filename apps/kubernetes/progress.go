package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
)

// The prefixes of the keys of progress. Each key has one writer, and its value is JSON.
const (
	// restorePrefix and a restore's name: a restoreState, from the restore's job.
	restorePrefix = "restore."
	// recoveryPrefix and a recovery's name: a recoveryState, from the operator.
	recoveryPrefix = "recovery."
	// volumePrefix and a pod's name: a volumeReport, from that pod.
	volumePrefix = "volume."
)

// progress is the ConfigMap that records the restores and recoveries of a StatefulSet. Like the
// volumes it outlives the release, so that a reinstall repeats nothing.
type progress struct {
	api *api.Client
	set string
}

func (p progress) name() string { return p.set + "-recovery" }

// read decodes one key, and returns all. A missing key leaves value as it is.
func (p progress) read(ctx context.Context, key string, value any) (map[string]string, error) {
	all, err := p.api.ConfigMap(ctx, p.name())
	if err != nil || all[key] == "" {
		return all, err
	}
	if err := json.Unmarshal([]byte(all[key]), value); err != nil {
		return nil, fmt.Errorf("the key %s of the ConfigMap %s is damaged: %w", key, p.name(), err)
	}
	return all, nil
}

func (p progress) write(ctx context.Context, key string, value any) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return p.api.SetKey(ctx, p.name(), key, string(encoded))
}
