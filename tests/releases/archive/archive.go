// Package archive packs and unpacks the fixtures of releases.
//
// An archive is named without its extension. A new one is compressed with zstd, whose window is
// large enough to store the replicas of a cluster only once. Others are compressed with gzip.
package archive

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

	"github.com/klauspost/compress/zstd"
)

const zstdExtension, gzipExtension = ".tar.zst", ".tar.gz"

// Exists reports whether an archive is recorded.
func Exists(name string) bool { return isFile(name+zstdExtension) || isFile(name+gzipExtension) }

func isFile(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Pack writes a directory to an archive, with the files' times but without their owners. It refuses
// a file that names a directory of the tests or this machine.
func Pack(t *testing.T, dir, name string) {
	private := []string{filepath.Join(os.TempDir(), "Test")}
	// A short name would occur by chance.
	if host, _ := os.Hostname(); len(host) > 5 && host != "localhost" {
		private = append(private, host)
	}
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	must(t, err)
	writer := tar.NewWriter(compressor)
	files := os.DirFS(dir)
	must(t, fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		if entry.IsDir() {
			return writer.WriteHeader(&tar.Header{Name: path + "/", Mode: 0o755})
		}
		info, err := entry.Info()
		must(t, err)
		content, err := fs.ReadFile(files, path)
		must(t, err)
		for _, word := range private {
			if bytes.Contains(content, []byte(word)) {
				t.Fatalf("%s contains %q", path, word)
			}
		}
		must(t, writer.WriteHeader(&tar.Header{Name: path, Mode: 0o644, Size: int64(len(content)),
			ModTime: info.ModTime(), Format: tar.FormatPAX}))
		_, err = writer.Write(content)
		return err
	}))
	must(t, errors.Join(writer.Close(), compressor.Close(), os.MkdirAll(filepath.Dir(name), 0o755)))
	must(t, os.WriteFile(name+zstdExtension, packed.Bytes(), 0o644))
}

// Unpack returns a new directory with the files of an archive.
func Unpack(t *testing.T, name string) string {
	dir, reader := t.TempDir(), tar.NewReader(decompress(t, name))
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

func decompress(t *testing.T, name string) io.Reader {
	if isFile(name + gzipExtension) {
		packed, err := os.ReadFile(name + gzipExtension)
		must(t, err)
		reader, err := gzip.NewReader(bytes.NewReader(packed))
		must(t, err)
		return reader
	}
	packed, err := os.ReadFile(name + zstdExtension)
	must(t, err)
	reader, err := zstd.NewReader(bytes.NewReader(packed))
	must(t, err)
	t.Cleanup(reader.Close)
	return reader
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
