package mirror

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/jaas"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A sealed source has all its properties in one encrypted value. Beside it stand only those that a
// status needs. A connection uses none of them, so a changed address cannot redirect the secret.

const (
	// sealedProperty has a salt, a dot, and the properties as JSON under AES-GCM.
	sealedProperty = "troupe.sealed"
	// sealIterations slow down guesses at a key that a person has chosen.
	sealIterations = 100_000
)

var errSealed = errors.New("its login is encrypted with a key that this node lacks: set mirror.login.old.key to " +
	"the former cluster.secret or mirror.login.key, or name the login again with `troupe mirror update --from`")

func cipherOf(secret, salt string) (cipher.AEAD, error) {
	key, err := pbkdf2.Key(sha256.New, secret, []byte(salt), sealIterations, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// encode returns a definition as the metadata stores it. A login that is sealed already stays so.
func (n *Node) encode(d protocol.MirrorDefinition) (string, error) {
	secret, err := n.sealingKey(d.Source)
	if secret != "" && err == nil {
		d.Source, err = seal(d.Source, secret)
	}
	if err != nil {
		return "", fmt.Errorf("the login cannot be encrypted: %w", err)
	}
	stored, err := json.Marshal(d)
	return string(stored), err
}

// sealStoredLogin encrypts a login that was stored without a key, or by an older release. After a
// failure the next conductor tries again.
func (l *link) sealStoredLogin(ctx context.Context) {
	secret, err := l.node.sealingKey(l.Source)
	var sealed string
	if secret != "" && err == nil {
		sealed, err = l.node.encode(l.MirrorDefinition)
	}
	if sealed != "" && err == nil {
		err = insist(ctx, func() error {
			return l.change(ctx, func(q *message.SetMirror) bool {
				isUnchanged := q.Mirror.Definition == l.stored
				q.Mirror.Definition = sealed
				return isUnchanged
			})
		})
	}
	if err != nil && ctx.Err() == nil {
		l.node.Log.Warn("a mirror's login stays unencrypted", "mirror", l.name, "err", err)
	}
}

// sealingKey returns the secret for a source; empty if it is stored as it is.
func (n *Node) sealingKey(source map[string]string) (string, error) {
	img := n.Image()
	if img == nil {
		return "", errors.New("the node is stopping")
	}
	isOn := img.Layers(n.ID, n.Static).Bool(setting.MirrorLoginEncryption)
	if !isOn || n.LoginKeys == nil || source[sealedProperty] != "" || !hasSecurity(source) {
		return "", nil
	}
	keys, err := n.LoginKeys(true)
	if len(keys) == 0 && err == nil {
		n.Log.Warn("a mirror's login is stored unencrypted: set cluster.secret or mirror.login.key on all nodes")
	}
	return cmp.Or(keys...), err
}

func hasSecurity(source map[string]string) bool {
	for name := range source {
		if name != "bootstrap.servers" && name != "security.protocol" {
			return true
		}
	}
	return false
}

func seal(source map[string]string, secret string) (map[string]string, error) {
	salt := rand.Text()
	aead, err := cipherOf(secret, salt)
	if err != nil {
		return nil, err
	}
	plain, err := json.Marshal(source)
	return map[string]string{"bootstrap.servers": source["bootstrap.servers"],
		"security.protocol": source["security.protocol"], "sasl.username": userOf(source),
		sealedProperty: salt + "." + base64.StdEncoding.EncodeToString(aead.Seal(nil, nil, plain, nil))}, err
}

// userOf returns the name with which a mirror logs in to its source; empty if it has none.
func userOf(source map[string]string) string {
	module, _ := jaas.Parse(source["sasl.jaas.config"]) // a source without SASL has none
	return cmp.Or(module.Options["username"], source["sasl.username"])
}

// unseal returns the properties of a source, which may be sealed or not.
func (n *Node) unseal(source map[string]string) (properties map[string]string, err error) {
	salt, encoded, isSealed := strings.Cut(source[sealedProperty], ".")
	if !isSealed || n.LoginKeys == nil {
		return source, nil
	}
	sealed, _ := base64.StdEncoding.DecodeString(encoded) // no key opens a damaged one
	keys, err := n.LoginKeys(false)
	for _, secret := range keys {
		aead, err := cipherOf(secret, salt)
		if err != nil {
			return nil, err
		}
		if plain, err := aead.Open(nil, nil, sealed, nil); err == nil {
			err = json.Unmarshal(plain, &properties)
			return properties, err
		}
	}
	return nil, errors.Join(errSealed, err)
}
