package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// pemBlock matches what follows "-----BEGIN " in a block. Package pem needs each line as
	// OpenSSL wrote it, and skips a damaged block in silence. Settings indent and join the lines.
	pemBlock = regexp.MustCompile(`(?s)^([A-Z0-9 ]+)-----(.*?)-----END ([A-Z0-9 ]+)-----`)
	// pemEncryption matches the headers of a key in OpenSSL's traditional encryption.
	pemEncryption = regexp.MustCompile(`^Proc-Type:4,ENCRYPTEDDEK-Info:(AES-\d+-CBC,[[:xdigit:]]{32}|DES[\w-]+,[[:xdigit:]]{16})`)
	// pemLineEnds removes line ends as variables and YAML spell them.
	pemLineEnds = strings.NewReplacer(`\n`, "", `\r`, "", `\`, "")
)

// pemBlocks returns the certificates and keys in a text.
func pemBlocks(content []byte) (all []*pem.Block, err error) {
	text := string(bytes.ReplaceAll(content, []byte{0}, nil)) // PowerShell writes UTF-16
	parts := strings.Split(text, "-----BEGIN")[1:]
	if len(parts) == 0 {
		return nil, errors.New("it is neither PEM nor PKCS12 nor JKS")
	}
	for i, part := range parts {
		m := pemBlock.FindStringSubmatch(strings.TrimLeft(part, " "))
		switch {
		case m == nil && i == 0:
			return nil, errors.New("it has no complete certificate or key: compare the lines BEGIN and END")
		case m == nil || m[1] != m[3]: // a file that is being written may end anywhere
			return nil, fmt.Errorf("block %d ends in the midst of a certificate or key: compare the lines BEGIN and END", i+1)
		case !strings.HasSuffix(m[1], "CERTIFICATE") && !strings.HasSuffix(m[1], "PRIVATE KEY"):
			continue
		}
		block := &pem.Block{Type: m[1]}
		body := strings.Join(strings.Fields(pemLineEnds.Replace(m[2])), "")
		if headers := pemEncryption.FindStringSubmatch(body); headers != nil {
			block.Headers = map[string]string{"DEK-Info": headers[1]}
			body = body[len(headers[0]):]
		}
		block.Bytes, err = base64.StdEncoding.DecodeString(body)
		switch {
		case strings.HasPrefix(body, "Proc-Type:"):
			return nil, errors.New("the private key has a cipher that Go does not have: convert it with 'openssl pkcs8 -topk8'")
		case err != nil:
			return nil, fmt.Errorf("block %d (%s) is damaged: %w", i+1, block.Type, err)
		}
		all = append(all, block)
	}
	return all, nil
}

func (s *Store) parsePEM(content []byte, p Passwords) error {
	blocks, err := pemBlocks(content)
	if err != nil {
		return err
	}
	var keys []*pem.Block
	for i, block := range blocks {
		if strings.HasSuffix(block.Type, "CERTIFICATE") {
			s.addPEMCertificate(fmt.Sprintf("certificate %d", i+1-len(keys)), block.Bytes)
		} else {
			keys = append(keys, block)
		}
	}
	if p.WithoutKeys {
		return nil
	}
	for _, block := range keys {
		der, err := decryptPEM(block, p)
		if err != nil {
			return err
		}
		if err := s.addKey(der, s.Trusted); err != nil {
			return err
		}
	}
	return nil
}

// purposes are those of TLS, by their object identifiers.
var purposes = map[string]x509.ExtKeyUsage{"1.3.6.1.5.5.7.3.1": x509.ExtKeyUsageServerAuth, "1.3.6.1.5.5.7.3.2": x509.ExtKeyUsageClientAuth}

const oidAnyPurpose = "2.5.29.37.0"

// addPEMCertificate adds a trusted certificate. In a block TRUSTED CERTIFICATE, OpenSSL appends
// the purposes for which it is trusted, and those for which it is rejected.
func (s *Store) addPEMCertificate(entry string, der []byte) {
	size := len(parseBER(der).raw)
	c := s.readCertificate(entry, der[:size])
	if c == nil {
		return
	}
	s.Trusted = append(s.Trusted, c)
	for _, list := range parseBER(der[size:]).children {
		for id, purpose := range purposes {
			listed := slices.ContainsFunc(list.children, func(e element) bool { return e.oid() == id || e.oid() == oidAnyPurpose })
			if list.tag == tagSequence && !listed || list.tag == tagContext0 && listed {
				s.distrusted[c] = append(s.distrusted[c], purpose)
			}
		}
	}
}

// decryptPEM returns a private key without its encryption.
func decryptPEM(block *pem.Block, p Passwords) ([]byte, error) {
	switch {
	case block.Type == "ENCRYPTED PRIVATE KEY":
		return p.decryptPKCS8(parseBER(block.Bytes))
	case block.Headers == nil:
		return block.Bytes, nil
	}
	return p.decryptKey(func(password string) ([]byte, error) {
		//lint:ignore SA1019 'openssl rsa -aes256' wrote this format, and users have such files.
		der, err := x509.DecryptPEMBlock(block, []byte(password))
		if errors.Is(err, x509.IncorrectPasswordError) {
			return nil, errDecryption
		}
		return der, err
	})
}
