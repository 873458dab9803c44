package files

import (
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// markBytes is the length of each of the two parts of a fingerprint.
const markBytes = 1024

// fingerprint recognizes the bytes before a position, by checksums of the first and last of them.
type fingerprint struct {
	position   int64
	head, tail uint32
}

const fingerprintFormat = "%d-%x-%x"

func (f fingerprint) String() string {
	return fmt.Sprintf(fingerprintFormat, f.position, f.head, f.tail)
}

func parseFingerprint(text string) (f fingerprint, ok bool) {
	_, err := fmt.Sscanf(text, fingerprintFormat, &f.position, &f.head, &f.tail)
	return f, err == nil
}

// checksum returns that of the markBytes before a position, or io.EOF if the content is shorter.
func checksum(file *os.File, packed bool, end int64) (uint32, error) {
	start := max(end-markBytes, 0)
	part := make([]byte, end-start)
	if !packed {
		_, err := file.ReadAt(part, start)
		return crc32.ChecksumIEEE(part), err
	}
	in, err := content(file, true)
	if err == nil {
		_, err = io.CopyN(io.Discard, in, start)
	}
	if err == nil {
		_, err = io.ReadFull(in, part)
	}
	if err == io.ErrUnexpectedEOF || err == gzip.ErrHeader {
		err = io.EOF
	}
	return crc32.ChecksumIEEE(part), err
}

// takeFingerprint leaves out the tail of a packed file, which never changes and is costly to reach.
func takeFingerprint(file *os.File, packed bool, position int64) (f fingerprint, err error) {
	f.position = position
	f.head, err = checksum(file, packed, min(position, markBytes))
	if err == nil && !packed {
		f.tail, err = checksum(file, false, position)
	}
	return f, err
}

// matches reports whether a file begins with the bytes of the fingerprint.
func (f fingerprint) matches(file *os.File, packed bool) (bool, error) {
	head, err := checksum(file, packed, min(f.position, markBytes))
	tail := f.tail
	if err == nil && head == f.head && f.tail != 0 {
		tail, err = checksum(file, packed, f.position)
	}
	if err == io.EOF {
		return false, nil
	}
	return err == nil && head == f.head && tail == f.tail, err
}

// digest is the checksum of all bytes before a position.
type digest struct {
	position int64
	sum      uint32
}

const digestFormat = "%d-%x"

func (d digest) String() string { return fmt.Sprintf(digestFormat, d.position, d.sum) }

// parseDigest returns the digest of no bytes if the text is none.
func parseDigest(text string) (d digest) {
	if _, err := fmt.Sscanf(text, digestFormat, &d.position, &d.sum); err != nil || d.position < 0 {
		return digest{}
	}
	return d
}

// extend adds the bytes up to a position. It returns io.EOF if the file is shorter.
func (d digest) extend(file *os.File, to int64) (digest, error) {
	buffer := make([]byte, min(max(to-d.position, 0), 64<<10))
	for d.position < to {
		part := buffer[:min(to-d.position, int64(len(buffer)))]
		if _, err := file.ReadAt(part, d.position); err != nil {
			return d, err
		}
		d.sum = crc32.Update(d.sum, crc32.IEEETable, part)
		d.position += int64(len(part))
	}
	return d, nil
}

func (d digest) matches(file *os.File) (bool, error) {
	other, err := digest{}.extend(file, d.position)
	if err == io.EOF {
		return false, nil
	}
	return err == nil && other == d, err
}
