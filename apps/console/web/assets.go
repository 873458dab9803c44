package web

import (
	"bytes"
	"embed"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed static
var staticFiles embed.FS

// assetPrefix begins the path of every asset.
const assetPrefix = "/static/"

// assetTypes has the files that are served. The system's table of types is wrong on some machines.
var assetTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

// asset is a file that is the same for everybody.
type asset struct {
	content []byte
	etag    string
}

// loadAssets joins all style sheets into console.css, and keeps the other files by their names.
func (s *Site) loadAssets() {
	contents := map[string][]byte{}
	add := func(files fs.FS, name string) {
		content, _ := fs.ReadFile(files, name) // it is embedded
		switch base := path.Base(name); {
		case path.Ext(base) == ".css":
			contents["console.css"] = append(contents["console.css"], content...)
		case assetTypes[path.Ext(base)] != "":
			contents[base] = content
		}
	}
	for _, pattern := range []string{"static/*/*", "static/*.*"} {
		names, _ := fs.Glob(staticFiles, pattern) // the pattern is valid
		for _, name := range names {
			add(staticFiles, name)
		}
	}
	for _, section := range s.sections {
		for _, name := range filesOf(section, "*.*") {
			add(section.Files, name)
		}
	}
	s.assets = map[string]asset{}
	for name, content := range contents {
		s.assets[name] = asset{content, fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE(content))}
	}
}

// ServeAsset answers a request for a style sheet, a script or a picture, and reports whether it was
// one. They need no login.
func (s *Site) ServeAsset(w http.ResponseWriter, r *http.Request) bool {
	name, isAsset := strings.CutPrefix(r.URL.Path, assetPrefix)
	a, known := s.assets[name]
	if !isAsset || !known {
		return false
	}
	setHeaders(w)
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("Content-Type", assetTypes[path.Ext(name)])
	w.Header().Set("ETag", a.etag)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(a.content))
	return true
}
