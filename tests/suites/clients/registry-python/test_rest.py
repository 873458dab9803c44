"""The rules of the REST API, by plain HTTP. Answers may have more fields than a case reads."""

import base64
import hashlib
import json
import struct
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto

from support import MEDIA_TYPE, avro, get, json_schema, ok, protobuf, reference, refused, register, send


def two_versions(s):
    return register(s, avro(s, "a")), register(s, avro(s, "a", "b"))


def referring(s, version=1):
    """Returns the request for a record that uses the record of subject s."""
    schema = json.dumps({"type": "record", "name": "Outer", "fields": [{"name": "inner", "type": s}]})
    return {"schema": schema, "references": [reference(s, s, version)]}


def unused_id(s):
    return get(f"/schemas/ids/{register(s + '-probe', avro(s + 'probe'))}?fetchMaxId=true")["maxId"] + 100


# The server and HTTP

def test_server_describes_itself():
    assert get("/") == {}
    assert sorted(get("/schemas/types")) == ["AVRO", "JSON", "PROTOBUF"]
    assert get("/config")["compatibilityLevel"] == "BACKWARD"
    assert get("/mode") == {"mode": "READWRITE"}
    assert get("/v1/metadata/version")["version"]
    assert get("/v1/metadata/id")["scope"]["clusters"]["kafka-cluster"]


@pytest.mark.parametrize("media_type", [MEDIA_TYPE, "application/vnd.schemaregistry+json", "application/json",
                                        "application/json;charset=utf-8", "application/octet-stream"])
def test_http_content_type(s, media_type):
    assert send("POST", f"/subjects/{s}/versions", avro(s), {"Content-Type": media_type})[0] == 200


def test_http_accept():
    assert send("GET", "/config", headers={"Accept": "application/json"})[2].get_content_type() == "application/json"
    assert send("GET", "/config", headers={"Accept": "*/*"})[2].get_content_type() == MEDIA_TYPE


def test_http_trailing_slash(s):
    register(s, avro(s))
    assert get("/config/") == get("/config")
    assert get(f"/subjects/{s}/versions/") == [1]


def test_http_errors_are_json(s):
    assert refused("GET", "/nothing") == 404
    assert refused("POST", f"/subjects/{s}/versions", b"{") == 400


def test_http_unknown_and_null_fields_are_ignored(s):
    extra = {"references": None, "metadata": None, "ruleSet": None, "schemaType": None, "future": 1}
    assert register(s, {**avro(s), **extra}) == register(s, {**avro(s), "references": []})


def test_http_escaped_subject(s):
    register(f"{s}%2Fa%20b%2B%C3%A4", avro(s))
    assert get(f"/subjects?subjectPrefix={s}") == [f"{s}/a b+ä"]


def test_http_associations_are_empty_or_unknown(s):
    status, text, _ = send("GET", f"/associations/resources/-/{s}?resourceType=topic&associationType=value")
    assert status == 404 or (status, json.loads(text)) == (200, [])


# Ids, versions and lookups

def test_registering_again_changes_nothing(s):
    first, second = two_versions(s)
    assert second > first
    assert register(s, avro(s, "a")) == first
    assert get(f"/subjects/{s}/versions") == [1, 2]


def test_old_version_is_not_checked_again(s):
    first = register(s, {"schema": '"int"'})
    register(s, {"schema": '"long"'})
    assert register(s, {"schema": '"int"'}) == first


def test_registration_answers_with_the_version(s):
    register(s, avro(s, "a"))
    answer = ok("POST", f"/subjects/{s}/versions", avro(s, "a", "b"))
    assert (answer["version"], answer["schema"]) == (2, avro(s, "a", "b")["schema"])


def test_subjects_share_an_id(s):
    id = register(s, avro(s))
    assert register(s + "x", avro(s)) == id
    assert sorted(get(f"/schemas/ids/{id}/subjects")) == [s, s + "x"]
    assert sorted((e["subject"], e["version"]) for e in get(f"/schemas/ids/{id}/versions")) == [(s, 1), (s + "x", 1)]


def test_id_is_found_under_any_subject(s):
    assert get(f"/schemas/ids/{register(s, avro(s))}?subject=other")["schema"] == avro(s)["schema"]


