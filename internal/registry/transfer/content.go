package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Place names a version of a subject.
type Place struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

func (p Place) String() string { return fmt.Sprintf("%s:%d", p.Subject, p.Version) }

func (p Place) path() string { return fmt.Sprintf("%s/%d", versionsPath(p.Subject), p.Version) }

func versionsPath(subject string) string { return scopePath("/subjects", subject) + "/versions" }

// scopePath returns a route for a subject, a context, or the whole registry.
func scopePath(route, scope string) string {
	return strings.TrimSuffix(route+"/"+url.PathEscape(scope), "/")
}

// version is a schema as a registry returns and imports it.
type version struct {
	ID         int32                `json:"id"`
	Number     int                  `json:"version"`
	Type       format.Type          `json:"schemaType"`
	Text       string               `json:"schema"`
	References []sr.SchemaReference `json:"references,omitempty"`
	Metadata   any                  `json:"metadata,omitempty"`
	RuleSet    any                  `json:"ruleSet,omitempty"`
	isDeleted  bool
}

// referent returns the version that a reference in a subject names.
func referent(subject string, r sr.SchemaReference) Place {
	if rest.ContextOf(r.Subject) == "" {
		return Place{rest.ContextOf(subject) + r.Subject, r.Version}
	}
	return Place{strings.TrimPrefix(r.Subject, defaultContext), r.Version}
}

// defaultContext is the explicit form of the context that subjects usually have.
const defaultContext = ":.:"

// config has the fields of a request that sets one.
type config map[string]any

var configFields = []string{"compatibility", "alias", "normalize", "validateFields", "validateNewSchemas",
	"compatibilityPolicy", "compatibilityGroup", "defaultMetadata", "overrideMetadata", "defaultRuleSet",
	"overrideRuleSet"}

// content is what a registry has. Subjects have their contexts in front.
type content struct {
	versions map[Place]*version
	// subjects have their own configs, and contexts those in force.
	subjects, contexts map[string]config
}

func newContent() *content {
	return &content{versions: map[Place]*version{}, subjects: map[string]config{}, contexts: map[string]config{}}
}

func (c *content) places() []Place {
	return slices.SortedFunc(maps.Keys(c.versions), func(a, b Place) int {
		return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
}

// readers is the number of requests in flight. Hosted registries allow few a second.
const readers = 4

func (r registry) read(ctx context.Context, excludes func(string) bool) (*content, error) {
	names, err := r.subjects(ctx)
	if err != nil {
		return nil, err
	}
	c := newContent()
	names = slices.DeleteFunc(names, excludes)
	for _, name := range append([]string{""}, names...) {
		if scope := rest.ContextOf(name); c.contexts[scope] == nil {
			c.contexts[scope], err = r.config(ctx, scope, sr.DefaultToGlobal)
		}
		if err != nil {
			return nil, err
		}
	}
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readers)
	for _, name := range names {
		group.Go(func() error {
			own, err := r.config(ctx, name)
			var versions map[Place]*version
			if err == nil && own["alias"] == nil { // an alias shows the versions of another subject
				versions, err = r.versions(ctx, name)
			}
			if err != nil {
				return fmt.Errorf("the subject %q: %w", name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			c.subjects[name] = own
			maps.Copy(c.versions, versions)
			return nil
		})
	}
	return c, group.Wait()
}

// subjects asks each context too, since not every registry lists them all by default.
func (r registry) subjects(ctx context.Context) ([]string, error) {
	names, err := list[string](ctx, r, "/subjects", sr.ShowDeleted)
	if err != nil {
		return nil, err
	}
	contexts, err := list[string](ctx, r, "/contexts")
	if unlessAbsent(err) != nil {
		return nil, err
	}
	for _, name := range contexts {
		name = strings.Trim(name, ":")
		if name == "." {
			continue
		}
		more, err := list[string](ctx, r, "/subjects", sr.ShowDeleted, sr.SubjectPrefix(":"+name+":"))
		if err != nil {
			return nil, err
		}
		names = append(names, more...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (r registry) config(ctx context.Context, scope string, params ...sr.Param) (config, error) {
	var given map[string]any
	err := r.find(ctx, scopePath("/config", scope), &given, params...)
	c := config{}
	for name, value := range given {
		name = strings.TrimSuffix(name, "Level") // responses have compatibilityLevel
		if slices.Contains(configFields, name) && pruned(value) != nil {
			c[name] = value
		}
	}
	return c, err
}

// versions lists the live ones last, so that one which is registered meanwhile is not taken for
// soft-deleted.
func (r registry) versions(ctx context.Context, subject string) (map[Place]*version, error) {
	numbers, err := list[int](ctx, r, versionsPath(subject), sr.ShowDeleted)
	if err != nil {
		return nil, err
	}
	live, err := list[int](ctx, r, versionsPath(subject))
	if err != nil && rest.Code(err)/100 != http.StatusNotFound {
		return nil, err
	}
	all := map[Place]*version{}
	for _, number := range numbers {
		at, v := Place{subject, number}, &version{ID: -1, isDeleted: !slices.Contains(live, number)}
		err := r.do(ctx, http.MethodGet, at.path(), nil, v, sr.ShowDeleted)
		if err == nil && (v.ID < 0 || v.Number != number || number < 1) {
			err = errors.New("the response lacks the schema's ID or version")
		}
		if err != nil {
			return nil, fmt.Errorf("version %d: %w", number, err)
		}
		v.Type = cmp.Or(v.Type, format.Avro)
		all[at] = v
	}
	return all, nil
}

// into returns the content with its default context under another name.
func (c *content) into(context string) (*content, error) {
	if context == "" {
		return c, nil
	}
	if c.contexts[context] != nil {
		return nil, fmt.Errorf("the source has a context %s itself: choose another name", strings.Trim(context, ":"))
	}
	rename := func(name string) string {
		if rest.ContextOf(name) == "" {
			return context + name
		}
		return name
	}
	moved := newContent()
	for name, own := range c.subjects {
		moved.subjects[rename(name)] = own
	}
	for name, own := range c.contexts {
		moved.contexts[rename(name)] = own
	}
	for at, v := range c.versions {
		for i, r := range v.References {
			if name, isExplicit := strings.CutPrefix(r.Subject, defaultContext); isExplicit {
				v.References[i].Subject = context + name
			}
		}
		moved.versions[Place{rename(at.Subject), at.Version}] = v
	}
	return moved, nil
}

// pruned returns decoded JSON without its empty parts, which registries show in different ways.
func pruned(value any) any {
	switch value := value.(type) {
	case map[string]any:
		kept := map[string]any{}
		for name, field := range value {
			if field := pruned(field); field != nil {
				kept[name] = field
			}
		}
		if len(kept) == 0 {
			return nil
		}
		return kept
	case []any:
		if len(value) == 0 {
			return nil
		}
	case string:
		if value == "" {
			return nil
		}
	}
	return value
}
