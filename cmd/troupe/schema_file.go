package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/parser/fastscan"
	"golang.org/x/term"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/format/schemas/detect"
	schemaformat "github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/registry/prototree"
)

// schemaFile is a schema from a file or the standard input.
type schemaFile struct {
	path string // empty: the standard input
	typ  schemaformat.Type
	text string
}

func (f *schemaFile) String() string { return recordfile.Origin{File: f.path}.String() }

// isFile reports whether an argument that can also be a subject names a file or a pipe.
func isFile(argument string) bool {
	found, err := os.Stat(argument)
	return argument == "-" || err == nil && !found.IsDir()
}

// hasSchemaExtension reports whether an argument looks like a file. Subjects can, too.
func hasSchemaExtension(argument string) bool {
	return slices.Contains([]string{".avsc", ".proto", ".json", ".jsonschema"}, strings.ToLower(filepath.Ext(argument)))
}

// readSchemaFile reads a file, or in for the path "-". An empty type is taken from the extension or
// the content.
func readSchemaFile(in io.Reader, path string, typ schemaformat.Type) (*schemaFile, error) {
	f := &schemaFile{typ: typ}
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		f.path = path
		in = file
	} else if file, ok := in.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return nil, usagef("the schema is missing: name its file, or pipe it to the standard input")
	}
	if err := f.read(in); err != nil {
		return nil, fmt.Errorf("%v: %w", f, err)
	}
	return f, nil
}

func (f *schemaFile) read(in io.Reader) error {
	content, err := io.ReadAll(io.LimitReader(in, schemaformat.SourceBytesMax+1))
	if err != nil {
		return err
	}
	if len(content) > schemaformat.SourceBytesMax {
		return fmt.Errorf("it has more than %d bytes, which is too large for a schema", schemaformat.SourceBytesMax)
	}
	if bytes.HasPrefix(content, []byte("Obj\x01")) {
		return errors.New("this is an Avro data file: name the file of its schema, which usually ends with .avsc")
	}
	content, err = asUTF8(content)
	if err != nil {
		return err
	}
	f.text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	if strings.TrimSpace(f.text) == "" {
		return errors.New("it is empty")
	}
	if f.typ == "" {
		f.typ, err = detect.Type(f.path, f.text)
	}
	if errors.Is(err, detect.ErrUnclear) {
		return fmt.Errorf("%w, or add --type to 'troupe schema'", err)
	}
	return err
}

var errSaveAsUTF8 = errors.New("this is UTF-16 text: save it as UTF-8 (iconv -f UTF-16 -t UTF-8)")

// asUTF8 returns a text without its byte order mark, or an error for another encoding.
func asUTF8(content []byte) ([]byte, error) {
	if recordfile.IsUTF16(content[:min(len(content), 8)]) {
		return nil, errSaveAsUTF8
	}
	if !utf8.Valid(content) {
		return nil, errors.New("it is not UTF-8: save it as UTF-8 (iconv -f WINDOWS-1252 -t UTF-8)")
	}
	return bytes.TrimPrefix(content, []byte("\ufeff")), nil
}

func parseSchemaType(name string) (schemaformat.Type, error) {
	switch strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(name)) {
	case "":
		return "", nil
	case "avro":
		return schemaformat.Avro, nil
	case "json", "jsonschema":
		return schemaformat.JSON, nil
	case "protobuf", "proto":
		return schemaformat.Protobuf, nil
	}
	return "", usagef("--type %s: write avro, json or protobuf", name)
}

// imports returns the files that a Protobuf schema imports, without those that registries have
// built in.
func (f *schemaFile) imports() (names []string) {
	if f.typ != schemaformat.Protobuf {
		return nil
	}
	scanned, _ := fastscan.Scan(f.path, strings.NewReader(f.text)) // the parser reports faults
	for _, i := range scanned.Imports {
		if !prototree.IsWellKnown(i.Path) && !slices.Contains(names, i.Path) {
			names = append(names, i.Path)
		}
	}
	return names
}
