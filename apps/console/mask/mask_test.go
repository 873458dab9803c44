package mask

import (
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestFieldsAreMaskedInEverySpellingAndPlace(t *testing.T) {
	m := Rules{{Topics: []string{"Shop.*"}, Fields: []string{"e_mail", "card.number", "value.ssn", "items.0.phone"}},
		{Topics: []string{"*"}, Fields: []string{"record.headers.pin"}}, {Topics: []string{"other"}, Fields: []string{"id"}}}.For("shop-eu")
	for given, want := range map[string]string{
		`{ "z": 9007199254740993, "eMail": "x", "id": [1.50, {}] }`:  `{"z":9007199254740993,"eMail":"#","id":[1.50,{}]}`,
		`{"email":{"a":1},"\u0065mail":null,"E-Mail":[1]}`:           `{"email":"#","\u0065mail":"#","E-Mail":"#"}`,
		`{"after":{"card":[{"shop.Card":{"number":1}}],"number":2}}`: `{"after":{"card":[{"shop.Card":{"number":"#"}}],"number":2}}`,
		`{"card.number":1}`:                            `{"card.number":"#"}`,
		`{"payload":"{\"email\":1,\"a\":2}"}`:          `{"payload":"{\"email\":\"#\",\"a\":2}"}`,
		`{"cut":"{\"email\":1","line":"[INFO] ok"}`:    `{"cut":"#","line":"[INFO] ok"}`,
		`["x",{"a":1}]`:                                `["#",{"a":1}]`,
		`{"ssn":1,"pin":2,"items":[{},{"phone":3}]}`:   `{"ssn":"#","pin":"#","items":[{},{"phone":"#"}]}`,
		`{"card_number":1,"afterCardNumber":2}`:        `{"card_number":"#","afterCardNumber":"#"}`,
		`{"message":"got {\"email\":1}","by":"email"}`: `{"message":"#","by":"email"}`,
		`4111`:               `"#"`,
		`{"a":1}{"email":1}`: `#`,
		`email=x`:            `#`,
		strings.Repeat("[", 99) + strings.Repeat("]", 99): `#`,
		`{"a":"` + strings.Repeat("a", BytesMax) + `"}`:   `#`,
	} {
		if got := string(m.JSON([]byte(given))); got != strings.ReplaceAll(want, "#", Placeholder) {
			t.Errorf("%.100s becomes %.100s, want %s", given, got, want)
		}
	}
}

// withoutEmail masks a parsed document.
func withoutEmail(value any) any {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			withoutEmail(item)
		}
	case map[string]any:
		for _, member := range value {
			withoutEmail(member)
		}
		if _, has := value["email"]; has {
			value["email"] = Placeholder
		}
	}
	return value
}

func documents(depth int) *rapid.Generator[any] {
	texts := rapid.StringOf(rapid.RuneFrom([]rune("\"\\{}[],: \né")))
	kinds := []*rapid.Generator[any]{texts.AsAny(), rapid.SampledFrom([]any{nil, true, -1.5e30, 0})}
	if depth > 0 {
		inner := documents(depth - 1)
		kinds = append(kinds, rapid.SliceOfN(inner, 0, 4).AsAny(), rapid.MapOfN(rapid.OneOf(rapid.Just("email"), texts), inner, 0, 4).AsAny())
	}
	return rapid.OneOf(kinds...)
}

func TestMaskingAgreesWithTheStandardEncoder(t *testing.T) {
	m := Rules{{Topics: []string{"*"}, Fields: []string{"email"}}}.For("any")
	rapid.Check(t, func(t *rapid.T) {
		document := map[string]any{"a": documents(4).Draw(t, "a"), "email": documents(3).Draw(t, "email"), "z": 1}
		compact, _ := json.Marshal(document)
		indented, _ := json.MarshalIndent(document, "\r", "\t")
		want, _ := json.Marshal(withoutEmail(document))
		for _, given := range [][]byte{compact, indented} {
			if got := m.JSON(given); string(got) != string(want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

func TestAFieldIsFoundAmongTheWordsOfAName(t *testing.T) {
	m := Rules{{Topics: []string{"t"}, Fields: []string{"email", "home_address", "id", "card.number"}}}.For("t")
	for want, names := range map[bool]string{
		true:  "after_email afterEmail AFTER__EMAIL email2 after_homeAddress_street userIDHash card_visa_number",
		false: "voicemail emailed paid idle address number_card",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := string(m.JSON([]byte(`{"` + name + `":1}`))); strings.Contains(got, Placeholder) != want {
				t.Error(got)
			}
		}
	}
}

func TestAFieldIsFoundInFoldedNamesAndPlurals(t *testing.T) {
	m := Rules{{Topics: []string{"t"}, Fields: []string{"email", "salary", "ssn", "pin", "card.number"}}}.For("t")
	for want, documents := range map[bool]string{
		true: `{"emailaddress":1} {"EMAILADDRESS":1} {"useremail":1} {"emails":[1]} {"ccemail":1} {"emailid":1}
			{"old_useremails":1} {"salaries":1} {"customerssn":1} {"SSNHASH":1} {"pins":1} {"cards":[{"number":1}]}
			{"creditcard":{"numbers":1}} {"creditcardnumberhash":1} {"payload":"{\"salaries\":1}"}`,
		false: `{"mail":1} {"shipping":1} {"spin":1} {"classname":1} {"cards":[{"brand":1}]} {"numbers":1}`,
	} {
		for document := range strings.FieldsSeq(documents) {
			if got := string(m.JSON([]byte(document))); strings.Contains(got, Placeholder) != want {
				t.Error(got)
			}
		}
	}
}
