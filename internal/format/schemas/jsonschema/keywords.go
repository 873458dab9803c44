package jsonschema

import "strings"

func (k *keywords) logicRules() *logicRules {
	r := &logicRules{
		ref:                   k.reference("$ref"),
		allOf:                 k.schemas("allOf"),
		anyOf:                 k.schemas("anyOf"),
		oneOf:                 k.schemas("oneOf"),
		not:                   k.schema("not"),
		condition:             k.schema("if"),
		then:                  k.schema("then"),
		otherwise:             k.schema("else"),
		unevaluatedProperties: k.schema("unevaluatedProperties"),
		unevaluatedItems:      k.schema("unevaluatedItems"),
	}
	keyword := "$dynamicRef"
	if k.draft == draft2019 {
		keyword = "$recursiveRef"
	}
	r.dynamicRef = k.reference(keyword)
	if r.dynamicRef != nil {
		reference := k.string(keyword)
		target, _ := k.resolver.resolve(k.resource, reference)
		_, r.dynamicAnchor, _ = strings.Cut(reference, "#")
		anchors := k.dynamicAnchors(target.resource)
		r.isDynamic = anchors != nil && anchors.nodes[r.dynamicAnchor] == r.dynamicRef
	}
	return r
}

func (k *keywords) numberRules() *numberRules {
	r := &numberRules{minimum: k.decimal("minimum"), maximum: k.decimal("maximum"), multipleOf: k.decimal("multipleOf")}
	if k.draft == draft4 {
		r.excludesMinimum = k.flag("exclusiveMinimum")
		r.excludesMaximum = k.flag("exclusiveMaximum")
	} else {
		r.exclusiveMinimum = k.decimal("exclusiveMinimum")
		r.exclusiveMaximum = k.decimal("exclusiveMaximum")
	}
	if m := r.multipleOf; m != nil && (m.sign <= 0 || len(m.digits) > divisorDigitsMax) {
		k.fault(k.value("multipleOf", kindAny), "expected a number above 0 with at most %d significant digits", divisorDigitsMax)
		r.multipleOf = nil
	}
	return r
}

func (k *keywords) stringRules() *stringRules {
	r := &stringRules{length: k.limits("Length"), format: k.string("format"),
		encoding: k.file.stringProperty(k.at, "contentEncoding"), mediaType: k.file.stringProperty(k.at, "contentMediaType")}
	if at := k.value("pattern", kindString); at != 0 {
		r.pattern = k.pattern(at)
	}
	if k.draft < draft2019 {
		r.hasFormat = formatCheck(r.format)
	}
	return r
}

func (k *keywords) arrayRules() *arrayRules {
	r := &arrayRules{length: k.limits("Items"), unique: k.flag("uniqueItems"), contains: k.schema("contains"),
		matches: k.limits("Contains"), containsEvaluates: k.draft == draft2020}
	if k.draft < draft2020 {
		r.additional = k.schema("additionalItems")
	}
	switch items := k.value("items", kindAny); {
	case k.value("prefixItems", kindArray) != 0 || k.draft == draft2020 && items != 0 && k.file.isTrue(items):
		r.isTuple = true
		r.tuple = k.schemas("prefixItems")
		r.additional = k.schema("items")
	case items == 0:
	case k.file.kind(items) == kindArray:
		if k.draft == draft2020 {
			k.fault(items, "draft 2020-12 has prefixItems for a list of schemas")
		}
		r.isTuple = true
		r.tuple = k.schemas("items")
	default:
		r.items = k.schema("items")
	}
	return r
}

func (k *keywords) objectRules() *objectRules {
	f := k.file
	r := &objectRules{length: k.limits("Properties"), positions: map[string]int{},
		additional: k.schema("additionalProperties"), names: k.schema("propertyNames")}
	add := func(p property) {
		r.positions[p.name] = len(r.properties)
		r.properties = append(r.properties, p)
	}
	for _, at := range k.list(k.value("properties", kindObject)) {
		add(property{name: f.string(at - 1), schema: k.schemaAt(at)})
	}
	for _, name := range k.strings(k.value("required", kindArray)) {
		if _, ok := r.positions[name]; !ok {
			add(property{name: name})
		}
		if p := &r.properties[r.positions[name]]; !p.required {
			p.required = true
			r.required++
		}
	}
	for _, at := range k.list(k.value("patternProperties", kindObject)) {
		if p := k.pattern(at - 1); p != nil {
			r.patterns = append(r.patterns, patternProperty{p, k.schemaAt(at)})
		} else {
			r.additional = nil // it is unknown which properties are additional
		}
	}
	for _, keyword := range []string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, at := range k.list(k.value(keyword, kindObject)) {
			d := dependency{name: f.string(at - 1)}
			if keyword == "dependentSchemas" || keyword == "dependencies" && f.kind(at) != kindArray {
				d.schema = k.schemaAt(at)
			} else if k.expect(at, kindArray) {
				d.required = k.strings(at)
			}
			r.dependencies = append(r.dependencies, d)
		}
	}
	return r
}
