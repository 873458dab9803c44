package jsonschema

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// draft is a version of JSON Schema.
type draft int

const (
	draft4    draft = 4
	draft6    draft = 6
	draft7    draft = 7
	draft2019 draft = 2019
	draft2020 draft = 2020
)

// draftOf returns the draft that a $schema names. People vary its scheme, case and punctuation, so
// only the number counts.
func draftOf(uri string, otherwise draft) draft {
	_, version, _ := strings.Cut(strings.ToLower(uri), "draft")
	version = strings.TrimLeft(version, "-/_ v0")
	for _, d := range []draft{draft4, draft6, draft7, draft2019, draft2020} {
		if strings.HasPrefix(version, strconv.Itoa(int(d))) {
			return d
		}
	}
	return otherwise
}

// uriBytesMax limits a URI, which each relative $id and $ref below it copies.
const uriBytesMax = 2048

// file is the text of the schema or of an import.
type file struct {
	document
	digests []uint64
	// name is empty for the schema itself.
	name string
	// resources and byURI have the resources by their root and by their URI.
	resources map[int32]*resource
	byURI     map[string]*resource
	// indexes has the children of those values that a JSON pointer has passed.
	indexes map[int32]map[string]int32
	nodes   map[int32]*node
}

// resource is a file, or a subschema with an $id of its own.
type resource struct {
	file    *file
	root    int32
	uri     *url.URL
	draft   draft
	anchors map[string]place
	// dynamicNames has the anchors that are dynamic, and dynamic has their nodes once compiled.
	dynamicNames []string
	dynamic      *dynamicAnchors
}

// place is a value in a resource.
type place struct {
	*resource
	at int32
}

// child returns the place of a value directly below.
func (p place) child(at int32) place { return place{cmp.Or(p.file.resources[at], p.resource), at} }

func (p place) String() string {
	where := cmp.Or(p.file.field(p.at), "the schema")
	if p.file.name != "" {
		return fmt.Sprintf("%s of the reference %.200q", where, p.file.name)
	}
	return where
}

// resolver finds the targets of references among the given texts. It has no other source.
type resolver struct {
	root *resource
	// byName has the imports by their cleaned names, and byURI the resources of all files.
	byName, byURI map[string]*resource
}

func newResolver(text string, imports []format.Import) (*resolver, error) {
	r := &resolver{byName: map[string]*resource{}, byURI: map[string]*resource{}}
	var err error
	r.root, err = r.addFile("", text, &url.URL{Scheme: "schema", Path: "/"})
	if err != nil {
		return nil, err
	}
	for _, i := range imports {
		name, _, _ := strings.Cut(i.Name, "#")
		uri := cmp.Or(resolveURI(r.root.uri, name), r.root.uri)
		imported, err := r.addFile(i.Name, strings.TrimPrefix(i.Text, byteOrderMark), uri)
		if err != nil {
			return nil, fmt.Errorf("the reference %.200q: %w", i.Name, err)
		}
		r.byName[path.Clean(name)] = imported
	}
	return r, nil
}

// resolveURI returns nil for a reference that is malformed or too long.
func resolveURI(base *url.URL, reference string) *url.URL {
	uri, err := base.Parse(reference)
	if err != nil || len(uri.String()) > uriBytesMax {
		return nil
	}
	return uri
}

func (r *resolver) addFile(name, text string, uri *url.URL) (*resource, error) {
	f := &file{name: name, resources: map[int32]*resource{}, byURI: map[string]*resource{},
		indexes: map[int32]map[string]int32{}, nodes: map[int32]*node{}}
	if err := f.scan([]byte(text), format.SchemaDepthMax); err != nil {
		return nil, err
	}
	if f.repeated != 0 {
		return r.addFile(name, string(f.print(nil, 0, asWritten)), uri)
	}
	f.digests = f.hashValues()
	r.index(place{r.addResource(f, 0, uri, draft7), 0})
	return f.resources[0], nil
}

func (r *resolver) addResource(f *file, root int32, uri *url.URL, outer draft) *resource {
	added := &resource{file: f, root: root, uri: uri, draft: draftOf(f.stringProperty(root, "$schema"), outer)}
	f.resources[root] = added
	r.register(added)
	return added
}

// register makes a resource known by its URI, unless another has that.
func (r *resolver) register(added *resource) {
	uri := added.uri.String()
	r.byURI[uri] = cmp.Or(r.byURI[uri], added)
	added.file.byURI[uri] = cmp.Or(added.file.byURI[uri], added)
}

