package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/troupe-broker/troupe/internal/format/keystore"
)

// authority is a certificate authority in a directory. Its key never leaves the directory.
type authority struct {
	dir         string
	certificate *x509.Certificate
	key         crypto.PrivateKey
}

const (
	authorityFile    = "ca.pem"
	authorityKeyFile = "ca.key"
	authorityYears   = 10
	// clockDifference is how far the clocks of other machines may be behind.
	clockDifference = 24 * time.Hour
)

// openAuthority reads the authority in a directory, or creates one.
func openAuthority(dir string, now time.Time) (a *authority, err error) {
	a = &authority{dir: dir}
	files := [2]string{filepath.Join(dir, authorityFile), filepath.Join(dir, authorityKeyFile)}
	var content [len(files)][]byte
	missing := ""
	for i, file := range files {
		content[i], err = os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			missing = file
		} else if err != nil {
			return nil, err
		}
	}
	if content[0] == nil && content[1] == nil {
		return a, a.create(now)
	}
	if missing != "" {
		return nil, fmt.Errorf("%s is missing: restore it, or choose another directory with --out for a new authority", missing)
	}
	s, err := keystore.Parse(append(append(content[1], '\n'), content[0]...), keystore.Passwords{})
	if err != nil || len(s.Keys) != 1 {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key: %w", files[0], files[1], err)
	}
	a.certificate = s.Keys[0].Leaf
	a.key = s.Keys[0].PrivateKey
	switch {
	case !a.certificate.IsCA:
		return nil, fmt.Errorf("%s is not the certificate of an authority: choose another directory with --out", files[0])
	case now.After(a.certificate.NotAfter):
		return nil, fmt.Errorf("%s has expired on %s: create a new authority in another directory with --out", files[0], a.certificate.NotAfter.Format(time.DateOnly))
	}
	return a, nil
}

// create makes an authority with a new key.
func (a *authority) create(now time.Time) error {
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return err
	}
	serial, err := serialNumber()
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: "Troupe authority " + serial.Text(36)[:6]},
		NotBefore: now.Add(-clockDifference), NotAfter: now.AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	a.key = key
	a.certificate, err = x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	private, err := encodeKey(key)
	if err != nil {
		return err
	}
	// The key comes first: a certificate without its key would be of no use.
	if err := writeSecret(filepath.Join(a.dir, authorityKeyFile), private, false); err != nil {
		return err
	}
	return writeSecret(filepath.Join(a.dir, authorityFile), encodeCertificate(der), false)
}

// subject is whom a certificate is for.
type subject struct {
	name string
	// addresses are the host names and IP addresses of a node. A client has none.
	addresses []string
	validity  time.Duration
}

// issue writes a new key with its certificate to a file, in PEM.
func (a *authority) issue(of subject, file string, replace bool, now time.Time) (*x509.Certificate, error) {
	serial, err := serialNumber()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: of.name}, NotBefore: now.Add(-clockDifference), NotAfter: now.Add(of.validity),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if template.NotAfter.After(a.certificate.NotAfter) {
		template.NotAfter = a.certificate.NotAfter
	}
	if len(of.addresses) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, address := range of.addresses {
		if ip := net.ParseIP(address); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, address)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	private, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	if err := writeSecret(file, append(private, encodeCertificate(der)...), replace); err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func serialNumber() (*big.Int, error) {
	return rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key crypto.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// writeSecret writes a file that only its owner can read. The file appears as a whole, since a node
// may be reading it. An existing file is replaced only with replace.
func writeSecret(path string, content []byte, replace bool) error {
	if _, err := os.Lstat(path); err == nil && !replace {
		return fmt.Errorf("%s exists already", path)
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*") // with mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // it has another name if all went well
	_, err = f.Write(content)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
