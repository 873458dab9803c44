//go:build integration

package packages

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/objstore/azblob"
	"github.com/troupe-broker/troupe/persistence/objstore/blob"
	"github.com/troupe-broker/troupe/persistence/objstore/gcs"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// storeValues takes a name, the URL of its prefix, and the class of a sink.
const storeValues = `
fullnameOverride: %[1]s
replicas: 1
rollout: {minReadySeconds: 1}
config: {remote.storage.upload.interval.ms: 1000, offsets.topic.num.partitions: 1}
tieredStorage: {enabled: true, url: "%[2]s/tiers", existingSecret: %[1]s-store}
backup: {enabled: true, url: "%[2]s/backups", existingSecret: %[1]s-store}
connect: {enabled: true, replicas: 1, existingSecret: %[1]s-store}
apply:
  topics: {orders: {config: {remote.storage.enable: true}}}
  connectors:
    lake: {config: {connector.class: %[3]s, topics: orders, store.url: "%[2]s/lake", flush.size: 1}}`

// TestChartStores runs tiers, a backup and a sink on each emulator. A Secret stands in for what the
// clouds give to a pod with a workload identity.
func TestChartStores(t *testing.T) {
	k := startForChart(t)
	defer k.close()
	for _, name := range []string{"azure-key", "azure-identity", "google-key", "google-identity"} {
		t.Run(name, func(t *testing.T) {
			cloud, store, sink := startCloud(t, name)
			defer store.Close()
			variables := cloud.Variables()
			if strings.HasSuffix(name, "identity") {
				variables = cloud.IdentityVariables()
			}
			k.createSecret(name+"-store", k.shareEmulator(cloud, variables))
			given := inline(t, fmt.Sprintf(storeValues, name, cloud.URL(name), sink))
			output(t, k.command("helm", "install", name, chart, given))
			produce := k.awaitPod(name+"-0", isReady).troupe("produce", "orders", "-b", "localhost:9092")
			produce.Stdin = strings.NewReader(`{"id": 1}`)
			output(t, produce)
			awaitObject(t, store, name+"/lake/", "orders")
			awaitObject(t, store, name+"/tiers/", "00000000")
			k.kubectl("create", "job", name, "--from=cronjob/"+name+"-backup")
			k.kubectl("wait", "job/"+name, "--for=condition=Complete", "--timeout=3m")
			awaitObject(t, store, name+"/backups/", "")
			output(t, k.command("helm", "uninstall", name))
		})
	}
}

func startCloud(t *testing.T, name string) (cloud *servers.Cloud, store blob.Client, sink string) {
	options := func() blob.Options {
		return blob.Options{Getenv: servers.Getenv(cloud.Variables()...), Transport: cloud.Transport()}
	}
	if strings.HasPrefix(name, "azure") {
		cloud = servers.StartAzure(t)
		store, err := azblob.New(cloud.Account, cloud.Bucket, options())
		must(t, err)
		return cloud, store, "AzureBlobSink"
	}
	cloud = servers.StartGCS(t)
	store, err := gcs.New(cloud.Bucket, options())
	must(t, err)
	return cloud, store, "GcsSink"
}

// shareEmulator lets new pods reach the addresses and files in variables, and returns them as the
// data of a Secret.
func (k *kubelet) shareEmulator(cloud *servers.Cloud, variables []string) object {
	data, addresses := object{}, map[string]bool{}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		switch {
		case value == cloud.KeyFile:
			name, value = "GOOGLE_CREDENTIALS", cloud.Key
		case strings.HasSuffix(name, "_FILE") && value != "":
			mounted := "/run/emulator" + value // the pod's own /tmp would hide it
			output(k.t, exec.Command("install", "-D", value, k.engine.root+mounted))
			value = mounted
		}
		data[name] = value
		for _, address := range regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(value, -1) {
			addresses[address] = true
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.emulators = addresses
	return data
}

func awaitObject(t *testing.T, store blob.Client, prefix, part string) {
	wait.NoError(t, patience, func() error {
		names := ""
		err := store.List(t.Context(), prefix, func(o blob.Object) error {
			names += o.Name + "\n"
			return nil
		})
		return errors.Join(err, lacks(names, prefix), lacks(names, part))
	})
}
