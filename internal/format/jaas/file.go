package jaas

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"
)

// File has the login modules of a JAAS file, by the names of its sections.
type File map[string][]Module

// Section returns the modules of the first of these sections that the file has, and its name.
func (f File) Section(names ...string) (modules []Module, name string) {
	for _, name := range names {
		if modules, ok := f[name]; ok {
			return modules, name
		}
	}
	return nil, ""
}

// Java has the system properties that the environment gives a Java program.
type Java map[string]string

// javaVariables have options for Java. Later ones override earlier ones.
var javaVariables = []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_OPTS"}

// javaOption matches an option, which can have blanks within quotes.
var javaOption = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)

// JavaOf returns the options -DNAME=VALUE in an environment like os.Environ.
func JavaOf(env []string) Java {
	variables := map[string]string{}
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		variables[name] = value
	}
	j := Java{"/": "/", "user.home": variables["HOME"]}
	for _, variable := range javaVariables {
		for _, option := range javaOption.FindAllString(unquote(variables[variable]), -1) {
			if property, ok := strings.CutPrefix(unquote(option), "-D"); ok {
				name, value, _ := strings.Cut(property, "=")
				j[name] = unquote(value)
			}
		}
	}
	return j
}

// unquote removes the quotes around a text, which compose files and --env-file pass on.
func unquote(text string) string {
	if len(text) > 1 && (text[0] == '"' || text[0] == '\'') && strings.IndexByte(text[1:], text[0]) == len(text)-2 {
		return text[1 : len(text)-1]
	}
	return text
}

// Path returns the path of the JAAS file, or an empty text.
func (j Java) Path() string {
	path := strings.TrimPrefix(j["java.security.auth.login.config"], "=")
	if u, err := url.Parse(path); err == nil && u.Scheme == "file" {
		return u.Opaque + u.Path
	}
	return path
}

// ParseFile reads a JAAS file: NAME { MODULE; ... }; for each section. As in Java, ${NAME} in a
// value stands for a system property.
func (j Java) ParseFile(content []byte) (File, error) {
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	if strings.Contains(text, "\x00") {
		return nil, errors.New("it is UTF-16: save it as UTF-8")
	}
	f := File{}
	for s := (scanner{rest: text}); !s.ended(); {
		if err := j.readSection(&s, f); err != nil {
			read := strings.TrimRightFunc(text[:len(text)-len(s.rest)], isBlank)
			return nil, fmt.Errorf("line %d: %w", 1+strings.Count(read, "\n"), err)
		}
	}
	return f, nil
}

func (j Java) readSection(s *scanner, f File) error {
	name, err := s.word("the name of a section", "{}")
	if err != nil {
		return err
	}
	if !s.take('{') {
		return errors.New("a section is expected, as in KafkaServer { MODULE required ...; };")
	}
	if _, ok := f[name]; ok {
		return fmt.Errorf("there are two sections %s: put their login modules into one", name)
	}
	f[name] = nil
	for !s.take('}') {
		if s.ended() {
			return fmt.Errorf(`the section %s does not end: add "};"`, name)
		}
		m, err := s.module()
		if err != nil {
			return fmt.Errorf("a login module of %s: %w", name, err)
		}
		if err := j.expand(m); err != nil {
			return err
		}
		f[name] = append(f[name], m)
	}
	s.take(';')
	return nil
}

// propertyReference matches ${NAME}.
var propertyReference = regexp.MustCompile(`\$\{[^{}]*\}`)

// expand replaces references to system properties. One that stayed would be a password that
// everybody knows who has seen the template.
func (j Java) expand(m Module) (err error) {
	for option, value := range m.Options {
		if !utf8.ValidString(option + value) {
			return errors.New("it is not UTF-8: save the file as UTF-8")
		}
		m.Options[option] = propertyReference.ReplaceAllStringFunc(value, func(reference string) string {
			property, ok := j[reference[2:len(reference)-1]]
			if !ok {
				err = fmt.Errorf("the option %s has ${NAME}, and KAFKA_OPTS has no -DNAME=VALUE for it: write the value itself", option)
			}
			return property
		})
	}
	return err
}
