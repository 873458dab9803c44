package node

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"
)

// mirrorKeyFile has the key of a node that had neither a cluster nor mirror.login.key.
const mirrorKeyFile = "mirror.key"

// loginKeys finds the secrets that encrypt the logins of mirrors. None of them is in the metadata.
type loginKeys struct {
	node *Node
	// mu is held while the file is read and created, so that no second key replaces the first.
	mu sync.Mutex
}

// get is MirrorPort.LoginKeys.
func (k *loginKeys) get(isForNew bool) (keys []string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n, l := k.node, k.node.config.Layers()
	shared := n.config.Cluster.Secret
	if n.mesh != nil {
		shared, err = n.clusterSecret(n.files)
	}
	own, fileErr := readAll(n.files, mirrorKeyFile)
	if !errors.Is(fileErr, fs.ErrNotExist) {
		err = errors.Join(err, fileErr)
	}
	keys = []string{l.Text("mirror.login.key"), shared}
	if !isForNew || n.mesh == nil {
		keys = append(keys, string(own))
	}
	if !isForNew {
		keys = append(keys, l.Text("mirror.login.old.key"))
	}
	for i := range keys {
		keys[i] = strings.TrimSpace(keys[i])
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return key == "" })
	switch {
	case err != nil || !isForNew:
		return keys, err
	case len(keys) == 0 && n.mesh == nil:
		key := rand.Text()
		return []string{key}, replaceFile(n.files, mirrorKeyFile, key+"\n")
	}
	return keys[:min(len(keys), 1)], nil
}
