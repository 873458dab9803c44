package kafkaimage

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	scramSHA256 = "SCRAM-SHA-256"
	scramSHA512 = "SCRAM-SHA-512"
	// scramIterations is Kafka's default and minimum, and scramIterationsMax its maximum.
	scramIterations    = 4096
	scramIterationsMax = 16384
)

// scramUser is a user's credential for one mechanism.
type scramUser struct {
	Name           string `json:"name"`
	Mechanism      string `json:"mechanism"`
	Iterations     int32  `json:"iterations"`
	Salt           []byte `json:"salt"`
	SaltedPassword []byte `json:"salted_password"`
}

func (u scramUser) kind() kadm.ScramMechanism {
	if u.Mechanism == scramSHA256 {
		return kadm.ScramSha256
	}
	return kadm.ScramSha512
}

func newSCRAMUser(mechanism, name, password string, iterations int) (u scramUser, err error) {
	u = scramUser{Name: name, Mechanism: mechanism, Iterations: int32(iterations), Salt: []byte(rand.Text())}
	hash := sha512.New
	if mechanism == scramSHA256 {
		hash = sha256.New
	}
	u.SaltedPassword, err = pbkdf2.Key(hash, password, u.Salt, iterations, hash().Size())
	return u, err
}

// errSCRAMShape leaves out the value, which has a password.
var errSCRAMShape = errors.New("--add-scram: write SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the same with SCRAM-SHA-512")

// parseSCRAMUser reads a value of --add-scram.
func parseSCRAMUser(value string) (scramUser, error) {
	mechanism, list, _ := strings.Cut(value, "=[")
	list, isClosed := strings.CutSuffix(list, "]")
	if !isClosed || (mechanism != scramSHA256 && mechanism != scramSHA512) {
		return scramUser{}, errSCRAMShape
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(list, ",") {
		name, text, _ := strings.Cut(field, "=")
		switch name {
		case "name", "password", "iterations", "salt", "saltedpassword":
			fields[name] = strings.TrimSuffix(strings.TrimPrefix(text, `"`), `"`)
		default:
			return scramUser{}, errSCRAMShape
		}
	}
	iterations, err := strconv.Atoi(cmp.Or(fields["iterations"], strconv.Itoa(scramIterations)))
	switch {
	case err != nil || iterations < scramIterations || iterations > scramIterationsMax:
		return scramUser{}, fmt.Errorf("--add-scram: iterations must be %d to %d", scramIterations, scramIterationsMax)
	case fields["name"] == "" || (fields["password"] == "") == (fields["saltedpassword"] == ""):
		return scramUser{}, errSCRAMShape
	case fields["password"] != "":
		return newSCRAMUser(mechanism, fields["name"], fields["password"], iterations)
	}
	salt, saltErr := base64.StdEncoding.DecodeString(fields["salt"])
	salted, err := base64.StdEncoding.DecodeString(fields["saltedpassword"])
	if err != nil || saltErr != nil || len(salt) == 0 {
		return scramUser{}, errors.New("--add-scram: saltedpassword needs a salt, and both are Base64")
	}
	return scramUser{fields["name"], mechanism, int32(iterations), salt, salted}, nil
}