def test_latest(s):
    _, second = two_versions(s)
    for version in "2", "latest", "-1":
        answer = get(f"/subjects/{s}/versions/{version}")
        assert (answer["subject"], answer["version"], answer["id"]) == (s, 2, second)


def test_schema_alone(s):
    id = register(s, avro(s))
    assert send("GET", f"/subjects/{s}/versions/1/schema")[1] == avro(s)["schema"]
    assert send("GET", f"/schemas/ids/{id}/schema")[1] == avro(s)["schema"]


def test_not_found(s):
    register(s, avro(s))
    assert refused("GET", f"/subjects/{s}x/versions") == 40401
    assert refused("GET", f"/subjects/{s}x/versions/1") == 40401
    assert refused("POST", f"/subjects/{s}x", avro(s)) == 40401
    assert refused("DELETE", f"/subjects/{s}x") == 40401
    assert refused("GET", f"/subjects/{s}/versions/2") == 40402
    assert refused("POST", f"/subjects/{s}", avro(s, "a")) == 40403
    assert refused("GET", "/schemas/ids/2000000000") == 40403
    assert refused("GET", f"/schemas/guids/{uuid.uuid4()}") == 40403


@pytest.mark.parametrize("version", ["0", "-2", "x", "2147483648"])
def test_invalid_version(s, version):
    register(s, avro(s))
    assert refused("GET", f"/subjects/{s}/versions/{version}") == 42202


INVALID = {
    "empty": {},
    "unknown-type": {"schemaType": "XML", "schema": "<a/>"},
    "avro-syntax": {"schema": "{"},
    "avro-unknown-name": {"schema": '{"type": "array", "items": "Nothing"}'},
    "avro-bad-default": {"schema": '{"type": "record", "name": "R", "fields": [{"name": "a", "type": "int", "default": "x"}]}'},
    "avro-field-twice": avro("R", "a", "a"),
    "avro-branch-twice": {"schema": '["int", "int"]'},
    "json-syntax": json_schema("{"),
    "json-unknown-type": json_schema({"type": "nothing"}),
    "json-dangling-pointer": json_schema({"properties": {"a": {"$ref": "#/definitions/nothing"}}}),
    "protobuf-syntax": protobuf("message {"),
    "protobuf-unknown-name": protobuf('syntax = "proto3"; message M { Nothing a = 1; }'),
}
UNUSUAL = {
    "avro-default-of-second-branch": {"schema": '{"type": "record", "name": "R", "fields": [{"name": "a", "type": ["int", "null"], "default": null}]}'},
    "avro-unknown-logical-type": {"schema": '{"type": "string", "logicalType": "colour"}'},
    "avro-decimal-without-precision": {"schema": '{"type": "bytes", "logicalType": "decimal"}'},
    "avro-comment": {"schema": '/* a comment */ {"type": "array", "items": "int"}'},
    "json-true": json_schema("true"),
    "json-draft4": json_schema({"$schema": "http://json-schema.org/draft-04/schema#", "minimum": 1, "exclusiveMinimum": True}),
    "json-tuple-without-draft": json_schema({"type": "array", "items": [{"type": "string"}]}),
    "json-lookahead": json_schema({"type": "string", "pattern": "^(?!x).*$"}),
    "json-connect-keywords": json_schema({"type": "integer", "connect.type": "int32", "connect.index": 0}),
    "protobuf-no-syntax": protobuf("message M { optional int32 a = 1; }"),
    "protobuf-no-message": protobuf('syntax = "proto3"; enum E { A = 0; }'),
    "protobuf-unknown-option": protobuf('syntax = "proto3"; message M { int32 a = 1 [(my.option) = true]; }'),
    "protobuf-unused-unknown-import": protobuf('syntax = "proto3"; import "nothing.proto"; message M {}'),
    "protobuf-explicit-map-entry": protobuf('syntax = "proto3"; message M { repeated AEntry a = 1; message AEntry '
                                            '{ option map_entry = true; string key = 1; int32 value = 2; } }'),
    "protobuf-confluent-meta": protobuf('syntax = "proto3"; import "confluent/meta.proto"; '
                                        'message M { int32 a = 1 [(confluent.field_meta) = {doc: "a"}]; }'),
}


