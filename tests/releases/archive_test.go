//go:build integration

package releases

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// pack writes a directory to an archive, with the files' times but without their owners. It refuses
// a file that names a directory of the tests or this machine.
func pack(t *testing.T, dir, archive string) {
	private := []string{filepath.Join(os.TempDir(), "Test")}
	// A short name would occur by chance.
	if host, _ := os.Hostname(); len(host) > 5 && host != "localhost" {
		private = append(private, host)
	}
	var packed bytes.Buffer
	compressor, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	must(t, err)
	writer := tar.NewWriter(compressor)
	files := os.DirFS(dir)
	must(t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		must(t, err)
		if entry.IsDir() {
			return writer.WriteHeader(&tar.Header{Name: name + "/", Mode: 0o755})
		}
		info, err := entry.Info()
		must(t, err)
		content, err := fs.ReadFile(files, name)
		must(t, err)
		for _, word := range private {
			if bytes.Contains(content, []byte(word)) {
				t.Fatalf("%s contains %q", name, word)
			}
		}
		must(t, writer.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content)), ModTime: info.ModTime(), Format: tar.FormatPAX}))
		_, err = writer.Write(content)
		return err
	}))
	must(t, errors.Join(writer.Close(), compressor.Close(), os.MkdirAll(filepath.Dir(archive), 0o755)))
	must(t, os.WriteFile(archive, packed.Bytes(), 0o644))
}

// unpack returns a new directory with the files of an archive.
func unpack(t *testing.T, archive string) string {
	packed, err := os.ReadFile(archive)
	must(t, err)
	decompressor, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	dir, reader := t.TempDir(), tar.NewReader(decompressor)
	for {
		header, err := reader.Next()
		if err == io.EOF {
			return dir
		}
		must(t, err)
		path := filepath.Join(dir, header.Name)
		if strings.HasSuffix(header.Name, "/") {
			must(t, os.MkdirAll(path, 0o755))
			continue
		}
		content, err := io.ReadAll(reader)
		must(t, err)
		must(t, os.WriteFile(path, content, 0o644))
		must(t, os.Chtimes(path, header.ModTime, header.ModTime))
	}
}
