package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file with the last JWKS from each URL, as a JSON object by URL.
const (
	storedKeysFile   = "oauth-keys"
	storedKeysFormat = 1
)

const (
	// storedKeysAgeMax is how long stored keys count. The issuer may have withdrawn one meanwhile.
	storedKeysAgeMax = 7 * 24 * time.Hour
	// storedKeysRenewal is the least time between two writes of the same keys.
	storedKeysRenewal = time.Hour
)

// storedKeys let a node check tokens after a restart while their issuer is down. A nil pointer
// stores nothing.
type storedKeys struct {
	files vfs.FS
	log   *slog.Logger

	// mu guards byURL and the file. byURL is what the file has.
	mu    sync.Mutex
	byURL map[string]storedJWKS
}

type storedJWKS struct {
	Read    time.Time `json:"read"`
	Content []byte    `json:"content"`
}

func (s storedJWKS) isExpired(now time.Time) bool { return now.Sub(s.Read) > storedKeysAgeMax }

// openStoredKeys reads the file. A damaged one counts as empty, since the issuer has the keys.
func openStoredKeys(files vfs.FS, log *slog.Logger) *storedKeys {
	s := &storedKeys{files: files, log: log}
	_, content, err := snapshot.Load(files, storedKeysFile)
	if err == nil {
		err = json.Unmarshal(content, &s.byURL)
	}
	if err != nil && !errors.Is(err, snapshot.ErrMissing) {
		log.Warn("stored keys for OAUTHBEARER not read", "err", err)
	}
	return s
}

// find returns the last JWKS from a URL; nil if there is none, or it is too old.
func (s *storedKeys) find(url string, now time.Time) []byte {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.byURL[url]; !last.isExpired(now) {
		return last.Content
	}
	return nil
}

// save stores a JWKS that a URL has just given. After a failure, the next call tries again.
func (s *storedKeys) save(url string, content []byte, now time.Time) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.byURL[url]; bytes.Equal(last.Content, content) && now.Sub(last.Read) < storedKeysRenewal {
		return
	}
	next := map[string]storedJWKS{}
	maps.Copy(next, s.byURL)
	maps.DeleteFunc(next, func(_ string, keys storedJWKS) bool { return keys.isExpired(now) })
	next[url] = storedJWKS{now, content}
	encoded, err := json.Marshal(next)
	if err == nil {
		err = snapshot.Save(s.files, storedKeysFile, storedKeysFormat, encoded)
	}
	if err != nil {
		s.log.Warn("keys for OAUTHBEARER not stored", "err", err)
		return
	}
	s.byURL = next
}
