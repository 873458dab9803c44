package plan

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

// Check returns the problems that files would have on every cluster. It plans for an empty cluster
// whose registry demands no compatibility by default, and keeps no changes.
func Check(files manifest.Manifest) *Plan {
	state := &State{Passwords: map[string]Password{}, Schemas: &transfer.Snapshot{
		Versions: map[transfer.Place]*transfer.Version{}, Modes: map[string]string{},
		Configs: map[string]map[string]any{"": {levelField: "NONE"}}}}
	for _, u := range files.Users {
		state.Passwords[u.Name] = Password{Value: "unread"}
	}
	p := &Plan{}
	files.Schemas = p.selfContained(files.Schemas)
	files.Budgets = nil // topics that exist may exceed them
	made := Make(&files, state, Options{})
	p.Problems = made.Problems
	p.Warnings = append(p.Warnings, made.Warnings...)
	for _, t := range files.Topics {
		p.checkTopic(t)
	}
	for _, q := range files.Queues {
		p.checkTopic(q.Topic)
		p.checkSettings("queue "+q.Name, setting.OfGroup, q.GroupConfig)
	}
	for _, g := range files.Groups {
		p.checkSettings("group "+g.Name, setting.OfGroup, g.Config)
	}
	return p
}

// selfContained returns the subjects whose references are all in the files.
func (p *Plan) selfContained(subjects []manifest.Subject) []manifest.Subject {
	known := map[transfer.Place]bool{}
	for _, s := range subjects {
		for i, v := range s.Versions {
			known[transfer.Place{Subject: s.Name}] = true
			known[transfer.Place{Subject: s.Name, Version: cmp.Or(v.Version, i+1)}] = true
		}
	}
	rest := slices.DeleteFunc(slices.Clone(subjects), func(s manifest.Subject) bool {
		for _, v := range s.Versions {
			for _, r := range v.References {
				if !known[referenceOf(s.Name, r)] {
					p.Warn(v.Place, "schema %s is not checked: it needs %s from the registry", s.Name, r.Subject)
					return true
				}
			}
		}
		return false
	})
	if len(rest) < len(subjects) {
		return p.selfContained(rest)
	}
	return rest
}

func (p *Plan) checkTopic(t manifest.Topic) {
	before, values := len(p.Problems), t.Config.Values()
	p.checkSettings("topic "+t.Name, setting.OfTopic, t.Config)
	if len(p.Problems) > before {
		return
	}
	// The cluster may have an object store, and any default retention.
	lenient := setting.Layers{Cluster: map[string]string{setting.RemoteURL: "any", "log.retention.ms": "-1"}}
	if err := lenient.CheckTopic(values, values); err != nil {
		p.Refuse(t.Place, "topic %s: %v", t.Name, err)
	}
}

func (p *Plan) checkSettings(resource string, scope setting.Scope, all manifest.Settings) {
	for _, name := range keys(all) {
		s, err := setting.Find(scope, name)
		remedy := ""
		if err == nil {
			err = s.Check(all[name].Value)
		} else if near := setting.Nearest(scope, name); near != "" {
			remedy = ": did you mean " + near + "?"
		}
		if err != nil {
			p.Refuse(all[name].Place, "%s: %v%s", resource, err, remedy)
		}
	}
}
