package keystore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// FuzzParse reads arbitrary files, without a password for keys. The file sets how often a password
// is hashed, which can take until Parse gives up, and PKCS12 always has one.
func FuzzParse(f *testing.F) {
	names, _ := filepath.Glob("testdata/*.*")
	more, _ := filepath.Glob("testdata/chain/*")
	for _, name := range append(names, more...) {
		content, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		parseBER(content)
		if bytes.HasPrefix(content, []byte{0x30}) {
			t.Skip("PKCS12")
		}
		s, err := Parse(content, Passwords{})
		if err == nil && len(s.Keys)+len(s.Trusted) == 0 {
			t.Error("a store without content was accepted")
		}
	})
}
