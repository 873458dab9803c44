package sink

import "testing"

func TestMessagesOfTheServerLoseTheirValues(t *testing.T) {
	for _, c := range [][3]string{
		{"Duplicate entry ", "'it's for me'", " for key 't.mail'"},
		{"Incorrect date value: ", "'a\nb'", " for column 'day' at row 1"},
		{"Incorrect date value: ", "'x'", " for column `d`.`t`.`c` at row 1"},
		{"Truncated incorrect DOUBLE value: ", "'x'", ""},
		{"Invalid utf8mb4 character string: ", "'FF", ""},
		{"Out of range value for column 'n' at row 1", "", ""},
	} {
		want := c[0]
		if c[1] != "" {
			want += "'...'" + c[2]
		}
		if got := withoutValue(c[0] + c[1] + c[2]); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