@pytest.mark.parametrize("name", INVALID)
def test_invalid_schema(s, name):
    assert refused("POST", f"/subjects/{s}/versions", INVALID[name]) == 42201
    assert refused("GET", f"/subjects/{s}/versions") == 40401


@pytest.mark.parametrize("name", UNUSUAL)
def test_unusual_schema_is_accepted(s, name):
    id = register(s, UNUSUAL[name])
    assert ok("POST", f"/subjects/{s}", UNUSUAL[name])["id"] == id


def test_lists(s):
    two_versions(s + "a")
    register(s + "b", json_schema({"title": s}))
    assert get(f"/subjects?subjectPrefix={s}") == [s + "a", s + "b"]
    assert get(f"/subjects?subjectPrefix={s}&offset=1&limit=1") == [s + "b"]
    assert len(get(f"/schemas?subjectPrefix={s}")) == 3
    latest = get(f"/schemas?subjectPrefix={s}&latestOnly=true")
    assert [(e["subject"], e["version"], e.get("schemaType", "AVRO")) for e in latest] == [(s + "a", 2, "AVRO"), (s + "b", 1, "JSON")]


def test_concurrent_registrations(s):
    with ThreadPoolExecutor(8) as pool:
        ids = list(pool.map(lambda i: register(s, avro(s, f"f{i % 8}")), range(24)))
    assert len(set(ids)) == 8 and ids == ids[:8] * 3
    assert get(f"/subjects/{s}/versions") == list(range(1, 9))


def test_guid_is_the_md5_of_text_and_references(s):
    register(s, avro(s))
    register(s + "x", referring(s))
    answer = get(f"/subjects/{s}x/versions/1")
    digest = hashlib.md5((answer["schema"] + s + s).encode() + struct.pack(">i", 1)).digest()
    assert answer["guid"] == str(uuid.UUID(bytes=digest))
    assert get(f"/schemas/guids/{answer['guid']}")["references"] == [reference(s, s)]
    assert get(f"/schemas/guids/{answer['guid']}/ids") == [{"context": ".", "id": answer["id"]}]


# Stored text and normalisation

def test_avro_text(s):
    register(s, {"schema": '{"fields": [{"z": 1, "default": 1, "type": {"type": "int"}, "name": "a", "doc": "d"}],'
                           ' "name": "x.y.R", "type": "record", "doc": "D"}'})
    assert get(f"/subjects/{s}/versions/1")["schema"] == (
        '{"type":"record","name":"R","namespace":"x.y","doc":"D","fields":[{"name":"a","type":"int","doc":"d","default":1,"z":1}]}')


def test_avro_primitive_has_one_id(s):
    assert register(s, {"schema": '{"type": "string"}'}) == register(s, {"schema": '"string"'})


def test_avro_doc_makes_a_new_version(s):
    for doc in "ab":
        register(s, {"schema": json.dumps({"type": "record", "name": s, "doc": doc, "fields": []})})
    assert get(f"/subjects/{s}/versions") == [1, 2]


def test_avro_property_order_counts_until_normalized(s):
    one, other = ({"schema": json.dumps({"type": "record", "name": s, "fields": [], **extra})}
                  for extra in ({"y": 1, "z": 2}, {"z": 2, "y": 1}))
    assert register(s, one, "?normalize=true") == register(s, other, "?normalize=true")
    assert get(f"/subjects/{s}/versions") == [1]
    assert register(s + "x", other) != register(s + "y", one)


def test_json_text(s):
    register(s, json_schema('{ "type": "object", "properties": {"b": {"maximum": 12345678901234567890}, "a": {}} }'))
    assert get(f"/subjects/{s}/versions/1")["schema"] == '{"type":"object","properties":{"b":{"maximum":12345678901234567890},"a":{}}}'


def test_json_key_order_counts_until_normalized(s):
    one, other = json_schema({"type": "string", "title": s}), json_schema({"title": s, "type": "string"})
    assert register(s, one) != register(s, other)
    assert register(s + "x", one, "?normalize=true") == register(s + "x", other, "?normalize=true")
    assert ok("POST", f"/subjects/{s}x?normalize=true", one)["version"] == 1


