//go:build integration

package streams_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// fleet runs copies of the application "app" in a bubble. Each machine has a disk that can crash.
type fleet struct {
	*chaos.Service
	// name replaces that of the application.
	name     string
	topology func(me *chaos.Copy) *streams.Topology
	config   streams.Config
	// options returns further options for a copy's client. It can be nil.
	options func(me *chaos.Copy) []kgo.Opt
	// afterCrash returns what is left of the disk of a copy that was killed. With nil it is all.
	afterCrash func(*vfs.MemFS) *vfs.MemFS
	// mayFail keeps the errors of Run in errs, instead of failing the test.
	mayFail bool

	// disks has the disk of each machine while no copy uses it.
	disks []chan *vfs.MemFS
	mu    sync.Mutex
	apps  map[int]*streams.App
	errs  []error
}

func (f *fleet) start(c *chaos.Cluster, copies int) *fleet {
	f.apps = map[int]*streams.App{}
	f.config.Dir = "/state"
	f.config.Memory = cmp.Or(f.config.Memory, 8<<20)
	for i := range copies {
		f.disks = append(f.disks, make(chan *vfs.MemFS, 1))
		f.disks[i] <- vfs.NewCrashableMem()
	}
	f.Service = c.Serve(cmp.Or(f.name, "app"), copies, f.run)
	return f
}

// copyDisk returns the files as they are, with a share of what is not synced.
func copyDisk(disk *vfs.MemFS, unsyncedPercent int) *vfs.MemFS {
	return disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: unsyncedPercent, RNG: rand.New(rand.NewPCG(1, 1))})
}

func (f *fleet) run(ctx context.Context, me *chaos.Copy) (err error) {
	machine := f.disks[me.Number()-1]
	disk, returned := <-machine, make(chan struct{})
	go func() {
		defer close(returned)
		err = f.runApp(ctx, me, disk)
	}()
	select {
	case <-ctx.Done():
	case <-returned:
	}
	// The goroutines of a killed copy go on, so the next one gets a clone of the disk.
	switch killed := me.Do(func() {}) != nil; {
	case !killed:
		<-returned
		machine <- disk
	case f.afterCrash == nil:
		machine <- copyDisk(disk, 100)
	default:
		machine <- f.afterCrash(disk)
	}
	<-returned
	if err == nil || !f.mayFail {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errs = append(f.errs, err)
	return nil
}

func (f *fleet) runApp(ctx context.Context, me *chaos.Copy, disk vfs.FS) error {
	var options []kgo.Opt
	if f.options != nil {
		options = f.options(me)
	}
	client, err := me.Connect(ctx, options...)
	if err != nil {
		return err
	}
	defer client.Close()
	app, err := streams.NewApp(client, cmp.Or(f.name, "app"), f.topology(me), f.config)
	if err != nil {
		return err
	}
	app.UseFS(disk)
	f.mu.Lock()
	f.apps[me.Number()] = app
	f.mu.Unlock()
	return app.Run(ctx)
}

// tasks returns the tasks that a copy has in a role.
func (f *fleet) tasks(number int, role streams.Role) (tasks []streams.TaskStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.apps[number] == nil {
		return nil
	}
	for _, task := range f.apps[number].Status().Tasks {
		if task.Role == role {
			tasks = append(tasks, task)
		}
	}
	return tasks
}

// status returns that of the first copy.
func (f *fleet) status() streams.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.apps[1] == nil {
		return streams.Status{}
	}
	return f.apps[1].Status()
}

// awaitTasks waits until a copy has so many tasks in a role, and they are restored.
func (f *fleet) awaitTasks(t *testing.T, number int, role streams.Role, want int) {
	t.Helper()
	wait.Equal(t, time.Minute, want, func() (running int) {
		for _, task := range f.tasks(number, role) {
			if task.Phase != streams.Running {
				return -1
			}
			running++
		}
		return running
	})
}

// failures returns the errors of Run as text.
func (f *fleet) failures() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fmt.Sprint(f.errs)
}

// keyOf returns the kind of a request.
func keyOf(request []byte) kmsg.Key { return kmsg.Key(binary.BigEndian.Uint16(request[4:])) }

// slowConn is a connection whose bytes take time.
type slowConn struct {
	net.Conn
	// Each of these can be nil.
	read, write func([]byte) time.Duration
}

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.read != nil {
		time.Sleep(c.read(b[:n]))
	}
	return n, err
}

func (c slowConn) Write(b []byte) (int, error) {
	if c.write != nil {
		time.Sleep(c.write(b))
	}
	return c.Conn.Write(b)
}

// options returns those of a client whose connections are like c.
func (c slowConn) options(me *chaos.Copy) []kgo.Opt {
	return []kgo.Opt{kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := me.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowConn{conn, c.read, c.write}, nil
	})}
}
