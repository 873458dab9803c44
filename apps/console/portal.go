package console

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/renewal"
)

const (
	healthPath  = "/healthz"
	metricsPath = "/metrics"
	// clustersPath precedes the name of a cluster, if there are several.
	clustersPath = "/clusters/"
)

// Portal is the handler of a standalone console: the health check, single sign-on, and a Console
// for each cluster. The consoles share their limits, but no session and no client.
type Portal struct {
	// front has the hosts and the site for pages that belong to no cluster.
	front    *Console
	consoles []*Console
	// signOn is nil without single sign-on.
	signOn *signOn
}

// NewPortal returns a portal for one or more clusters. o has no Member, and provider may be nil.
func NewPortal(ctx context.Context, o Options, members []Member, provider *sso.Provider) *Portal {
	o.Hosts.isPortal = true
	p := &Portal{front: New(ctx, o)}
	if provider != nil {
		p.signOn = &signOn{Console: p.front, provider: provider}
	}
	for _, m := range members {
		o.Member = m
		o.Instance = m.Name
		if p.signOn != nil {
			o.Cluster = sharedCluster{m.Cluster, p.signOn, m.LogsInAsPerson()}
			p.signOn.roles = append(p.signOn.roles, m.Roles)
		}
		c := New(ctx, o)
		c.resources = p.front.resources
		p.consoles = append(p.consoles, c)
	}
	return p
}

func isPortalPath(path string) bool {
	name, _ := splitCluster(path)
	return path == healthPath || path == metricsPath || path == signOnPath || path == sso.CallbackPath || name != ""
}

// splitCluster returns the name of the cluster in an address, which may be empty, and the rest.
func splitCluster(address string) (name, rest string) {
	below, has := strings.CutPrefix(address, clustersPath)
	if !has {
		return "", address
	}
	name, _, _ = strings.Cut(below, "/")
	return name, below[len(name):]
}

// ServeHTTP implements http.Handler.
func (p *Portal) ServeHTTP(w http.ResponseWriter, raw *http.Request) {
	r := p.front.Hosts.withOwnPath(raw)
	if r == nil {
		http.NotFound(w, raw)
		return
	}
	defer p.front.recoverPanic(w, r)
	asked := r.URL.RequestURI()
	name, path := splitCluster(r.URL.Path)
	if name != "" {
		r = r.WithContext(web.WithPrefix(r.Context(), "")) // a cluster's first page has its final slash
		r.URL = &url.URL{Path: path, RawQuery: r.URL.RawQuery}
	}
	switch {
	case path == healthPath:
		_, _ = io.WriteString(w, "alive\n")
	case path == metricsPath:
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		renewal.WriteMetrics(w)
	case path == "" && name != "":
		web.Redirect(w, "./"+url.PathEscape(name)+"/")
	case p.front.site().ServeAsset(w, r):
	case p.signOn == nil:
		p.serveCluster(w, r, name, nil)
	default:
		if person := p.signOn.authenticate(w, r, asked); person != nil {
			p.serveCluster(w, r, name, person)
		}
	}
}

// openTo returns the consoles in which a person has a role. person is nil without single sign-on.
func (p *Portal) openTo(person *sso.Person) []*Console {
	return slices.DeleteFunc(slices.Clone(p.consoles), func(c *Console) bool { return person != nil && c.Roles.Of(person) == config.NoRole })
}

func (p *Portal) serveCluster(w http.ResponseWriter, r *http.Request, name string, person *sso.Person) {
	open := p.openTo(person)
	i := slices.IndexFunc(p.consoles, func(c *Console) bool { return c.Name == name || name == "" && len(p.consoles) == 1 })
	switch {
	case i < 0 && name == "":
		p.listClusters(w, r, open, person)
	case i < 0:
		http.NotFound(w, r)
	case !slices.Contains(open, p.consoles[i]):
		p.consoles[i].deny(w, r, principalOf(person), "You have no role in this cluster.", web.Link{Text: "All clusters", URL: "../../"})
	default:
		var others []web.Link
		for _, c := range open {
			if c != p.consoles[i] {
				others = append(others, web.Link{Text: c.Name, URL: "../" + c.Name + "/"})
			}
		}
		p.consoles[i].serve(w, r, others)
	}
}

func (p *Portal) listClusters(w http.ResponseWriter, r *http.Request, open []*Console, person *sso.Person) {
	isPublic := func(c *Console) bool {
		entry, _ := c.Cluster.Entry(r.Context()) // its own pages show the error
		return entry.IsPublic
	}
	switch {
	case person == nil && !p.front.Hosts.Admit(r) && !slices.ContainsFunc(open, isPublic):
		p.front.refuse(w, r, http.StatusForbidden, "For this machine only", p.front.Hosts.hostAdvice(r))
		return
	case r.URL.Path != "/":
		web.Redirect(w, "./")
		return
	}
	var choices []web.Cell
	for _, c := range open {
		var labels []string
		if person != nil {
			labels = append(labels, c.Roles.Of(person).String())
		}
		if c.ReadOnly {
			labels = append(labels, "read-only")
		}
		choices = append(choices, web.Name(c.Name, "."+clustersPath+c.Name+"/").WithNote(strings.Join(labels, ", ")))
	}
	page := &web.Page{Title: "Choose a cluster", Blocks: []web.Block{web.Custom{Template: "clusters", Data: choices}}}
	if person != nil {
		page.Lead = "You are logged in as " + person.Name + "."
		page.Add(web.Custom{Template: "logout"})
	}
	p.front.site().WritePage(w, r, page)
}
