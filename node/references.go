package node

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/jaas"
	"github.com/troupe-broker/troupe/internal/format/provider"
)

// references resolves the references to config providers in a node's own settings, once at its
// start. Only the operator writes those. Settings that clients can change take no references
// (setting.CheckDynamic).
type references struct {
	// providers has the settings that declare providers.
	providers map[string]string
	// values were read from files and variables. No message may have them.
	values []string
}

var thisMachine = provider.Source{ReadFile: os.ReadFile, Variable: func(name string) (string, error) {
	value, isSet := os.LookupEnv(name)
	if !isSet {
		return "", errors.New("the variable is not set")
	}
	return value, nil
}}

// newReferences gives the providers their usual names, unless the settings list them.
func newReferences(given map[string]string) *references {
	r := &references{providers: map[string]string{}}
	maps.Copy(r.providers, given)
	maps.DeleteFunc(r.providers, func(name, _ string) bool { return !provider.Declares(name) })
	if strings.TrimSpace(r.providers[provider.Property]) == "" {
		r.providers[provider.Property] = "file,directory,dir,env"
	}
	return r
}

// resolve returns the value of a setting. The options of a login module are resolved one by one, so
// that a password can have quotes.
func (r *references) resolve(name, value string) (string, error) {
	if !setting.HasReference(name, value) {
		return value, nil
	}
	module, err := jaas.Parse(value)
	if err != nil || setting.ParseListenerSetting(name).Base != "sasl.jaas.config" {
		return r.expand(name, value)
	}
	for _, option := range slices.Sorted(maps.Keys(module.Options)) {
		module.Options[option], err = r.expand(name, module.Options[option])
		if err != nil {
			return "", err
		}
	}
	return module.Text(), nil
}

func (r *references) expand(name, text string) (string, error) {
	text, values, err := provider.Expand(text, r.providers, thisMachine)
	r.values = append(r.values, values...)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// hiddenBytesMin is the length of the shortest value that is hidden. A shorter one would be
// replaced in other words.
const hiddenBytesMin = 4

// hide returns a message without the values that were read. A message may have one with its quotes
// escaped, or only one element of it.
func (r *references) hide(message string) string {
	for _, value := range r.values {
		quoted := strconv.Quote(value)
		for _, form := range append([]string{value, quoted[1 : len(quoted)-1]}, setting.Elements(value)...) {
			if len(form) >= hiddenBytesMin {
				message = strings.ReplaceAll(message, form, setting.Hidden)
			}
		}
	}
	return message
}
