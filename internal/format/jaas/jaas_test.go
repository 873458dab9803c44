package jaas

import (
	"maps"
	"reflect"
	"strings"
	"testing"
)

// TestParse checks that JAAS strings are read as Kafka reads them.
func TestParse(t *testing.T) {
	for text, want := range map[string]map[string]string{
		`a.b.PlainLoginModule required username="admin" password="a b;\"c" user_admin="x";`:  {"username": "admin", "password": `a b;"c`, "user_admin": "x"},
		"\ufeffa.b.PlainLoginModule REQUIRED\r\n  username=admin\r\n  password='it is';\r\n": {"username": "admin", "password": "it is"},
		"a.b.PlainLoginModule required /* old */ password=\"1\" // new\n;":                   {"password": "1"},
		`a.b.PlainLoginModule required a="\101\7\400\q\\" b = '"//' c=se/cr+et;`:             {"a": "A\a 0q\\", "b": `"//`, "c": "se/cr+et"},
		`a.b.PlainLoginModule required;`:                                                     {},
	} {
		m, err := Parse(text)
		if err != nil || m.Class != "a.b.PlainLoginModule" || !maps.Equal(m.Options, want) {
			t.Errorf("%s: %+v, %v", text, m, err)
		}
	}
	for text, want := range map[string]string{
		``:                                "class",
		`x`:                               "required",
		`x username="secret";`:            "required",
		`x required username="secret"`:    "semicolon",
		`x required username="secret`:     "quote",
		`x required username "secret";`:   "=",
		`x required username=;`:           "value of the option after \"required\"",
		`x required username=;secret`:     "value of the option after \"required\"",
		`x required password=my secret;`:  "after the option password",
		`x required password=my secret=;`: "after the option password",
		`x required password=“secret”;`:   "typographic quotes",
		`KafkaClient { x required password="secret"; };`: "only what is between its braces",
		`my secret`:                             "required",
		`secret word`:                           "required",
		`x required user="secret"; y required;`: "one login module",
	} {
		_, err := Parse(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestFile reads the same file as different editors save it.
func TestFile(t *testing.T) {
	const text = `/* The broker's users; } */
KafkaServer{ // it's a comment
  a.PlainLoginModule required
    user_anna="a};//b"
    // user_gone="x"
    user_ben="${ben}";
  a.ScramLoginModule required;
};
internal.KafkaServer
{
  a.PlainLoginModule sufficient;
}
`
	want := File{
		"KafkaServer":          {{"a.PlainLoginModule", map[string]string{"user_anna": "a};//b", "user_ben": "b c"}}, {"a.ScramLoginModule", map[string]string{}}},
		"internal.KafkaServer": {{"a.PlainLoginModule", map[string]string{}}},
	}
	java := JavaOf([]string{`KAFKA_OPTS=-Xmx1g -Dben="b c"`})
	for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r")} {
		if got, err := java.ParseFile([]byte(saved)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", saved, got, err)
		}
	}
}

// TestFileErrors checks that an error names the line and the cause, and no password.
func TestFileErrors(t *testing.T) {
	for text, want := range map[string]string{
		"A {\n x required\n a=\"secret\"\n};":     "line 3: a login module of A: it does not end with a semicolon",
		"A {\n x required a=\"secret\";\n b=c;};": `line 3: a login module of A: after the class of the login module comes "required"`,
		"A {\n x required a=\"secret\";\n":        "the section A does not end",
		"A {};\r\nA {};":                          "line 2: there are two sections A",
		`x required a="secret";`:                  "line 1: a section is expected",
		`A { x required a="${secret}"; };`:        "the option a has ${NAME}",
		"A { x required a=\"secret\xfc\"; };":     "it is not UTF-8",
		"\xff\xfeA\x00":                           "it is UTF-16",
	} {
		_, err := Java{}.ParseFile([]byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestPath(t *testing.T) {
	const option = "-Djava.security.auth.login.config="
	for variable, want := range map[string]string{
		"KAFKA_OPTS=-Xmx1g":                                "",
		"OTHER=" + option + "/a":                           "",
		"KAFKA_OPTS=-Da=b\n" + option + "/a -Dc":           "/a",
		`KAFKA_OPTS="` + option + `/a -Dc"`:                "/a",
		"KAFKA_OPTS=" + option + `"/a b"`:                  "/a b",
		"KAFKA_OPTS=" + option + "/old " + option + "=/a":  "/a",
		"JAVA_TOOL_OPTIONS=" + option + "file:///a%20b":    "/a b",
		"JDK_JAVA_OPTIONS=" + option + "file:config/a.txt": "config/a.txt",
	} {
		if got := JavaOf([]string{variable}).Path(); got != want {
			t.Errorf("%s names %q, want %q", variable, got, want)
		}
	}
}

// FuzzJAAS parses arbitrary texts.
func FuzzJAAS(f *testing.F) {
	f.Add(`a.PlainLoginModule required username="a" user_a='\'' ;`)
	f.Add("A { a required /* */ // \n b=c; };")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := Parse(text); err == nil && !strings.Contains(text, ";") {
			t.Errorf("%q has no semicolon", text)
		}
		if file, _ := (Java{}).ParseFile([]byte(text)); len(file) > strings.Count(text, "}") {
			t.Errorf("%q has the sections %v", text, file)
		}
	})
}
