package connect

import (
	"errors"
	"strings"
	"testing"
)

func newTestLosses(t *testing.T, values map[string]string) *Losses {
	t.Helper()
	config, err := NewConfig([]Setting{{Name: AcceptLossSetting},
		{Name: "delete.enabled", Kind: Boolean, Default: "false"}}, values)
	if err != nil {
		t.Fatal(err)
	}
	losses, err := NewLosses(config)
	if err != nil {
		t.Fatal(err)
	}
	return losses
}

func TestOnlyAWrittenSettingIsConsent(t *testing.T) {
	price := Loss{Table: "shop.orders", Column: "price", Cause: "it would be rounded"}
	deletes := Loss{Table: "shop.orders", Cause: "a delete would be dropped", Consent: "delete.enabled=false"}
	for _, c := range []struct {
		setting, value string
		loss           Loss
		isAccepted     bool
	}{
		{AcceptLossSetting, "", price, false},
		{AcceptLossSetting, "shop.orders.price", price, true},
		{AcceptLossSetting, "a, SHOP.orders", price, true},
		{AcceptLossSetting, `.*\.price`, price, true},
		{AcceptLossSetting, "shop.orders.p", price, false},
		{AcceptLossSetting, "shop.orders.price", deletes, false},
		{"delete.enabled", "FALSE", deletes, true},
		{"delete.enabled", "true", deletes, false},
		{"delete.enabled", " ", deletes, false},
		{"delete.enabled", "false", price, false},
	} {
		losses, reports := newTestLosses(t, map[string]string{c.setting: c.value}), 0
		losses.Report = func(Loss) { reports++ }
		err := errors.Join(losses.Check(c.loss), losses.Check(c.loss))
		if (err == nil) != c.isAccepted || (reports == 1) != c.isAccepted {
			t.Errorf("%s=%s, %s: %d reports, and the error %v", c.setting, c.value, c.loss.Name(), reports, err)
		}
	}
}

func TestTheErrorNamesASettingThatAcceptsTheLoss(t *testing.T) {
	loss := Loss{Table: "shop.order$ (old)", Column: "a,b[1]{", Cause: "it would be rounded"}
	_, value, _ := strings.Cut((*Losses)(nil).Check(loss).Error(), AcceptLossSetting+"=")
	if err := newTestLosses(t, map[string]string{AcceptLossSetting: value}).Check(loss); err != nil {
		t.Errorf("%s does not accept the loss: %v", value, err)
	}
}

func TestOnlyTextsAndListsCanBeBlank(t *testing.T) {
	settings := []Setting{{Name: "choice", Default: "a", Choices: []string{"a"}},
		{Name: "flag", Kind: Boolean, Default: "true"}, {Name: "number", Kind: Integer, Default: "1"},
		{Name: "text", Default: "a"}, {Name: "list", Kind: List, Default: "a"}}
	for _, s := range settings {
		c, err := NewConfig(settings, map[string]string{s.Name: " "})
		isGiven := s.Name == "text" || s.Name == "list"
		if err != nil || c.Has(s.Name) != isGiven || (c.Text(s.Name) == s.Default) == isGiven {
			t.Errorf("%s: Has is %v, the value %q, and the error %v", s.Name, c.Has(s.Name), c.Text(s.Name), err)
		}
	}
}
