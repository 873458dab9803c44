package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"

	"golang.org/x/crypto/scrypt"
)

// This file decrypts what a password protects in PKCS8 and PKCS12. Many of the algorithms are
// weak, and are what keytool and OpenSSL wrote until lately. Nothing is encrypted with them.

// Object identifiers of RFC 8018 and RFC 7914.
const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidScrypt = "1.3.6.1.4.1.11591.4.11"
)

// hashes has each function under its own identifier, and under that of its HMAC.
var hashes = map[string]func() hash.Hash{
	"1.3.14.3.2.26": sha1.New, "1.2.840.113549.2.7": sha1.New,
	"2.16.840.1.101.3.4.2.4": sha256.New224, "1.2.840.113549.2.8": sha256.New224,
	"2.16.840.1.101.3.4.2.1": sha256.New, "1.2.840.113549.2.9": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "1.2.840.113549.2.10": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New, "1.2.840.113549.2.11": sha512.New,
}

// scheme is a cipher with the size of its key.
type scheme struct {
	keySize int
	decrypt func(key, iv, data []byte) ([]byte, error)
}

var (
	singleDES = scheme{8, cbc(des.NewCipher)}
	tripleDES = scheme{24, cbc(des.NewTripleDESCipher)}

	// pbes2Schemes are the ciphers of PBES2.
	pbes2Schemes = map[string]scheme{
		"2.16.840.1.101.3.4.1.2":  {16, cbc(aes.NewCipher)},
		"2.16.840.1.101.3.4.1.22": {24, cbc(aes.NewCipher)},
		"2.16.840.1.101.3.4.1.42": {32, cbc(aes.NewCipher)},
		"1.2.840.113549.3.7":      tripleDES,
		"1.3.14.3.2.7":            singleDES,
	}
	// pkcs12Schemes are those of RFC 7292, appendix C, such as OpenSSL's PBE-SHA1-3DES.
	pkcs12Schemes = map[string]scheme{
		"1.2.840.113549.1.12.1.1": {16, decryptRC4},
		"1.2.840.113549.1.12.1.2": {5, decryptRC4},
		"1.2.840.113549.1.12.1.3": tripleDES,
		"1.2.840.113549.1.12.1.4": {16, cbc(newTwoKeyDES)},
		"1.2.840.113549.1.12.1.5": {16, cbc(newRC2)},
		"1.2.840.113549.1.12.1.6": {5, cbc(newRC2)},
	}
	// pbes1Hashes are those of PBES1 with DES, such as OpenSSL's PBE-MD5-DES.
	pbes1Hashes = map[string]func() hash.Hash{"1.2.840.113549.1.5.3": md5.New, "1.2.840.113549.1.5.10": sha1.New}
)

func errAlgorithm(id string) error {
	if id == "" {
		return errors.New("it is damaged")
	}
	return fmt.Errorf("it uses the algorithm %s, which Troupe does not have: encrypt it with AES", id)
}

// decryptPKCS8 returns the private key in an EncryptedPrivateKeyInfo.
func (p Passwords) decryptPKCS8(info element) ([]byte, error) {
	return p.decryptKey(func(password string) ([]byte, error) { return decrypt(info.at(0), info.at(1).octets(), password) })
}

// decrypt returns the ASN.1 sequence that data has, or errDecryption.
func decrypt(algorithm element, data []byte, password string) (plain []byte, err error) {
	id, parameters := algorithm.at(0).oid(), algorithm.at(1)
	salt, iterations := parameters.at(0).octets(), parameters.at(1).number()
	switch s, ofPKCS12 := pkcs12Schemes[id]; {
	case id == oidPBES2:
		plain, err = decryptPBES2(parameters, data, password)
	case ofPKCS12:
		with := func(secret []byte) ([]byte, error) {
			key := derivePKCS12(sha1.New, secret, salt, iterations, forKey, s.keySize)
			return s.decrypt(key, derivePKCS12(sha1.New, secret, salt, iterations, forIV, des.BlockSize), data)
		}
		plain, err = with(bmpString(password))
		if password == "" && !isSequence(plain) { // programs differ in whether it has the final zero
			plain, err = with(nil)
		}
	case pbes1Hashes[id] != nil:
		derived := iterate(pbes1Hashes[id](), slices.Concat([]byte(password), salt), iterations)
		plain, err = singleDES.decrypt(derived[:8], derived[8:16], data)
	default:
		err = errAlgorithm(id)
	}
	if err == nil && !isSequence(plain) {
		err = errDecryption
	}
	return plain, err
}