def test_normalize_as_a_setting(s):
    ok("PUT", f"/config/{s}", {"normalize": True})
    assert register(s, json_schema({"type": "string", "title": s})) == register(s, json_schema({"title": s, "type": "string"}))


PROTO = 'syntax="proto3"; package p; // comment\nmessage M{int32 b=2; N a=1;} message N{}'


def test_protobuf_comments_and_spaces_do_not_count(s):
    assert register(s, protobuf(PROTO)) == register(s, protobuf(PROTO.replace("// comment", "").replace("=", " = ")))


def test_protobuf_text(s):
    register(s, protobuf(PROTO))
    register(s + "x", protobuf(PROTO), "?normalize=true")
    head = 'syntax = "proto3";\npackage p;\n\nmessage M {\n'
    assert get(f"/subjects/{s}/versions/1")["schema"] == head + "  int32 b = 2;\n  N a = 1;\n}\nmessage N {}\n"
    assert get(f"/subjects/{s}x/versions/1")["schema"] == head + "  .p.N a = 1;\n  int32 b = 2;\n}\nmessage N {}\n"


def test_protobuf_normalizing_keeps_the_order_of_messages(s):
    id = register(s, protobuf('syntax = "proto3"; message Z { message Y {} message X {} } message A {}'), "?normalize=true")
    file = FileDescriptorProto.FromString(base64.b64decode(get(f"/schemas/ids/{id}?format=serialized")["schema"]))
    assert [m.name for m in file.message_type] == ["Z", "A"]
    assert [m.name for m in file.message_type[0].nested_type] == ["Y", "X"]


# Compatibility; the packages of internal/format/schemas/format test the verdicts

def test_incompatible(s):
    register(s, {"schema": '"int"'})
    assert refused("POST", f"/subjects/{s}/versions", {"schema": '"string"'}) in (409, 40901)
    assert get(f"/subjects/{s}/versions") == [1]


def test_compatibility_with_one_version(s):
    register(s, {"schema": '"int"'})
    register(s, {"schema": '"double"'})
    path = f"/compatibility/subjects/{s}/versions"
    assert ok("POST", f"{path}/1", {"schema": '"long"'})["is_compatible"] is True
    answer = ok("POST", f"{path}/latest?verbose=true", {"schema": '"long"'})
    assert answer["is_compatible"] is False and answer["messages"]
    assert refused("POST", f"{path}/3", {"schema": '"long"'}) == 40402
    assert refused("POST", f"{path}/1", {"schema": "{"}) == 42201


def test_compatibility_with_a_new_subject(s):
    assert ok("POST", f"/compatibility/subjects/{s}/versions", avro(s))["is_compatible"] is True
    assert ok("POST", f"/compatibility/subjects/{s}/versions/latest", avro(s))["is_compatible"] is True


def test_change_of_schema_type_needs_level_none(s):
    register(s, avro(s))
    assert refused("POST", f"/subjects/{s}/versions", json_schema({})) in (409, 40901)
    ok("PUT", f"/config/{s}", {"compatibility": "NONE"})
    register(s, json_schema({}))


def test_config_of_a_subject(s):
    assert refused("GET", f"/config/{s}") == 40408
    assert get(f"/config/{s}?defaultToGlobal=true")["compatibilityLevel"] == "BACKWARD"
    assert ok("PUT", f"/config/{s}", {"compatibility": "full"})["compatibility"] == "FULL"
    ok("PUT", f"/config/{s}", {"normalize": True})
    assert get(f"/config/{s}") == {"compatibilityLevel": "FULL", "normalize": True}
    assert refused("PUT", f"/config/{s}", {"compatibility": "sideways"}) == 42203
    assert ok("DELETE", f"/config/{s}")["compatibilityLevel"] == "FULL"
    assert refused("DELETE", f"/config/{s}") == 40401


def test_config_of_the_registry(s):
    register(s, {"schema": '"int"'})
    try:
        ok("PUT", "/config", {"compatibility": "NONE"})
        register(s, {"schema": '"string"'})
        ok("DELETE", "/config")
        assert get("/config")["compatibilityLevel"] == "BACKWARD"
    finally:
        ok("PUT", "/config", {"compatibility": "BACKWARD"})


