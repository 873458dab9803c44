//go:build integration

package packages

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// pod runs the containers of one pod in a sandbox.
type pod struct {
	podObject
	*container
	kubelet *kubelet
	// deleted ends when Kubernetes or the test wants the pod gone.
	deleted         context.Context
	markDeleted     func()
	isReady, isLive atomic.Bool
	reported        string
	readyChanged    time.Time
}

func (p *pod) path() string    { return core + "/pods/" + p.Metadata.Name }
func (p *pod) logFile() string { return filepath.Join(p.kubelet.dir, p.Metadata.Name+".log") }

// directory returns where a volume is. That of a claim outlasts the pod.
func (p *pod) directory(volume string) string {
	v := p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v volumeSpec) bool { return v.Name == volume })]
	return filepath.Join(p.kubelet.dir, cmp.Or(v.PersistentVolumeClaim.ClaimName, p.Metadata.UID+volume))
}

func (p *pod) updateVolumes() {
	for _, v := range p.Spec.Volumes {
		dir := p.directory(v.Name)
		must(p.t, os.MkdirAll(dir, 0o700))
		must(p.t, os.Chown(dir, p.Spec.SecurityContext.RunAsUser, p.Spec.SecurityContext.RunAsGroup))
		for name, content := range p.files(p.kubelet.apiServer, v) {
			replaceFile(p.t, filepath.Join(dir, name), content)
		}
	}
}

// inContainer returns a command with the mounts and variables of a container. Without args it is
// the container's own.
func (p *pod) inContainer(spec containerSpec, args ...string) *exec.Cmd {
	e, mounts := p.engine, ""
	for _, m := range spec.VolumeMounts {
		must(p.t, os.MkdirAll(e.root+m.MountPath, 0o755))
		mounts += fmt.Sprintf("mount --bind -o %s '%s' '%s'\n", map[bool]string{true: "ro", false: "rw"}[m.ReadOnly], p.directory(m.Name), e.root+m.MountPath)
	}
	if tag := spec.Image[strings.LastIndex(spec.Image, ":")+1:]; tag == lastRelease {
		mounts += fmt.Sprintf("mount --bind '%s/%s' '%[1]s/usr/bin/troupe'\n", e.root, tag)
	}
	env, own := p.expand(p.kubelet.apiServer, spec)
	if args == nil {
		args = own
	}
	c := p.command(slices.Concat([]string{"unshare", "--mount", "sh", "-ec", mounts + `exec "$@"`, "sh"}, e.enter(), e.commandLine(args))...)
	c.Env = append(c.Env, env...)
	return c
}

// run returns when the pod is deleted.
func (p *pod) run() {
	defer p.stop()
	phase := "Succeeded"
	p.report("Pending", false, false)
	for i, spec := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		isMain := i == len(p.Spec.InitContainers)
		err := p.runContainer(spec, isMain)
		isService := isMain && p.Spec.RestartPolicy == "Always"
		for (err != nil || isService) && p.Spec.RestartPolicy != "Never" && delay.For(p.deleted, 2*time.Second) {
			err = p.runContainer(spec, isMain)
		}
		if err != nil {
			phase = "Failed"
			break
		}
	}
	p.report(phase, false, false)
	<-p.deleted.Done()
	p.kubelet.request(http.MethodDelete, p.path(), object{"gracePeriodSeconds": 0, "preconditions": object{"uid": p.Metadata.UID}}, nil)
}

func (p *pod) runContainer(spec containerSpec, isMain bool) error {
	if p.kubelet.isDown(p) || p.deleted.Err() != nil {
		return context.Canceled
	}
	p.updateVolumes()
	log, err := os.OpenFile(p.logFile(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(p.t, err)
	defer log.Close()
	c := p.inContainer(spec)
	c.Stdout = log
	c.Stderr = log
	must(p.t, c.Start())
	ended := make(chan error)
	go func() { ended <- c.Wait() }()
	if isMain {
		defer p.report("Running", false, false)
	}
	for tick, isStopping := 1, false; ; tick++ {
		select {
		case err := <-ended:
			return err
		case <-time.After(kubeletInterval):
		}
		switch {
		case p.kubelet.isDown(p):
			signalChild(c, syscall.SIGKILL)
		case p.deleted.Err() != nil:
			isStopping = isStopping || signalChild(c, syscall.SIGTERM) == nil
		case tick%20 == 0:
			p.updateVolumes()
		case isMain && (tick%10 == 1 || !p.isReady.Load()):
			// A pod that fails its liveness probe never gets ready here, so the test fails.
			p.isLive.Store(p.passes(spec, spec.LivenessProbe))
			p.report("Running", true, p.isLive.Load() && p.passes(spec, spec.ReadinessProbe))
		}
	}
}

func (p *pod) passes(spec containerSpec, probe *probeSpec) bool {
	if probe == nil {
		return true
	}
	if probe.Exec.Command != nil {
		return p.exec(probe.Exec.Command...).Run() == nil
	}
	client := http.Client{Timeout: 30 * time.Second,
		Transport: &http.Transport{DialContext: p.engine.host.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	response, err := client.Get(spec.probeURL(probe, p.ip()))
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// report updates the pod's status if it has changed.
func (p *pod) report(phase string, isRunning, isReady bool) {
	if p.isReady.Swap(isReady) != isReady || p.readyChanged.IsZero() {
		p.readyChanged = time.Now()
	}
	state := map[bool]string{true: "running", false: "waiting"}[isRunning]
	ready := map[bool]string{true: "True", false: "False"}[isReady]
	status := object{"phase": phase,
		"conditions":        []object{{"type": "Ready", "status": ready, "lastTransitionTime": p.readyChanged}},
		"containerStatuses": []object{{"name": p.Spec.Containers[0].Name, "ready": isReady, "state": object{state: object{}}}}}
	patch := object{"metadata": object{"uid": p.Metadata.UID}, "status": status}
	if now := fmt.Sprint(status); now != p.reported && p.kubelet.request(http.MethodPatch, p.path()+"/status", patch, nil) == nil {
		p.reported = now
	}
}
