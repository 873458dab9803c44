package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// decode reads the body, which must be one JSON object. shape describes it for a refusal.
func (r *request) decode(into any, shape string) error {
	body := bytes.TrimPrefix(r.body, []byte("\ufeff"))
	if !utf8.Valid(body) {
		return refusal(http.StatusBadRequest, "The body is not UTF-8: save it as UTF-8")
	}
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return refusal(http.StatusBadRequest, "The body must be a JSON object: %s", shape)
	}
	// Unlike a decoder, Unmarshal refuses text after the value.
	if syntax, isWrong := errors.AsType[*json.SyntaxError](json.Unmarshal(body, &struct{}{})); isWrong {
		line := 1 + bytes.Count(body[:max(syntax.Offset-1, 0)], []byte("\n"))
		return refusal(http.StatusBadRequest, "The body is not JSON: line %d: %v", line, syntax)
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	err := decoder.Decode(into)
	if wrong, isWrong := errors.AsType[*json.UnmarshalTypeError](err); isWrong {
		return refusal(http.StatusBadRequest, "The field %.100q has the wrong type: the body must be %s", wrong.Field, shape)
	}
	if err != nil {
		return refusal(http.StatusBadRequest, "The body has an %.200s: it must be %s", strings.TrimPrefix(err.Error(), "json: "), shape)
	}
	return nil
}

// problemsMax bounds the faults in the JSON of settings that a response lists.
const problemsMax = 100

// rawSettings are settings as JSON has them.
type rawSettings map[string]any

func (r *request) decodeSettings() (raw rawSettings, err error) {
	if err := r.decode(&raw, `{"connector.class": "…", …}`); err != nil {
		return nil, err
	}
	if _, isWrapped := raw["config"].(map[string]any); isWrapped {
		return nil, refusal(http.StatusBadRequest, `This request takes the settings themselves, without {"name": …, "config": …} around them`)
	}
	return raw, nil
}

// texts returns the settings that are texts, numbers or booleans, and the faults of the others.
func (raw rawSettings) texts() (settings map[string]string, problems worker.Problems) {
	settings = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(raw)) {
		switch value := raw[name].(type) {
		case string, json.Number, bool:
			settings[name] = fmt.Sprint(value)
		case nil:
			problems = append(problems, connect.SettingError{Setting: name, Message: "Null value can not be supplied as the configuration value."})
		default:
			problems = append(problems, connect.SettingError{Setting: name, Message: `it must be a text: write a list as "a,b"`})
		}
	}
	return settings, problems[:min(len(problems), problemsMax)]
}

// allProblems adds the faults that the worker finds in settings to those of their JSON.
func allProblems(known, found worker.Problems) worker.Problems {
	all := slices.Clone(known)
	for _, p := range found {
		if !slices.ContainsFunc(known, func(other connect.SettingError) bool { return other.Setting == p.Setting }) {
			all = append(all, p)
		}
	}
	return all
}

// invalid returns the refusal of wrong settings.
func invalid(problems worker.Problems) *client.Error {
	e := &client.Error{Code: http.StatusBadRequest, Problems: listProblems(problems)}
	lines := []string{fmt.Sprintf("Connector configuration is invalid and contains the following %d error(s):", len(problems))}
	for _, p := range problems {
		lines = append(lines, p.Setting+": "+javaMessage(p))
	}
	lines = append(lines, "You can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`")
	e.Message = strings.Join(lines, "\n")
	return e
}

// javaMessage returns Java's words for a missing setting, which tools look for.
func javaMessage(p connect.SettingError) string {
	if p.Message == "it is required" {
		return fmt.Sprintf("Missing required configuration %q which has no default value.", p.Setting)
	}
	return p.Message
}