# Deletion

def test_soft_deleted_version(s):
    _, second = two_versions(s)
    assert ok("DELETE", f"/subjects/{s}/versions/latest") == 2
    assert refused("DELETE", f"/subjects/{s}/versions/2") == 40406
    assert refused("GET", f"/subjects/{s}/versions/2") == 40402
    assert refused("POST", f"/subjects/{s}", avro(s, "a", "b")) == 40403
    assert get(f"/subjects/{s}/versions/latest")["version"] == 1
    assert get(f"/subjects/{s}/versions?deleted=true") == [1, 2]
    assert get(f"/subjects/{s}/versions?deletedOnly=true") == [2]
    assert get(f"/subjects/{s}/versions/2?deleted=true")["id"] == second
    assert ok("POST", f"/subjects/{s}?deleted=true", avro(s, "a", "b"))["id"] == second
    assert get(f"/schemas/ids/{second}")["schema"] == avro(s, "a", "b")["schema"]
    assert get(f"/schemas/ids/{second}/versions") == []


def test_soft_deleted_subject(s):
    two_versions(s)
    assert ok("DELETE", f"/subjects/{s}") == [1, 2]
    assert refused("DELETE", f"/subjects/{s}") == 40404
    assert refused("GET", f"/subjects/{s}/versions") == 40401
    assert get(f"/subjects?subjectPrefix={s}") == []
    assert get(f"/subjects?subjectPrefix={s}&deleted=true") == [s]
    register(s, {"schema": '"string"'})
    assert get(f"/subjects/{s}/versions") == [3]


def test_soft_deleted_schema_returns_with_its_id_and_a_new_version(s):
    _, second = two_versions(s)
    ok("DELETE", f"/subjects/{s}/versions/2")
    assert register(s, avro(s, "a", "b")) == second
    assert get(f"/subjects/{s}/versions?deleted=true") == [1, 3]


def test_soft_deleted_version_is_not_checked(s):
    ok("PUT", f"/config/{s}", {"compatibility": "BACKWARD_TRANSITIVE"})
    register(s, {"schema": '"int"'})
    register(s, {"schema": '"double"'})
    ok("DELETE", f"/subjects/{s}/versions/2")
    register(s, {"schema": '"long"'})


def test_hard_deletion_needs_soft_deletion(s):
    two_versions(s)
    assert refused("DELETE", f"/subjects/{s}?permanent=true") == 40405
    assert refused("DELETE", f"/subjects/{s}/versions/1?permanent=true") == 40407


def test_hard_deletion_frees_versions_but_not_ids(s):
    first, second = two_versions(s)
    register(s + "x", avro(s, "a"))
    ok("DELETE", f"/subjects/{s}")
    assert ok("DELETE", f"/subjects/{s}?permanent=true") == [1, 2]
    assert get(f"/schemas/ids/{first}/subjects") == [s + "x"]
    assert refused("GET", f"/schemas/ids/{second}") == 40403
    assert register(s, avro(s, "a", "b")) > second
    assert get(f"/subjects/{s}/versions") == [1]


def test_config_ends_with_hard_deletion(s):
    register(s, avro(s))
    ok("PUT", f"/config/{s}", {"compatibility": "NONE"})
    ok("DELETE", f"/subjects/{s}")
    assert get(f"/config/{s}")["compatibilityLevel"] == "NONE"
    ok("DELETE", f"/subjects/{s}?permanent=true")
    assert refused("GET", f"/config/{s}") == 40408


# References

def test_reference_must_exist(s):
    assert refused("POST", f"/subjects/{s}x/versions", referring(s)) == 42201


def test_references_are_part_of_the_id(s):
    two_versions(s)
    assert register(s + "x", referring(s, 1)) != register(s + "x", referring(s, 2))


def test_reference_to_latest_is_pinned(s):
    two_versions(s)
    assert get(f"/schemas/ids/{register(s + 'x', referring(s, -1))}")["references"] == [reference(s, s, 2)]


