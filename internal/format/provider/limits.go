package provider

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The parameters with which Kafka limits what a provider reads (KIP-993, KIP-887).
const (
	allowedPaths     = ".param.allowed.paths"
	allowedVariables = ".param.allowlist.pattern"
)

// limitedBy returns the part of a source that the parameters of a provider allow.
func (s Source) limitedBy(settings map[string]string, provider string) Source {
	limited, prefix := s, Property+"."+provider
	if list := strings.TrimSpace(settings[prefix+allowedPaths]); list != "" {
		limited.ReadFile = func(path string) ([]byte, error) {
			if !slices.ContainsFunc(strings.Split(list, ","), func(root string) bool { return isWithin(path, root) }) {
				return nil, fmt.Errorf("the file is outside of %s", prefix+allowedPaths)
			}
			return s.ReadFile(path)
		}
	}
	if pattern := settings[prefix+allowedVariables]; pattern != "" {
		limited.Variable = func(name string) (string, error) {
			// An invalid pattern allows nothing.
			if matches, _ := regexp.MatchString(`^(?:`+pattern+`)$`, name); !matches {
				return "", fmt.Errorf("the variable does not match %s", prefix+allowedVariables)
			}
			return s.Variable(name)
		}
	}
	return limited
}

func isWithin(path, root string) bool {
	rest, err := filepath.Rel(strings.TrimSpace(root), path)
	return err == nil && filepath.IsLocal(rest)
}
