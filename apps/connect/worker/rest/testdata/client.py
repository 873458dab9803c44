"""Uses a worker with kafka-connect-py and its command. Arguments: URL USER:PASSWORD."""
import json
import os
import subprocess
import sys
import time

from kafka_connect import KafkaConnect
from requests import HTTPError

url, login = sys.argv[1:]
connect = KafkaConnect(url=url, auth=login)


def kc(*arguments):
    command = [os.path.join(os.path.dirname(sys.executable), "kc"), "--url", url, "--auth", login, *arguments]
    return json.loads(subprocess.check_output(command))


def wait(what, holds):
    end = time.time() + 60
    while not holds():
        assert time.time() < end, "waited in vain for " + what
        time.sleep(0.02)


def wait_for(state):
    wait(state, lambda: connect.list_connectors(state=state) == ["py"])


assert connect.get_cluster_info()["version"] == "4.3.1"
assert "test.GreeterConnector" in [plugin["class"] for plugin in connect.list_connector_plugins()]
config = {"connector.class": "test.GreeterConnector", "name": "py", "tasks.max": 1, "fail": False}
assert connect.validate_connector_config("GreeterConnector", config)["error_count"] == 0
assert connect.validate_connector_config("GreeterConnector", {**config, "tasks.max": "x"})["error_count"] == 1

assert kc("create", "--config-data", json.dumps({"name": "py", "config": config}))["type"] == "source"
try:
    connect.create_connector({"name": "py", "config": config})
    sys.exit("a second connector of one name was created")
except HTTPError as error:
    assert error.response.status_code == 409
wait("a topic", lambda: connect.list_connector_topics("py") == {"py": {"topics": ["greetings"]}})
assert kc("status", "py")["connector"]["state"] == "RUNNING"
assert connect.get_connector("py")["tasks"] == [{"connector": "py", "task": 0}]
assert connect.list_connectors(expand="info")["py"]["info"]["config"]["fail"] == "false"
assert connect.list_connector_tasks("py")[0]["id"] == {"connector": "py", "task": 0}
assert connect.get_connector_task_status("py", 0)["id"] == 0
assert connect.update_connector("py", {**config, "key": "secret"})["name"] == "py"
assert connect.get_connector_config("py")["key"] == "[hidden]"

connect.restart_connector("py")
assert connect.restart_connector("py", include_tasks=True)["tasks"][0]["state"] == "RESTARTING"
connect.restart_connector_task("py", 0)
connect.reset_connector_topics("py")
connect.pause_all_connectors()
wait_for("PAUSED")
connect.resume_connector("py")
wait_for("RUNNING")
connect.stop_connector("py")
wait_for("STOPPED")
connect.delete_all_connectors(pattern="p.*")
assert connect.list_connectors() == []