def test_reference_prevents_deletion(s):
    register(s, avro(s))
    id = register(s + "x", referring(s))
    assert get(f"/subjects/{s}/versions/1/referencedby") == [id]
    assert refused("DELETE", f"/subjects/{s}") == 42206
    assert refused("DELETE", f"/subjects/{s}/versions/1") == 42206
    ok("DELETE", f"/subjects/{s}x")
    assert get(f"/subjects/{s}/versions/1/referencedby") == []
    ok("DELETE", f"/subjects/{s}")
    assert refused("DELETE", f"/subjects/{s}?permanent=true") == 42206


def test_references_resolved(s):
    register(s, avro(s, "a"))
    schema = get(f"/schemas/ids/{register(s + 'x', referring(s))}?format=resolved")["schema"]
    assert json.loads(schema)["fields"][0]["type"] == json.loads(avro(s, "a")["schema"])


# Modes

def test_mode_of_a_subject(s):
    assert refused("GET", f"/mode/{s}") == 40409
    assert get(f"/mode/{s}?defaultToGlobal=true") == {"mode": "READWRITE"}
    assert refused("PUT", f"/mode/{s}", {"mode": "sideways"}) == 42204


def test_mode_readonly(s):
    id = register(s, avro(s, "a"))
    assert ok("PUT", f"/mode/{s}", {"mode": "READONLY"}) == {"mode": "READONLY"}
    assert register(s, avro(s, "a")) == id
    assert refused("POST", f"/subjects/{s}/versions", avro(s, "a", "b")) == 42205
    assert refused("DELETE", f"/subjects/{s}") == 42205
    assert refused("PUT", f"/config/{s}", {"compatibility": "NONE"}) == 42205
    assert ok("DELETE", f"/mode/{s}") == {"mode": "READONLY"}
    register(s, avro(s, "a", "b"))


def test_mode_import(s):
    id = unused_id(s)
    path = f"/subjects/{s}/versions"
    assert refused("POST", path, {**avro(s), "id": id, "version": 5}) == 42205
    ok("PUT", f"/mode/{s}", {"mode": "IMPORT"})
    assert refused("POST", path, avro(s)) == 42205
    assert register(s, {**avro(s), "id": id, "version": 5}) == id
    assert refused("POST", path, {**avro(s, "a"), "id": id, "version": 6}) == 42205
    assert register(s, {**avro(s + "incompatible"), "id": id - 1, "version": 2}) == id - 1
    assert register(s, {**avro(s), "id": id + 1, "version": 7}) == id + 1
    ok("PUT", f"/mode/{s}", {"mode": "READWRITE"})
    assert register(s, avro(s, "b")) > id + 1
    assert get(path) == [2, 5, 7, 8]


def test_mode_import_needs_an_empty_subject_or_force(s):
    register(s, avro(s))
    assert refused("PUT", f"/mode/{s}", {"mode": "IMPORT"}) == 42205
    ok("PUT", f"/mode/{s}?force=true", {"mode": "IMPORT"})


# Metadata, aliases and contexts

def test_metadata_is_part_of_the_id_and_is_inherited(s):
    metadata = {"properties": {"owner": "ada"}}
    id = register(s, {**avro(s, "a"), "metadata": metadata})
    assert id != register(s + "x", avro(s, "a"))
    assert ok("POST", f"/subjects/{s}", avro(s, "a"))["id"] == id
    register(s, avro(s, "a", "b"))
    latest = get(f"/subjects/{s}/metadata?key=owner&value=ada")
    assert (latest["version"], latest["metadata"]) == (2, metadata)


def test_alias(s):
    id = register(s, avro(s))
    ok("PUT", f"/config/{s}x", {"alias": s})
    assert get(f"/subjects/{s}x/versions/latest")["id"] == id


def test_context_has_its_own_ids(s):
    assert register(f":.{s}:a", avro(s)) == 1
    assert f".{s}" in get("/contexts")
    assert get(f"/schemas/ids/1?subject=:.{s}:")["schema"] == avro(s)["schema"]


def test_context_as_a_path_prefix(s):
    assert ok("POST", f"/contexts/.{s}/subjects/a/versions", avro(s))["id"] == 1
    assert get(f"/contexts/.{s}/subjects") == [f":.{s}:a"]
    assert get(f"/contexts/.{s}/schemas/ids/1")["schema"] == avro(s)["schema"]