// index finds the identifiers and anchors in and below a schema, or an array of them.
func (r *resolver) index(p place) {
	f := p.file
	if f.kind(p.at) == kindObject {
		p = r.identify(p)
	}
	for _, value := range f.children(p.at) {
		keyword := ""
		if f.kind(p.at) == kindObject {
			keyword = f.string(value - 1)
		}
		switch keyword {
		case "enum", "const", "default", "examples":
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
			for _, schema := range f.children(value) {
				r.index(place{p.resource, schema})
			}
		default:
			r.index(place{p.resource, value})
		}
	}
}

// identify records the identifier and the anchors of a schema, and returns its place with them.
func (r *resolver) identify(p place) place {
	f := p.file
	keyword := "$id"
	if p.draft == draft4 {
		keyword = "id"
	}
	id, anchor, _ := strings.Cut(f.stringProperty(p.at, keyword), "#")
	if id != "" && (p.at == 0 || p.draft >= draft2019 || f.property(p.at, "$ref") == 0) {
		if uri := resolveURI(p.uri, id); uri != nil && p.at == 0 {
			p.uri = uri
			r.register(p.resource)
		} else if uri != nil {
			p.resource = r.addResource(f, p.at, uri, p.draft)
		}
	}
	for _, name := range []string{anchor, f.stringProperty(p.at, "$anchor")} {
		if name != "" {
			p.addAnchor(name)
		}
	}
	dynamic, recursive := f.stringProperty(p.at, "$dynamicAnchor"), f.property(p.at, "$recursiveAnchor")
	if p.draft == draft2020 && dynamic != "" {
		p.addAnchor(dynamic)
		p.dynamicNames = append(p.dynamicNames, dynamic)
	}
	if p.draft == draft2019 && p.at == p.root && recursive != 0 && f.isTrue(recursive) {
		p.addAnchor("")
		p.dynamicNames = append(p.dynamicNames, "")
	}
	return p
}

func (p place) addAnchor(name string) {
	if p.anchors == nil {
		p.anchors = map[string]place{}
	}
	p.anchors[name] = cmp.Or(p.anchors[name], p)
}

// resolve returns the target of a reference in a resource. The place has no resource if the target
// is a draft's own schema, which is not at hand.
func (r *resolver) resolve(from *resource, reference string) (place, error) {
	name, fragment, _ := strings.Cut(reference, "#")
	target := from
	if name != "" {
		uri := ""
		if resolved := resolveURI(from.uri, name); resolved != nil {
			uri = resolved.String()
		}
		target = cmp.Or(from.file.byURI[uri], r.byName[path.Clean(name)], r.byURI[uri])
		if target == nil && strings.Contains(uri, "://json-schema.org/") && strings.HasSuffix(uri, "/schema") {
			return place{}, nil
		}
		if target == nil {
			return place{}, fmt.Errorf("%.200q is not among the references, and no file or URL is loaded: "+
				"register that schema, and add a reference with this name", name)
		}
	}
	unescaped, err := url.PathUnescape(fragment)
	if err != nil {
		unescaped = fragment
	}
	// Generators give subschemas an $id and still point from the root of the file.
	for _, in := range []*resource{target, target.file.resources[0]} {
		if found, ok := in.find(unescaped); ok {
			return found, nil
		}
	}
	return place{}, fmt.Errorf("%.200q points to nothing", reference)
}

// find returns the place of an anchor or a JSON pointer.
func (r *resource) find(fragment string) (place, bool) {
	p := place{r, r.root}
	if fragment == "" {
		return p, true
	}
	if fragment[0] != '/' {
		p, ok := r.anchors[fragment]
		return p, ok
	}
	for step := range strings.SplitSeq(fragment[1:], "/") {
		at := r.file.childNamed(p.at, strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~"))
		if at == 0 {
			return p, false
		}
		p = p.child(at)
	}
	return p, true
}

// childNamed returns the property with a name or the item with a number, or 0.
func (f *file) childNamed(at int32, name string) int32 {
	if f.indexes[at] == nil {
		index := map[string]int32{}
		for n, child := range f.children(at) {
			if f.kind(at) == kindObject {
				index[f.string(child-1)] = child
			} else {
				index[strconv.Itoa(n)] = child
			}
		}
		f.indexes[at] = index
	}
	return f.indexes[at][name]
}
