package objects

import (
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// nameBytesMax and keyBytesMax leave room for a suffix, within the limits of files and of S3.
const (
	nameBytesMax = 240
	keyBytesMax  = 1000
)

// sinkName matches the partition and the offset in the name of a sink's object.
var sinkName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\+\d+\+\d{10}[^/]*$`) })

// appendName appends a text so that it stays one name of a key. The escapes are those of Hive.
func appendName(dst []byte, name string) []byte {
	for i := 0; i < len(name); {
		r, size := utf8.DecodeRuneInString(name[i:])
		if !unicode.IsPrint(r) || r == utf8.RuneError || strings.ContainsRune(`/\%=:*?"<>|#`, r) || r == '.' && (i == 0 || name[i-1] == '.') {
			for _, b := range []byte(name[i : i+size]) {
				dst = fmt.Appendf(dst, "%%%02X", b)
			}
		} else {
			dst = append(dst, name[i:i+size]...)
		}
		i += size
	}
	return dst
}

// appendPath appends a text as it is, also with slashes. It escapes one that no key can have, or
// that would leave its directory.
func appendPath(dst []byte, value string) []byte {
	if checkKey(value) != nil || !utf8.ValidString(value) || strings.Contains(value, `..\`) {
		return appendName(dst, value)
	}
	return append(dst, value...)
}

// checkKey returns an error for a key that some store cannot have, or that leaves its prefix.
func checkKey(key string) error {
	if len(key) > keyBytesMax {
		return fmt.Errorf("the object's key would have more than %d bytes", keyBytesMax)
	}
	for name := range strings.SplitSeq(key, "/") {
		switch {
		case len(name) > nameBytesMax:
			return fmt.Errorf("a name in the object's key would have more than %d bytes", nameBytesMax)
		case name == "" || name == "." || name == ".." || strings.ContainsFunc(name, unicode.IsControl):
			return errors.New("a name in the object's key would be empty, only dots, or have a control character")
		}
	}
	return nil
}

func randomName() string { return strings.ToLower(rand.Text()[:10]) }

// withSuffix puts a suffix between the offset in an object's key and its extension.
func withSuffix(key, suffix string) string {
	end := strings.LastIndexByte(key, '+') + 1
	if name := strings.LastIndexByte(key, '/') + 1; end <= name { // it has another delimiter
		end = max(name, strings.LastIndexAny(key, "0123456789"))
	}
	for end < len(key) && key[end] != '.' {
		end++
	}
	return key[:end] + "+" + suffix + key[end:]
}
