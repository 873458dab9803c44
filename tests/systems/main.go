// Command systems type-checks the program and sdk/streams for every system of a release. It finds
// what a compiler would refuse in a fraction of the time that compiling everything takes. Of
// libraries it checks only the declarations.
//
//	go run ./tests/systems linux/arm64 darwin/arm64 windows/amd64
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	c := checker{positions: token.NewFileSet(), files: map[string]*ast.File{}}
	for _, system := range os.Args[1:] {
		fmt.Println(system)
		if err := c.checkSystem(system); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

// checker parses each file once for all systems.
type checker struct {
	positions *token.FileSet
	files     map[string]*ast.File
}

func (c checker) checkSystem(system string) error {
	goos, goarch, _ := strings.Cut(system, "/")
	roots, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule,
		Env:  append(os.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+goarch),
	}, "./cmd/troupe", "./sdk/streams")
	if err != nil {
		return err
	}
	if packages.PrintErrors(roots) > 0 {
		return errors.New("packages cannot be loaded")
	}
	for p := range packages.Postorder(roots) {
		if err := c.checkPackage(p, types.SizesFor("gc", goarch)); err != nil {
			return err
		}
	}
	return nil
}

// checkPackage sets the types of a package whose imports have theirs.
func (c checker) checkPackage(p *packages.Package, sizes types.Sizes) (err error) {
	if p.PkgPath == "unsafe" {
		p.Types = types.Unsafe
		return nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		if c.files[name] == nil {
			c.files[name], err = parser.ParseFile(c.positions, name, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
		}
		files = append(files, c.files[name])
	}
	isLibrary := p.Module == nil || !p.Module.Main
	config := types.Config{Importer: imports(p.Imports), Sizes: sizes, IgnoreFuncBodies: isLibrary}
	p.Types, err = config.Check(p.PkgPath, c.positions, files, nil)
	return err
}

type imports map[string]*packages.Package

func (all imports) Import(path string) (*types.Package, error) { return all[path].Types, nil }