func decryptPBES2(parameters element, data []byte, password string) ([]byte, error) {
	id := parameters.at(1, 0).oid()
	s, ok := pbes2Schemes[id]
	if !ok {
		return nil, errAlgorithm(id)
	}
	key, err := deriveKey(parameters.at(0), password, s.keySize)
	if err != nil {
		return nil, err
	}
	return s.decrypt(key, parameters.at(1, 1).octets(), data)
}

// scryptBlocksMax limits the memory of scrypt to 256 MiB.
const scryptBlocksMax = 1 << 21

// deriveKey makes a key of a password, with PBKDF2 or scrypt.
func deriveKey(algorithm element, password string, size int) ([]byte, error) {
	id, parameters := algorithm.at(0).oid(), algorithm.at(1)
	salt, cost := parameters.at(0).octets(), parameters.at(1).number()
	if id == oidScrypt {
		r, p := parameters.at(2).number(), parameters.at(3).number()
		if r == 0 || p == 0 || max(cost, p) > scryptBlocksMax/r {
			return nil, errors.New("its parameters for scrypt are damaged, or need too much memory")
		}
		return scrypt.Key([]byte(password), salt, cost, r, p, size)
	}
	if id != oidPBKDF2 {
		return nil, errAlgorithm(id)
	}
	function := sha1.New
	if i := slices.IndexFunc(parameters.children, func(e element) bool { return e.tag == tagSequence }); i >= 0 {
		id = parameters.at(i, 0).oid()
		function = hashes[id]
	}
	if function == nil {
		return nil, errAlgorithm(id)
	}
	return pbkdf2.Key(function, password, salt, cost, size)
}

// The uses of what derivePKCS12 returns.
const (
	forKey byte = 1 + iota
	forIV
	forMAC
)

// derivePKCS12 makes a key of a password as RFC 7292, appendix B.2, describes it.
func derivePKCS12(function func() hash.Hash, password, salt []byte, iterations int, use byte, size int) (key []byte) {
	h := function()
	block := h.BlockSize()
	fill := func(b []byte) []byte { // repeats b up to a multiple of the block size
		return bytes.Repeat(b, block)[:(len(b)+block-1)/block*block]
	}
	input := slices.Concat(fill(salt), fill(password))
	for len(key) < size {
		sum := iterate(h, slices.Concat(fill([]byte{use}), input), iterations)
		key = append(key, sum...)
		addend := fill(sum)
		for part := range slices.Chunk(input, block) {
			carry := 1
			for i := block - 1; i >= 0; i-- {
				carry += int(part[i]) + int(addend[i])
				part[i] = byte(carry)
				carry >>= 8
			}
		}
	}
	return key[:size]
}

// iterate hashes data, and then each result again. It overwrites data.
func iterate(h hash.Hash, data []byte, iterations int) []byte {
	for range max(iterations, 1) {
		h.Reset()
		h.Write(data)
		data = h.Sum(data[:0])
	}
	return data
}

// utf16BE returns a text as Java's characters.
func utf16BE(text string) (encoded []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = binary.BigEndian.AppendUint16(encoded, unit)
	}
	return encoded
}

// bmpString returns a password as PKCS12 hashes it.
func bmpString(password string) []byte { return utf16BE(password + "\x00") }

// cbc returns the decryption with a block cipher, which also removes the padding.
func cbc(newCipher func(key []byte) (cipher.Block, error)) func(key, iv, data []byte) ([]byte, error) {
	return func(key, iv, data []byte) ([]byte, error) {
		block, err := newCipher(key)
		if err != nil {
			return nil, err
		}
		if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
			return nil, errors.New("it is damaged")
		}
		plain := make([]byte, len(data))
		cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
		padding := int(plain[len(plain)-1])
		if padding > len(iv) {
			return nil, errDecryption
		}
		return plain[:len(plain)-padding], nil
	}
}

func newTwoKeyDES(key []byte) (cipher.Block, error) {
	return des.NewTripleDESCipher(slices.Concat(key, key[:8]))
}

func decryptRC4(key, _, data []byte) ([]byte, error) {
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	stream.XORKeyStream(plain, data)
	return plain, nil
}
